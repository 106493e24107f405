import type { PoolMember } from '../member/member.ts';
import { quantile, sum } from '../member/statistics.ts';
import { summarizeConnectionTimes, type ConnectionStats } from './connection-stats.ts';

/**
 * Takes idle connections, such as WebSockets, out of the mean connection times, where they would look like slow
 * responses.
 *
 * Requests come and go between two readings, so the variance of their count is about as large as its mean. Idle
 * connections add to the mean alone. The variance therefore estimates how many requests are running.
 */
export class IdleConnections {
  /**
   * Moving averages for the whole pool: connections that stay open, running requests, and arrivals per second. A
   * scheduler can hold the count of one server steady, but not the sum of all.
   */
  readonly #pool = { open: 0, running: 0, arrivals: 0 };
  /** Whether many connections last for seconds, so that they are the load and not idle ones beside it. */
  #areConnectionsLong = true;
  /** Whether far more connections are open than requests explain. */
  hasManyIdle = false;

  /**
   * Returns the statistics without idle connections.
   * @param probeTimesMs the response times of health checks to which the application itself responds
   * @param countsConnections whether the scheduler counts connections, as `wlc` does
   */
  subtract(
    members: readonly PoolMember[],
    connectionStats: readonly ConnectionStats[],
    probeTimesMs: readonly (number | undefined)[],
    nowMs: number,
    countsConnections = false,
  ): readonly ConnectionStats[] {
    const recentCounts = members.map(({ connections }) => connections.recentActive(nowMs));
    const slowness = computeSlowness(probeTimesMs, quantile(probeTimesMs, 0.5));
    const pool = this.#pool;
    const open = sum(
      recentCounts.map((serverCounts, index) => quantile(serverCounts, 0) / (slowness[index] ?? 1)),
    );
    pool.open += gain * (open - pool.open);
    const arrivals = sum(connectionStats.map((stats) => stats.arrivalsPerSecond));
    pool.running += gain * (Math.min(arrivals, varianceOf(sumByReading(recentCounts))) - pool.running);
    pool.arrivals += gain * (arrivals - pool.arrivals);
    const isMeanDurationShort = pool.open < shortSeconds * pool.arrivals;
    const maxLongFraction = isMeanDurationShort
      ? longFraction.ofBrief
      : longFraction[this.#areConnectionsLong ? 'toLeave' : 'toEnter'];
    this.#areConnectionsLong =
      pool.running >= maxLongFraction * pool.arrivals || pool.open > longSeconds * pool.arrivals;
    this.hasManyIdle = pool.open > Math.max(0.5, (varianceError - 1) * pool.running);
    // Where most connections last for seconds, they are the load.
    if (this.#areConnectionsLong)
      return isMeanDurationShort && !(countsConnections && this.hasManyIdle)
        ? connectionStats
        : limitByProbes(connectionStats, slowness);
    // A scheduler that counts connections can hold the count of a server very steady. All its connections would then
    // count as idle, and the server would seem to fail its requests at once. So each server is assumed to run at least
    // half as many requests as the median server.
    const minRunning = countsConnections ? quantile(recentCounts.map(estimateRunning), 0.5) / 2 : 0;
    const withoutIdleStats = connectionStats.map((stats, index) =>
      withoutIdle(stats, recentCounts[index] ?? [], minRunning),
    );
    if (this.hasManyIdle)
      return restoreBacklogs(limitByProbes(withoutIdleStats, slowness), connectionStats, slowness);
    const fastMs = quantile(
      connectionStats.map(({ connectionTimeMs }) => connectionTimeMs),
      0.25,
    );
    // If most servers have a backlog, the typical health check is slow too.
    const slownessToFastest = computeSlowness(probeTimesMs, quantile(probeTimesMs, 0));
    return connectionStats.map((stats, index) =>
      hasIdle(recentCounts[index] ?? [], slownessToFastest[index])
        ? capConnectionTime(stats, Math.max(fastMs, withoutIdleStats[index]?.connectionTimeMs ?? 0))
        : stats,
    );
  }
}

/** The weight of the newest value in the moving averages of `#pool`. */
const gain = 0.2;
/** A variance of few readings may be off by this factor. */
const varianceError = 3;
/**
 * Connections count as long when this fraction of them lasts over a second. `toEnter` and `toLeave` give hysteresis.
 * `ofBrief` applies instead while the mean duration is below `shortSeconds`, because a backlog raises the fraction too.
 */
const longFraction = { toEnter: 0.25, toLeave: 0.15, ofBrief: 0.5 };
/** Limits for the mean duration of a connection. */
const [shortSeconds, longSeconds] = [5, 120];
/**
 * If the connection count of a server often falls back to the same minimum, and that is at most this number, those
 * connections count as idle.
 */
const fewIdle = 3;
/**
 * A count is steady if its median is this many times its variance. That is above `varianceError`, because the scheduler
 * also steadies the count of a single server.
 */
const steadyRatio = 5;
/** Is added to both times when health checks are compared, so that differences below a millisecond matter little. */
const networkMs = 1;
/** A health check that takes this multiple of the reference time shows a backlog. */
const clearlySlow = 2;

/** For each server, its health check time as a multiple of a reference time, at least 1; undefined without a check. */
type Slowness = readonly (number | undefined)[];

function computeSlowness(probeTimesMs: readonly (number | undefined)[], referenceMs: number): Slowness {
  return probeTimesMs.map((ms) => ms && Math.max(1, (ms + networkMs) / (referenceMs + networkMs)));
}

/**
 * Whether a server has idle connections. Its count of open connections is then steady, or often falls back to the same
 * small number.
 */
function hasIdle(counts: readonly number[], slowness: number | undefined): boolean {
  // wlc holds the backlog of a small server steady too, so only its health checks show the difference.
  if ((slowness ?? 1) >= clearlySlow) return false;
  const hasFastChecks = (slowness ?? Infinity) < Math.sqrt(clearlySlow);
  // Unlike the lowest count, the median shows connections that have only just arrived.
  if (hasFastChecks && quantile(counts, 0.5) > steadyRatio * varianceOf(counts)) return true;
  const minCount = Math.min(...counts);
  const fractionAtMin = counts.filter((count) => count === minCount).length / counts.length;
  return minCount >= 1 && minCount <= fewIdle && fractionAtMin > (hasFastChecks ? 0.1 : 0.2);
}

/** Estimates how many requests are running, from the recent counts of open connections. */
function estimateRunning(counts: readonly number[]): number {
  return Math.min(sum(counts) / counts.length - Math.min(...counts), varianceError * varianceOf(counts)) || 0;
}

function withoutIdle(stats: ConnectionStats, counts: readonly number[], minRunning: number): ConnectionStats {
  if (counts.length === 0) return stats;
  const ms = (1000 * Math.max(minRunning, estimateRunning(counts))) / stats.completionsPerSecond;
  return capConnectionTime({ ...stats, active: stats.active - Math.min(...counts) }, ms);
}

/**
 * Limits each connection time to what the server's health check suggests. Newly arriving idle connections look like a
 * backlog, but leave the health checks fast.
 */
function limitByProbes(
  connectionStats: readonly ConnectionStats[],
  slowness: Slowness,
): readonly ConnectionStats[] {
  const typicalMs = summarizeConnectionTimes(connectionStats)?.typicalMs ?? 0;
  return connectionStats.map((stats, index) => {
    const factor = slowness[index];
    return factor === undefined ? stats : capConnectionTime(stats, factor * typicalMs);
  });
}

/**
 * Undoes the subtraction for servers with clearly slow health checks. A steady backlog looks like idle connections, but
 * makes the checks slow.
 */
function restoreBacklogs(
  statsWithoutIdle: readonly ConnectionStats[],
  measured: readonly ConnectionStats[],
  slowness: Slowness,
): readonly ConnectionStats[] {
  const typicalMs = (summarizeConnectionTimes(statsWithoutIdle)?.typicalMs ?? 0) + networkMs;
  return statsWithoutIdle.map((stats, index) => {
    const [factor = 1, measuredStats = stats] = [slowness[index], measured[index]];
    return factor > clearlySlow ? capConnectionTime(measuredStats, factor * typicalMs) : stats;
  });
}

function capConnectionTime(stats: ConnectionStats, ms: number): ConnectionStats {
  const { connectionTimeMs, active, completionsPerSecond } = stats;
  if (connectionTimeMs === undefined) return stats;
  return {
    ...stats,
    connectionTimeMs: Math.min(connectionTimeMs, ms),
    active: Math.min(active, (ms * completionsPerSecond) / 1000),
  };
}

/**
 * Estimates the variance of a count from its changes between readings. Sudden rises and the largest fall are left out,
 * because many idle connections can come or go at once.
 */
function varianceOf(counts: readonly number[]): number {
  const changes = counts.slice(1).map((earlier, age) => (counts[age] ?? 0) - earlier);
  const falls = changes.map((change) => Math.min(0, change) ** 2).toSorted((a, b) => b - a);
  const outlier = Math.max(0, (falls[0] ?? 0) - 4 * (falls[1] ?? 0) - 1);
  return Math.max(
    (sum(falls) - outlier) / Math.max(1, falls.length),
    quantile(changes.map(Math.abs), 0.5) ** 2 / 2,
  );
}

/** Adds up the counts of all servers, reading by reading. */
function sumByReading(series: readonly (readonly number[])[]): readonly number[] {
  const sums: number[] = [];
  for (const counts of series)
    for (const [age, count] of counts.entries()) sums[age] = (sums[age] ?? 0) + count;
  return sums;
}
