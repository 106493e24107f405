/** Converts a target share, which is a weight relative to the mean of all servers, to a weight in the kernel. */
import type { PoolMember } from '../member/member.ts';

/**
 * Limits a share to growing by half or shrinking to half in one step: samples are old, and only the next step sees the
 * effect of this one. A backlog of connections is known at once, so a server with one may shrink to a quarter.
 * @param steps the time since the last computation, in units of its usual period
 * @param isSaturated whether the server has such a backlog
 */
export function limitStep(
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
  const isMoved = Math.abs(exact - kernelWeight) >= Math.max(0.75, minChange * kernelWeight);
  return isMoved && wholeWeight(exact) !== kernelWeight;
}

/**
 * Chooses the advised weight. Small changes are skipped, because larger ones will follow. A weight that has returned to
 * the start weight stops changing, so its last change is written even if it is small.
 *
 * @param minChange the smallest change that is written, as a fraction of the weight
 * @returns whether the weight has changed
 */
export function chooseWeight(member: PoolMember, minChange: number): boolean {
  const { exactWeight, fade, level, start, factor } = member.trace;
  const currentWeight = member.advisedWeight ?? member.server.effectiveWeight;
  // `fade` is 1 when metrics have been stale for so long that only `start` counts, the share before any load is known.
  // `level` is the present share, and `factor` the configured weight if that is a fixed factor.
  const hasReturned = fade === 1 && Math.abs(level - start * factor) < 1e-9;
  const mustWrite = hasReturned || isWorthWriting(exactWeight, currentWeight, minChange);
  member.advisedWeight = mustWrite || currentWeight === undefined ? wholeWeight(exactWeight) : currentWeight;
  return member.advisedWeight !== currentWeight;
}

/** Rounds to a kernel weight, at most 65535. It is never 0, which is reserved for drains and failed probes. */
export function wholeWeight(exact: number): number {
  return Math.min(65_535, Math.max(1, Math.round(exact)));
}
