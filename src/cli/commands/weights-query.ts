import type { Controller } from '#controller';
import type { RunningDirector } from '#director';
import type { WeightsExplanation } from '#weight-pools';

/** A weights query, sent to the control socket of a controller or a standalone director. */
export interface WeightsRequest {
  /** `namespace/name` of a VirtualService. */
  readonly weights: string;
}

export type WeightsResponse =
  | { readonly explanation: WeightsExplanation }
  /**
   * There is no explanation. `isLeading` tells whether a controller is the leader, which alone computes weights.
   * `isDirector` is set if a standalone director responds.
   */
  | { readonly isLeading: boolean; readonly isDirector?: true; readonly explanation?: never };

/** @returns the response, or undefined if the line is not a weights query */
export function handleControllerWeightsQuery(
  line: string,
  controller: Pick<Controller, 'isLeading' | 'explainWeights'> | undefined,
): string | undefined {
  const key = parseQueriedServiceKey(line);
  if (key === undefined) return undefined;
  const explanation = controller?.explainWeights(key);
  const response: WeightsResponse =
    explanation === undefined ? { isLeading: controller?.isLeading === true } : { explanation };
  return JSON.stringify(response);
}

/** @returns undefined if the line is not a weights query, or if the director is part of a cluster */
export function handleDirectorWeightsQuery(
  line: string,
  director: RunningDirector | undefined,
): string | undefined {
  const key = parseQueriedServiceKey(line);
  // Only a director that runs from files has `local`.
  if (key === undefined || director?.local === undefined) return undefined;
  const explanation = director.local.explainWeights(key);
  const response: WeightsResponse =
    explanation === undefined ? { isLeading: false, isDirector: true } : { explanation };
  return JSON.stringify(response);
}

function parseQueriedServiceKey(line: string): string | undefined {
  try {
    const request: unknown = JSON.parse(line);
    if (typeof request !== 'object' || request === null || !('weights' in request)) return undefined;
    return typeof request.weights === 'string' ? request.weights : undefined;
  } catch {
    return undefined;
  }
}
