/** Reconciling and Stalled, for every kind. Tools that wait (kstatus) go on waiting for the first, and fail at the second. */
import type { Problem, Reason } from '#base';
import type { Condition } from './conditions.ts';

/** What keeps an object from being ready. */
export interface Obstacle extends Problem {
  /** Whether only a user can remove it, whatever its reason is. */
  readonly isFinal?: boolean;
  readonly observedGeneration?: number | undefined;
}

/** The objects of one apply arrive one by one, and may contradict each other meanwhile. */
export const applyMs = 15_000;
/** A pod that is about to start looks like one that never will. This is the default progress deadline of a Deployment. */
const startMs = 600_000;

/** How long each obstacle may last before its object is Stalled. All others have `applyMs`. */
export const patience: readonly (readonly [ms: number, reasons: readonly Reason[]])[] = [
  [0, ['Invalid', 'DirectorsInMaintenance', 'Uninstalled', 'VirtualServiceMissing']],
  [0, ['Maintenance', 'Retired', 'Withdrawn']],
  [
    startMs,
    ['NoDirectors', 'DirectorAbsent', 'NotStarted', 'NotScheduled', 'NodeNotReady', 'NoPod', 'Silent'],
  ],
  [startMs, ['NoRealServers', 'NoneServing', 'NoneUp', 'QuorumLost', 'SorryServer']],
  [startMs, ['NoMatchingPods', 'NoEndpoints', 'NoEndpointServes', 'VirtualServiceNotAccepted']],
  [startMs, ['Pending', 'NoResources', 'AddressNotAssigned']],
  // Another controller may be about to create these, as cert-manager or the operator of a database does.
  [startMs, ['ServiceNotFound', 'CheckReferenceNotFound']],
  // A director that reports nothing is absent sooner.
  [300_000, ['DirectorsPending']],
  // This outlasts the defaults of a drain and of keepReleasedSeconds together.
  [900_000, ['AddressNotFree']],
];

export function isProgress({ type }: Pick<Condition, 'type'>): boolean {
  return type === 'Reconciling' || type === 'Stalled';
}

/**
 * Sets Reconciling while the obstacle may still end by itself, and Stalled after that. Without an obstacle, neither
 * exists. The time counts from the stored condition, so a new leader does not begin again.
 * @param now RFC 3339
 */
export function withProgress(
  conditions: readonly Condition[],
  obstacle: Obstacle | undefined,
  { stored, now }: { readonly stored: readonly Condition[]; readonly now: string },
): readonly Condition[] {
  const others = conditions.filter((one) => !isProgress(one));
  if (obstacle === undefined) return others;
  const { reason, message, observedGeneration, isFinal = false } = obstacle;
  const last = stored.find(
    (one) => isProgress(one) && one.reason === reason && one.observedGeneration === observedGeneration,
  );
  const since = last?.lastTransitionTime ?? now;
  const isOver = isFinal || last?.type === 'Stalled' || deadlineMs(reason, since) <= Date.parse(now);
  const type = isOver ? 'Stalled' : 'Reconciling';
  const lastTransitionTime = last?.type === type ? since : now;
  const observed = observedGeneration === undefined ? {} : { observedGeneration };
  return [...others, { type, status: 'True', reason, message, ...observed, lastTransitionTime }];
}

/** Returns the condition Ready, unless it holds. */
export function findObstacle(conditions: readonly Condition[]): Obstacle | undefined {
  return conditions.find(({ type, status }) => type === 'Ready' && status !== 'True');
}

/** Whether the time for waiting is over. */
export function isStalled(conditions: readonly Condition[]): boolean {
  return conditions.some(({ type }) => type === 'Stalled');
}

/** Asks for another reconcile at the time when Reconciling turns into Stalled. */
export function againAtDeadline(
  conditions: readonly Condition[],
  now: string,
): { readonly kind: 'again'; readonly afterMs: number } | { readonly kind: 'done' } {
  const waiting = conditions.find(({ type }) => type === 'Reconciling');
  const atMs = waiting === undefined ? Infinity : deadlineMs(waiting.reason, waiting.lastTransitionTime);
  return Number.isFinite(atMs) ? { kind: 'again', afterMs: atMs - Date.parse(now) } : { kind: 'done' };
}

function deadlineMs(reason: Reason, since: string): number {
  return Date.parse(since) + (patience.find(([, reasons]) => reasons.includes(reason))?.[0] ?? applyMs);
}
