import type { Controller } from '../../controller/index.ts';
import type { WeightsExplanation } from '../../weight-pools/index.ts';

/** A weights query, sent to the control socket of a controller. */
export interface WeightsQuestion {
  /** `namespace/name` of a VirtualService. */
  readonly weights: string;
}

export type WeightsResponse =
  | { readonly explanation: WeightsExplanation }
  /** Only the controller that leads computes weights. */
  | { readonly isLeading: boolean; readonly explanation?: never };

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

function readKey(line: string): string | undefined {
  try {
    const question: unknown = JSON.parse(line);
    if (typeof question !== 'object' || question === null || !('weights' in question)) return undefined;
    return typeof question.weights === 'string' ? question.weights : undefined;
  } catch {
    return undefined;
  }
}
