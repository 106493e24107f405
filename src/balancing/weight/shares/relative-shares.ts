import { toPlausibleEstimates } from './plausible-estimates.ts';
import type { Pool } from '../member/member.ts';
import { toShares } from '../member/start-shares.ts';

/**
 * Sets `weightTrace.relative`: the capacity of each server relative to the mean of the pool. The trace holds the numbers
 * behind a server's weight. A server without an estimate keeps its start share, which is its relative weight before any
 * load is known. One with stale metrics returns to that share as `weightTrace.fade` goes from 0 to 1. The result is reduced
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
  for (const [index, { weightTrace, fallbackShare }] of members.entries()) {
    weightTrace.start = startShares[index] ?? 1;
    weightTrace.configured = shares.configured[index] ?? 1;
    weightTrace.usable = usableFractions[index] ?? 1;
    const estimate = plausibleEstimates[index]?.estimate;
    if (estimate === undefined) continue;
    estimateSum += estimate * weightTrace.usable;
    shareSum += fallbackShare ?? weightTrace.start;
  }
  const toShare = (estimate: number | undefined): number | undefined =>
    estimate === undefined || estimateSum === 0 ? undefined : (estimate / estimateSum) * shareSum;
  for (const [index, member] of members.entries()) {
    const { weightTrace, fallbackShare, lastSample, learner, checkTimes } = member;
    const { estimate, speed, cost = 1 } = plausibleEstimates[index] ?? {};
    weightTrace.estimate = toShare(estimate === undefined ? undefined : estimate * weightTrace.usable);
    // `fallbackShare` comes from the weight that the server last had on the directors. It is used until there is an
    // estimate.
    const estimatedShare = weightTrace.estimate ?? fallbackShare ?? weightTrace.start;
    weightTrace.speed = speed ?? 1;
    weightTrace.cost = cost;
    weightTrace.trust =
      weightTrace.estimate === undefined
        ? 1
        : computeTrust(Math.log(estimatedShare / weightTrace.start), learner.variation, ignoredLogRatio);
    // A geometric mean of the estimate and the start share, weighted by the trust in the estimate.
    const trustedShare = estimatedShare ** weightTrace.trust * weightTrace.start ** (1 - weightTrace.trust);
    const reportedFailing = weightTrace.isFresh ? Math.min(1, lastSample?.failing ?? 0) : 0;
    weightTrace.failing = Math.max(reportedFailing, checkTimes.failureRate(nowMs));
    weightTrace.relative =
      trustedShare ** (1 - weightTrace.fade) *
      weightTrace.start ** weightTrace.fade *
      (1 - weightTrace.failing);
  }
}

/**
 * Returns how far to trust an estimate, from 0 to 1. `logRatio` is the logarithm of its ratio to the start share. A
 * difference that is no larger than the variation between successive measurements is chance, or a noisy metric.
 */
function computeTrust(logRatio: number, variation: number, ignoredLogRatio: number): number {
  return logRatio === 0 ? 1 : 1 / (1 + (variation / logRatio) ** 2 + (ignoredLogRatio / logRatio) ** 6);
}
