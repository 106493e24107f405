import { believeEstimates } from './believe-estimates.ts';
import type { Pool } from '../member/member.ts';
import { toShares } from '../member/start-shares.ts';

/**
 * Sets the capacity of each server relative to the mean of the pool. A server without an estimate keeps its start
 * share.
 *
 * @param usable the fraction of each server's CPU limit that counts
 * @param ignored the log ratio below which a difference hardly counts
 */
export function setRelativeCapacities(
  { members, shares }: Pool,
  nowMs: number,
  usable: readonly number[],
  ignored: number,
): void {
  const believed = believeEstimates({ members, shares });
  const starts = toShares(shares.start.map((start, index) => start * (usable[index] ?? 1)));
  let estimates = 0;
  let expected = 0;
  for (const [index, { trace, fallback }] of members.entries()) {
    trace.start = starts[index] ?? 1;
    trace.configured = shares.configured[index] ?? 1;
    trace.usable = usable[index] ?? 1;
    const estimate = believed[index]?.estimate;
    if (estimate === undefined) continue;
    estimates += estimate * trace.usable;
    expected += fallback ?? trace.start;
  }
  const toShare = (estimate: number | undefined): number | undefined =>
    estimate === undefined || estimates === 0 ? undefined : (estimate / estimates) * expected;
  for (const [index, member] of members.entries()) {
    const { trace, fallback, lastSample, learner, responses } = member;
    const { estimate, speed, cost = 1 } = believed[index] ?? {};
    trace.estimate = toShare(estimate === undefined ? undefined : estimate * trace.usable);
    const found = trace.estimate ?? fallback ?? trace.start;
    trace.speed = speed ?? 1;
    trace.cost = cost;
    trace.trust =
      trace.estimate === undefined ? 1 : trustIn(Math.log(found / trace.start), learner.variation, ignored);
    const known = found ** trace.trust * trace.start ** (1 - trace.trust);
    const reported = trace.isFresh ? Math.min(1, lastSample?.failing ?? 0) : 0;
    trace.failing = Math.max(reported, responses.failing(nowMs));
    trace.relative = known ** (1 - trace.fade) * trace.start ** trace.fade * (1 - trace.failing);
  }
}

/**
 * How far to trust an estimate that differs from the start share. A difference no larger than the variation between
 * successive values is chance, or a noisy metric.
 */
function trustIn(difference: number, variation: number, ignored: number): number {
  return difference === 0 ? 1 : 1 / (1 + (variation / difference) ** 2 + (ignored / difference) ** 6);
}
