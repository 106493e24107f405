/**
 * Whether an endpoint gets new clients, for the controller and the L7 switch alike.
 *
 * | pod, or endpoint of a Service | phase | last resort |
 * | --- | --- | --- |
 * | running and ready | Serving | |
 * | terminating | Draining, until its pod is killed | while it is ready |
 * | not ready | Draining, while it has TCP connections | no |
 * | drained by a user, or on a drained node | Draining | no |
 * | on a cordoned node, with `drain.onCordon` | Draining | yes |
 *
 * A last resort gets new clients while no endpoint is Serving, as with kube-proxy (KEP-1669).
 */
import type { EndpointPhase } from '#api';

export interface ServingState {
  readonly phase: EndpointPhase;
  /** The drain deadline in wall-clock time. If undefined, the drain timeout of the service applies. */
  readonly deadlineMs: number | undefined;
  /** Why the endpoint does not serve. */
  readonly reason: string | undefined;
  readonly isLastResort: boolean;
  /** Whether it is not ready, and nobody drains or deletes it. */
  readonly isOnlyUnready?: boolean;
}

interface PodFacts {
  readonly phase: string;
  readonly ips: readonly string[];
  readonly isReady: boolean;
  readonly deletionDeadlineMs: number | undefined;
  readonly isDraining?: true;
}

export const servingState: ServingState = {
  phase: 'Serving',
  deadlineMs: undefined,
  reason: undefined,
  isLastResort: false,
};

function draining(reason: string, deadlineMs: number | undefined, isLastResort: boolean): ServingState {
  return { phase: 'Draining', deadlineMs, reason, isLastResort };
}

/** Returns undefined for a pod that takes no traffic, now or later. */
export function stateOfPod({
  phase,
  ips,
  isReady,
  deletionDeadlineMs,
  isDraining,
}: PodFacts): ServingState | undefined {
  if (phase === 'Succeeded' || phase === 'Failed' || ips.length === 0) return undefined;
  const isServing = phase === 'Running' && isReady;
  if (isDraining && isServing) return draining('PodDrained', deletionDeadlineMs, false);
  if (deletionDeadlineMs !== undefined) return draining('PodTerminating', deletionDeadlineMs, isServing);
  return isServing
    ? servingState
    : { ...draining('PodNotReady', undefined, false), isOnlyUnready: !isDraining };
}

/** @param pod the endpoint's pod, if any; its deletion is often known before the EndpointSlice reports it */
export function stateOfEndpoint(
  { isReady, isServing, isTerminating }: Readonly<Record<'isReady' | 'isServing' | 'isTerminating', boolean>>,
  pod: Pick<PodFacts, 'deletionDeadlineMs' | 'isDraining'> | undefined,
): ServingState {
  const deadlineMs = pod?.deletionDeadlineMs;
  if (pod?.isDraining && (isReady || isServing)) return draining('PodDrained', deadlineMs, false);
  if (isTerminating || deadlineMs !== undefined)
    return draining('PodTerminating', deadlineMs, isServing || isReady);
  return isReady
    ? servingState
    : { ...draining('EndpointNotReady', undefined, false), isOnlyUnready: !pod?.isDraining };
}

/** The state of an endpoint on its node. A terminating pod keeps its deadline. */
export function stateOnNode(
  state: ServingState,
  node: { readonly isDraining: boolean; readonly isUnschedulable: boolean } | undefined,
  drainsOnCordon: boolean,
): ServingState {
  const isServing = state.phase === 'Serving';
  if (node?.isDraining === true && (isServing || state.isLastResort))
    return draining('NodeDrained', state.deadlineMs, false);
  const isCordoned = node?.isUnschedulable === true && drainsOnCordon;
  if (state.isOnlyUnready && (isCordoned || node?.isDraining)) return { ...state, isOnlyUnready: false };
  return isCordoned && isServing ? draining('NodeCordoned', undefined, true) : state;
}

/**
 * Ranks an endpoint: 0 if it serves, 1 for a last resort, and 2 if a user has drained it or its node. Only the
 * endpoints of the lowest rank get new clients. Directors use no rank beyond 1 (`activateLastResorts`). The L7 switch
 * also falls back to rank 2, because its alternative is a 503.
 * @returns undefined if the endpoint cannot respond
 */
export function rankOfState({ phase, isLastResort, reason }: ServingState): number | undefined {
  if (phase === 'Serving') return 0;
  if (isLastResort) return 1;
  return reason === 'NodeDrained' || reason === 'PodDrained' ? 2 : undefined;
}
