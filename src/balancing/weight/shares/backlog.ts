/**
 * Detects servers with a backlog from the connections that directors count.
 *
 * Under wrr nothing else notices one: a server that gets 5 % more than it can process never catches up. While it has a
 * backlog, it gets less than its share. It also works at full capacity then, so the rate at which it completes
 * connections is its capacity, whatever its CPU metric says.
 */
import type { PoolMember } from '../member/member.ts';
import { sum } from '../member/statistics.ts';
import type { ConnectionStats } from './connection-stats.ts';

/**
 * Returns the fraction of its share that a server with a backlog gets, so that the backlog clears within seconds.
 *
 * It is the smaller of two values. One comes from the time that the server needs to clear its backlog. The other comes
 * from how much longer than usual a connection stays open; it also detects the small backlog of short requests.
 *
 * @param typicalMs how long a connection takes on a server without a backlog; up to twice that is not a backlog
 */
export function computeBacklogFactor(stats: ConnectionStats, typicalMs: number): number {
  const { connectionTimeMs, completionsPerSecond, active } = stats;
  // Requests that finish between two readings give no time to compare.
  if (connectionTimeMs === undefined || connectionTimeMs <= 0 || completionsPerSecond <= 0) return 1;
  // A few connections can overlap by chance.
  if (active <= maxChanceOverlap) return 1;
  const backlogSeconds = active / completionsPerSecond - (2 * typicalMs) / 1000;
  // If requests themselves take seconds, the limit is a number of requests and not a time.
  const withinSeconds = Math.max(minCatchUpSeconds, (5 * typicalMs) / 1000);
  const factorByBacklogTime = Math.max(minFactorByBacklogTime, 1 - backlogSeconds / withinSeconds);
  const factorByConnectionTime = Math.max(
    minFactorByConnectionTime,
    Math.sqrt((backlogRatio * typicalMs) / connectionTimeMs),
  );
  return Math.min(1, factorByBacklogTime, factorByConnectionTime);
}

/**
 * A backlog should clear in no less than one step of the controller, because a change of weights shows its effect only
 * in the next step.
 */
const minCatchUpSeconds = 5;
const minFactorByBacklogTime = 0.1;
const maxChanceOverlap = 4;
/**
 * Only beyond this multiple of the typical time is there a backlog. In a busy pool, connections stay twice as long at
 * one server as at another by chance.
 */
const backlogRatio = 3;
const minFactorByConnectionTime = 0.5;
/** A server counts as saturated (working at full capacity) if `computeBacklogFactor` gives less than this. */
export const saturationThreshold = 0.9;

/**
 * Lowers `backoffFactor` of saturated members so that each gets no more connections than it completes. That factor
 * multiplies `weightTrace.relative`, the share that follows from the server's estimated capacity.
 * The factor is computed from the server's fraction of all arrivals, and is not lowered by a step in each call. So
 * using the same measurements twice does no harm.
 * @param saturated the indexes of the members that work at full capacity
 */
export function capAtCompletions(
  members: readonly PoolMember[],
  connectionStats: readonly ConnectionStats[],
  saturated: ReadonlySet<number>,
): void {
  const arrivals = sum(connectionStats.map(({ arrivalsPerSecond }) => arrivalsPerSecond));
  if (saturated.size === 0 || arrivals <= 0) return;
  const share = (index: number): number => (connectionStats[index]?.completionsPerSecond ?? 0) / arrivals;
  const saturatedShare = sum([...saturated].map(share));
  let shareOfOthers = 0;
  for (const [index, { weightTrace, backoffFactor }] of members.entries())
    if (!saturated.has(index)) shareOfOthers += weightTrace.relative * backoffFactor;
  // If nearly all servers have a backlog, moving load between them does not help.
  if (saturatedShare > maxSaturatedShare || shareOfOthers <= 0) return;
  for (const index of saturated) {
    const member = members[index];
    if (member === undefined) continue;
    const cappedShare = (share(index) / (1 - saturatedShare)) * shareOfOthers;
    const maxBackoff = cappedShare / Math.max(1e-9, member.weightTrace.relative);
    if (maxBackoff < member.backoffFactor)
      member.backoffFactor = Math.max(maxBackoff, member.backoffFactor / 4);
  }
}

const maxSaturatedShare = 0.95;
