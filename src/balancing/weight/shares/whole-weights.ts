/** Converts a target share, which is a weight relative to the mean of all servers, to a weight in the kernel. */
import type { PoolMember } from '../member/member.ts';

/**
 * Limits a share to growing by half or shrinking to half in one step: samples are old, and only the next step sees the
 * effect of this one. A backlog of connections is known at once, so a server with one may shrink to a quarter.
 * @param steps the time since the last computation, in units of its usual period
 * @param isSaturated whether the server has such a backlog
 */
export function limitShareStep(
  currentShare: number | undefined,
  targetShare: number,
  steps: number,
  isSaturated: boolean,
): number {
  if (currentShare === undefined || currentShare <= 0) return targetShare;
  const minShare = currentShare / (isSaturated ? 4 : 2) ** steps;
  return Math.min(Math.max(targetShare, minShare), currentShare * 1.5 ** steps);
}

/** Whether a weight changed enough to be written. Under wrr, each write makes the kernel restart its round. */
function isWorthWriting(exact: number, kernelWeight: number | undefined, minChange: number): boolean {
  if (kernelWeight === undefined || kernelWeight < 1) return true;
  const hasMovedEnough = Math.abs(exact - kernelWeight) >= Math.max(0.75, minChange * kernelWeight);
  return hasMovedEnough && toKernelWeight(exact) !== kernelWeight;
}

/**
 * Chooses the advised weight. Small changes are skipped, because larger ones will follow. A weight that has returned to
 * the start weight stops changing, so its last change is written even if it is small.
 *
 * @param minChange the smallest change that is written, as a fraction of the weight
 * @returns whether the weight has changed
 */
export function chooseWeight(member: PoolMember, minChange: number): boolean {
  const { exactWeight, fade, level, start, factor } = member.weightTrace;
  const currentWeight = member.advisedWeight ?? member.server.effectiveWeight;
  // `start` is the share before any load is known, and `level` the share now in effect. `fade` reaches 1 when metrics
  // have been stale for so long that only `start` counts. `factor` is the share of the configured weight if the user
  // wants that applied on top of the load, and otherwise 1.
  const isBackAtStart = fade === 1 && Math.abs(level - start * factor) < 1e-9;
  const mustWrite = isBackAtStart || isWorthWriting(exactWeight, currentWeight, minChange);
  member.advisedWeight =
    mustWrite || currentWeight === undefined ? toKernelWeight(exactWeight) : currentWeight;
  return member.advisedWeight !== currentWeight;
}

/** Rounds to a kernel weight, at most 65535. It is never 0, which is reserved for drains and failed probes. */
export function toKernelWeight(exact: number): number {
  return Math.min(65_535, Math.max(1, Math.round(exact)));
}
