import type { PoolMember } from '../member/member.ts';

/**
 * Detects whether computed weights do harm, that is, whether clients wait longer than they would with the start
 * weights, which apply before any load is known. Both are compared at the same moment, so a change in traffic does not
 * matter. After a minute of harm, the start weights are used for five minutes, and for twice as long on each
 * recurrence.
 */
export class HarmDetector {
  #worseSinceMs: number | undefined;
  #suspendedUntilMs = -Infinity;
  #suspensionMs = firstSuspensionMs;

  /** @returns whether the start weights are to be used */
  shouldUseStartWeights(members: readonly PoolMember[], nowMs: number): boolean {
    if (nowMs < this.#suspendedUntilMs) return true;
    if (!isSlowerThanStartWeights(members, nowMs)) {
      this.#worseSinceMs = undefined;
      return false;
    }
    this.#worseSinceMs ??= nowMs;
    if (nowMs - this.#worseSinceMs < toleratedMs) return false;
    this.#worseSinceMs = undefined;
    this.#suspendedUntilMs = nowMs + this.#suspensionMs;
    this.#suspensionMs = Math.min(maxSuspensionMs, 2 * this.#suspensionMs);
    return true;
  }
}

/**
 * Whether the mean response time, weighted by the computed shares, is clearly above the one weighted by the start
 * shares. A share is a weight relative to the mean of all servers. It uses the times of health checks, or of
 * connections if there are no checks.
 */
function isSlowerThanStartWeights(members: readonly PoolMember[], nowMs: number): boolean {
  const sums = { timeByCurrent: 0, currentShares: 0, timeByStart: 0, startShares: 0 };
  for (const { checkTimes, weightTrace, currentShare } of members) {
    const timeMs = checkTimes.meanMs(nowMs) ?? weightTrace.connectionTimeMs;
    if (timeMs === undefined || currentShare === undefined) return false;
    sums.timeByCurrent += currentShare * timeMs;
    sums.currentShares += currentShare;
    // `factor` is the configured weight if the policy applies that as a fixed factor, and otherwise 1.
    sums.timeByStart += weightTrace.start * weightTrace.factor * timeMs;
    sums.startShares += weightTrace.start * weightTrace.factor;
  }
  return sums.timeByCurrent / sums.currentShares > maxSlowdown * (sums.timeByStart / sums.startShares);
}

const maxSlowdown = 1.2;
const toleratedMs = 60_000;
const firstSuspensionMs = 300_000;
const maxSuspensionMs = 6 * 3_600_000;
