/** Converts a target share to a weight in the kernel. */
import type { PoolMember } from '../member/member.ts';

/**
 * Limits a share to growing by half or shrinking to half in one step: samples are old, and only the next step sees the
 * effect of this one. A backlog is known at once, so a server with one may lose more.
 */
export function limitStep(
  currentShare: number | undefined,
  wanted: number,
  steps: number,
  isSaturated: boolean,
): number {
  if (currentShare === undefined || currentShare <= 0) return wanted;
  const minShare = currentShare / (isSaturated ? 4 : 2) ** steps;
  return Math.min(Math.max(wanted, minShare), currentShare * 1.5 ** steps);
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
  // `fade` is 1 when metrics have been stale for so long that only the start share counts. `level` is the present
  // share.
  const hasReturned = fade === 1 && Math.abs(level - start * factor) < 1e-9;
  const isWanted = hasReturned || isWorthWriting(exactWeight, currentWeight, minChange);
  member.advisedWeight = isWanted || currentWeight === undefined ? wholeWeight(exactWeight) : currentWeight;
  return member.advisedWeight !== currentWeight;
}

/** Rounds to a kernel weight, at most 65535. It is never 0, which is reserved for drains and failed probes. */
export function wholeWeight(exact: number): number {
  return Math.min(65_535, Math.max(1, Math.round(exact)));
}
