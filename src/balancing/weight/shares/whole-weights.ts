/** Converts a target share to a weight in the kernel. */
import type { Member } from '../member/member.ts';

/**
 * Limits a share to growing by half or shrinking to half in one step: samples are old, and only the next step sees the
 * effect of this one. A backlog is known at once, so a server with one may lose more.
 */
export function limitStep(
  level: number | undefined,
  wanted: number,
  steps: number,
  isSaturated: boolean,
): number {
  if (level === undefined || level <= 0) return wanted;
  const least = level / (isSaturated ? 4 : 2) ** steps;
  return Math.min(Math.max(wanted, least), level * 1.5 ** steps);
}

/** Whether a weight changed enough to be written. Under wrr, each write makes the kernel restart its round. */
function isWorthWriting(exact: number, kernelWeight: number | undefined, least: number): boolean {
  if (kernelWeight === undefined || kernelWeight < 1) return true;
  const isMoved = Math.abs(exact - kernelWeight) >= Math.max(0.75, least * kernelWeight);
  return isMoved && wholeWeight(exact) !== kernelWeight;
}

/**
 * Chooses the advised weight. Small changes are skipped, because larger ones will follow. A weight that has returned to
 * the start weight stops changing, so its last change is written even if it is small.
 *
 * @param least the smallest change that is written, as a fraction of the weight
 * @returns whether the weight has changed
 */
export function chooseWeight(member: Member, least: number): boolean {
  const { exactWeight, fade, level, start, factor } = member.trace;
  const known = member.advised ?? member.server.effectiveWeight;
  const hasReturned = fade === 1 && Math.abs(level - start * factor) < 1e-9;
  const isWanted = hasReturned || isWorthWriting(exactWeight, known, least);
  member.advised = isWanted || known === undefined ? wholeWeight(exactWeight) : known;
  return member.advised !== known;
}

/** Rounds to a kernel weight, at most 65535. It is never 0, which is reserved for drains and failed probes. */
export function wholeWeight(exact: number): number {
  return Math.min(65_535, Math.max(1, Math.round(exact)));
}
