import { toPlausibleEstimates } from './plausible-estimates.ts';
import type { Pool } from '../member/member.ts';
import { toShares } from '../member/start-shares.ts';

/**
 * Sets `trace.relative`: the capacity of each server relative to the mean of the pool. The trace holds the numbers
 * behind a server's weight. A server without an estimate keeps its start share, which is its relative weight before any
 * load is known. One with stale metrics returns to that share as `trace.fade` goes from 0 to 1. The result is reduced
 * by the fraction of the server's requests or health checks that fail.
 *
 * @param usableFractions the fraction of each server's CPU limit that counts
 * @param ignoredLogRatio an estimate hardly counts if the logarithm of its ratio to the start share is below this
 */
export function setRelativeCapacities(
  { members, shares }: Pool,
  nowMs: number,
  usableFractions: readonly number[],
  ignoredLogRatio: number,
): void {
  const plausibleEstimates = toPlausibleEstimates({ members, shares });
  const startShares = toShares(shares.start.map((start, index) => start * (usableFractions[index] ?? 1)));
  let estimateSum = 0;
  let shareSum = 0;
  for (const [index, { trace, fallbackShare }] of members.entries()) {
    trace.start = startShares[index] ?? 1;
    trace.configured = shares.configured[index] ?? 1;
    trace.usable = usableFractions[index] ?? 1;
    const estimate = plausibleEstimates[index]?.estimate;
    if (estimate === undefined) continue;
    estimateSum += estimate * trace.usable;
    shareSum += fallbackShare ?? trace.start;
  }
  const toShare = (estimate: number | undefined): number | undefined =>
    estimate === undefined || estimateSum === 0 ? undefined : (estimate / estimateSum) * shareSum;
  for (const [index, member] of members.entries()) {
    const { trace, fallbackShare, lastSample, learner, checkTimes } = member;
    const { estimate, speed, cost = 1 } = plausibleEstimates[index] ?? {};
    trace.estimate = toShare(estimate === undefined ? undefined : estimate * trace.usable);
    // `fallbackShare` comes from the weight that the kernels had, and stands in until there is an estimate.
    const estimatedShare = trace.estimate ?? fallbackShare ?? trace.start;
    trace.speed = speed ?? 1;
    trace.cost = cost;
    trace.trust =
      trace.estimate === undefined
        ? 1
        : trustIn(Math.log(estimatedShare / trace.start), learner.variation, ignoredLogRatio);
    // A geometric mean of the estimate and the start share, weighted by the trust in the estimate.
    const trustedShare = estimatedShare ** trace.trust * trace.start ** (1 - trace.trust);
    const reportedFailing = trace.isFresh ? Math.min(1, lastSample?.failing ?? 0) : 0;
    trace.failing = Math.max(reportedFailing, checkTimes.failureRate(nowMs));
    trace.relative = trustedShare ** (1 - trace.fade) * trace.start ** trace.fade * (1 - trace.failing);
  }
}

/**
 * How far to trust an estimate that differs from the start share. A difference no larger than the variation between
 * successive values is chance, or a noisy metric.
 */
function trustIn(difference: number, variation: number, ignoredLogRatio: number): number {
  return difference === 0 ? 1 : 1 / (1 + (variation / difference) ** 2 + (ignoredLogRatio / difference) ** 6);
}
