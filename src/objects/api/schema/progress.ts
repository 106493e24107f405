/**
 * Computes the conditions Reconciling and Stalled, for every kind. Tools that wait for an object (kstatus) keep waiting
 * while it is Reconciling, and fail once it is Stalled.
 */
import type { Problem, Reason } from '#base';
import type { Condition } from './conditions.ts';

/** What keeps an object from being ready. */
export interface Blocker extends Problem {
  /** Whether only a user can remove the blocker, so that the object is Stalled at once. */
  readonly needsUserAction?: boolean;
  readonly observedGeneration?: number | undefined;
}

/**
 * How long the objects of one `kubectl apply` may take to arrive. They come one by one, and may contradict each other
 * meanwhile.
 */
export const applyGraceMs = 15_000;
/**
 * How long a pod may take to start; until then it looks like one that never will. This is the default progress deadline
 * of a Deployment.
 */
const podStartMs = 600_000;

/** How long a blocker with each reason may last before its object is Stalled. All other reasons have `applyGraceMs`. */
export const stallTimeouts: readonly (readonly [ms: number, reasons: readonly Reason[]])[] = [
  [0, ['Invalid', 'DirectorsInMaintenance', 'Uninstalled', 'VirtualServiceMissing']],
  [0, ['Maintenance', 'Retired', 'Withdrawn']],
  // These reasons say why a director is missing. `Silent` means that it no longer reports object changes.
  [
    podStartMs,
    ['NoDirectors', 'DirectorAbsent', 'NotStarted', 'NotScheduled', 'NodeNotReady', 'NoPod', 'Silent'],
  ],
  [podStartMs, ['NoRealServers', 'NoneServing', 'NoneUp', 'QuorumLost', 'SorryServer']],
  [podStartMs, ['NoMatchingPods', 'NoEndpoints', 'NoEndpointServes', 'VirtualServiceNotAccepted']],
  [podStartMs, ['Pending', 'NoResources', 'AddressNotAssigned']],
  // Another controller may be about to create the missing object, as cert-manager or the operator of a database does.
  [podStartMs, ['ServiceNotFound', 'CheckReferenceNotFound']],
  // A director that reports nothing gets the reason `DirectorAbsent` before this timeout is over.
  [300_000, ['DirectorsPending']],
  // This timeout outlasts the default drain timeout and the default `keepReleasedSeconds` together.
  [900_000, ['AddressNotFree']],
];

export function isProgressCondition({ type }: Pick<Condition, 'type'>): boolean {
  return type === 'Reconciling' || type === 'Stalled';
}

/**
 * Sets Reconciling while the blocker may still end by itself, and Stalled after that. Without a blocker, neither
 * exists. The time counts from the stored condition, so a new leader of the controllers does not begin again.
 * @param now RFC 3339
 */
export function withReconcilingOrStalled(
  conditions: readonly Condition[],
  blocker: Blocker | undefined,
  { stored, now }: { readonly stored: readonly Condition[]; readonly now: string },
): readonly Condition[] {
  const others = conditions.filter((condition) => !isProgressCondition(condition));
  if (blocker === undefined) return others;
  const { reason, message, observedGeneration, needsUserAction = false } = blocker;
  const storedCondition = stored.find(
    (condition) =>
      isProgressCondition(condition) &&
      condition.reason === reason &&
      condition.observedGeneration === observedGeneration,
  );
  const since = storedCondition?.lastTransitionTime ?? now;
  const isWaitOver =
    needsUserAction || storedCondition?.type === 'Stalled' || deadlineMs(reason, since) <= Date.parse(now);
  const type = isWaitOver ? 'Stalled' : 'Reconciling';
  const lastTransitionTime = storedCondition?.type === type ? since : now;
  const generationField = observedGeneration === undefined ? {} : { observedGeneration };
  return [...others, { type, status: 'True', reason, message, ...generationField, lastTransitionTime }];
}

/** Returns the condition Ready as a blocker, unless it is True. */
export function findUnmetReadyCondition(conditions: readonly Condition[]): Blocker | undefined {
  return conditions.find(({ type, status }) => type === 'Ready' && status !== 'True');
}

/** Whether the object has the condition Stalled, which means that its blocker is not expected to end by itself. */
export function isStalled(conditions: readonly Condition[]): boolean {
  return conditions.some(({ type }) => type === 'Stalled');
}

/** Asks for another reconcile at the time when Reconciling turns into Stalled. */
export function requeueWhenStalled(
  conditions: readonly Condition[],
  now: string,
): { readonly kind: 'again'; readonly afterMs: number } | { readonly kind: 'done' } {
  const reconciling = conditions.find(({ type }) => type === 'Reconciling');
  const atMs =
    reconciling === undefined ? Infinity : deadlineMs(reconciling.reason, reconciling.lastTransitionTime);
  return Number.isFinite(atMs) ? { kind: 'again', afterMs: atMs - Date.parse(now) } : { kind: 'done' };
}

function deadlineMs(reason: Reason, since: string): number {
  return (
    Date.parse(since) + (stallTimeouts.find(([, reasons]) => reasons.includes(reason))?.[0] ?? applyGraceMs)
  );
}
