import type { Controller } from '#controller';
import type { RunningDirector } from '#director';
import type { WeightsExplanation } from '#weight-pools';

/** A weights query, sent to the control socket of a controller or a standalone director. */
export interface WeightsQuestion {
  /** `namespace/name` of a VirtualService. */
  readonly weights: string;
}

export type WeightsResponse =
  | { readonly explanation: WeightsExplanation }
  /** Of the controllers, only the leader computes weights. */
  | { readonly isLeading: boolean; readonly isDirector?: true; readonly explanation?: never };

/** @returns the response, or undefined if the line is not a weights query */
export function answerWeightsQuestion(
  line: string,
  controller: Pick<Controller, 'isLeading' | 'explainWeights'> | undefined,
): string | undefined {
  const key = readKey(line);
  if (key === undefined) return undefined;
  const explanation = controller?.explainWeights(key);
  const answer: WeightsResponse =
    explanation === undefined ? { isLeading: controller?.isLeading === true } : { explanation };
  return JSON.stringify(answer);
}

/** @returns undefined if the line is not a weights query, or if the director is part of a cluster */
export function answerAsDirector(line: string, director: RunningDirector | undefined): string | undefined {
  const key = readKey(line);
  if (key === undefined || director?.local === undefined) return undefined;
  const explanation = director.local.explainWeights(key);
  const answer: WeightsResponse =
    explanation === undefined ? { isLeading: false, isDirector: true } : { explanation };
  return JSON.stringify(answer);
}

function readKey(line: string): string | undefined {
  try {
    const question: unknown = JSON.parse(line);
    if (typeof question !== 'object' || question === null || !('weights' in question)) return undefined;
    return typeof question.weights === 'string' ? question.weights : undefined;
  } catch {
    return undefined;
  }
}
