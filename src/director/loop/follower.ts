import type { HostState } from '../host/host-state.ts';
import type { ProblemStatus } from '../source/desired-source.ts';
import type { ReconcileResult } from '../status/status-parts.ts';
import type { HostReadMode, PlannedReconcile } from './reconcile-planner.ts';

/** A reconcile whose changes have been sent to the kernel. */
export interface AppliedReconcile extends PlannedReconcile, HostReadMode {
  readonly host: HostState;
}

/** What a follower adds to the status. Its states must keep their identity while they do not change. */
export interface FollowerReport extends Pick<ReconcileResult, 'failover' | 'bgp'> {
  readonly problems?: readonly ProblemStatus[];
}

/**
 * A part of the director that acts on the result of each reconcile. Most results are like the last, so it must be quick
 * with those.
 */
export interface Follower {
  /** @param earlier the reports of the followers before it */
  follow(reconciled: AppliedReconcile, earlier: FollowerReport): FollowerReport;
  /** The monotonic time by which it needs another reconcile, if any. */
  readonly dueAtMs?: number | undefined;
}

export function notifyFollowers(
  followers: readonly Follower[],
  reconciled: AppliedReconcile,
): FollowerReport {
  return followers.reduce<FollowerReport>((earlier, follower) => {
    const { problems = [], ...states } = follower.follow(reconciled, earlier);
    return { ...earlier, ...states, problems: [...(earlier.problems ?? []), ...problems] };
  }, {});
}
