import { crossZoneDelayMs, type PoolResponseTimes, type ResponseTime } from './confirm-shares.ts';
import type { PoolMember } from '../member/member.ts';
import { quantile } from '../member/statistics.ts';

/** What the connection counts of the last seconds say about a server. */
export interface ConnectionStats {
  /**
   * Mean time that a connection is open: the open connections divided by the completions per second (Little's law).
   * Undefined if there are too few connections.
   */
  readonly connectionTimeMs: number | undefined;
  readonly completionsPerSecond: number;
  readonly arrivalsPerSecond: number;
  /** Connections that are active now. */
  readonly active: number;
}

/**
 * Collects the response times of each server of a pool (one virtual service), from connections and from health checks.
 * If clients keep their connections open (`areKeptOpen`), only the health checks count.
 */
export function collectResponseTimes(
  members: readonly PoolMember[],
  connectionStats: readonly ConnectionStats[],
  { nowMs, areKeptOpen }: { readonly nowMs: number; readonly areKeptOpen: boolean },
): PoolResponseTimes {
  const poolTimes = summarizeConnectionTimes(connectionStats);
  return {
    connections: areKeptOpen || poolTimes === undefined ? undefined : toResponseTimes(connectionStats),
    probes: members.map(({ checkTimes }) => ({ ms: checkTimes.meanMs(nowMs), sampleCount: Infinity })),
    areLong: areKeptOpen || (poolTimes?.shortMs ?? 0) > longConnectionMs,
  };
}

/** Derives the response time of each server from its connections. */
export function toResponseTimes(connectionStats: readonly ConnectionStats[]): readonly ResponseTime[] {
  return connectionStats.map(({ connectionTimeMs, completionsPerSecond }) => {
    const completions = completionsPerSecond * (usualSpanMs / 1000);
    // Directors sample once a second, and see only the connections that are open at that moment.
    const seconds = (connectionTimeMs ?? 0) / 1000;
    const sampleCount = completions * Math.min(1, seconds);
    return { ms: connectionTimeMs, sampleCount, completions, active: completionsPerSecond * seconds };
  });
}

/** The confidence in a server's mean connection time, from 0 to 1. */
export function certaintyOf({ completionsPerSecond }: ConnectionStats): number {
  const completions = completionsPerSecond * (usualSpanMs / 1000);
  return completions / (completions + completionsForHalfCertainty);
}

/**
 * Computes the statistics of a server over the shortest recent span that has enough completed connections. The scope
 * `VirtualService` leaves out the connections that the same pod gets from other services.
 */
export function measureConnections({ connections }: PoolMember, nowMs: number): ConnectionStats {
  const { sinceMs, untilMs } = connections.knownSpan(nowMs, 'VirtualService');
  const active = connections.activeNow(nowMs);
  let stats: ConnectionStats | undefined;
  for (const spanMs of spansMs) {
    const fromMs = Math.max(sinceMs, untilMs - spanMs);
    if (untilMs - fromMs < minSpanMs) break;
    const flow = connections.flowBetween(fromMs, untilMs, 'VirtualService');
    if (flow === undefined) break;
    const isEnough = flow.completions >= enoughCompletions;
    stats = {
      connectionTimeMs: isEnough ? (flow.meanActive * flow.spanMs) / flow.completions : undefined,
      completionsPerSecond: (flow.completions * 1000) / flow.spanMs,
      arrivalsPerSecond: (flow.arrivals * 1000) / flow.spanMs,
      active,
    };
    if (isEnough || fromMs === sinceMs) break;
  }
  return stats ?? { connectionTimeMs: undefined, completionsPerSecond: 0, arrivalsPerSecond: 0, active };
}

export interface PoolConnectionTimes {
  /** The lower median: of two servers, the faster one. */
  readonly typicalMs: number;
  /** The lower quartile: servers with spare capacity. */
  readonly shortMs: number;
}

/** How long connections stay in this pool. */
export function summarizeConnectionTimes(
  connectionStats: readonly ConnectionStats[],
): PoolConnectionTimes | undefined {
  const times = connectionStats.flatMap(({ connectionTimeMs }) => connectionTimeMs ?? []);
  return times.length === 0 ? undefined : { typicalMs: quantile(times, 0.5), shortMs: quantile(times, 0.25) };
}

/** How long a connection takes without a backlog. The median is misleading if half of the servers have one. */
export function timeWithoutBacklog({ typicalMs, shortMs }: PoolConnectionTimes): number {
  return Math.min(typicalMs, 1.5 * (shortMs + samplingResolutionMs));
}

/** Whether a server responds nearly as fast as the fastest quarter of the pool. */
export function hasHeadroom(connectionTimeMs: number | undefined, { shortMs }: PoolConnectionTimes): boolean {
  // If the once-a-second samples saw no open connection, they prove nothing.
  if (connectionTimeMs === undefined || shortMs === 0) return false;
  return connectionTimeMs < Math.max(1.3 * shortMs, shortMs + crossZoneDelayMs);
}

/** Whether a new server keeps up with the others, with enough confidence. */
export function isAsFastAsOthers(
  stats: ConnectionStats,
  poolTimes: PoolConnectionTimes | undefined,
): boolean {
  const { connectionTimeMs = Infinity } = stats;
  return (
    poolTimes !== undefined &&
    certaintyOf(stats) > minCertainty &&
    connectionTimeMs < 1.3 * poolTimes.typicalMs
  );
}

/** Whether connections stay open much longer on one server than on the others, with enough confidence. */
export function hasSlowServer(connectionStats: readonly ConnectionStats[]): boolean {
  const typicalMs = summarizeConnectionTimes(connectionStats)?.typicalMs ?? Infinity;
  return connectionStats.some(
    (stats) =>
      certaintyOf(stats) > minCertainty &&
      (stats.connectionTimeMs ?? 0) > slowServerRatio * (typicalMs + samplingResolutionMs),
  );
}

/**
 * The shortest of the time spans over which connections are measured. A longer one is tried only if it has too few
 * completed connections.
 */
const usualSpanMs = 15_000;
const spansMs = [usualSpanMs, 30_000, 60_000];
const minSpanMs = 4000;
/**
 * Above this time, connections count as long and may be mostly idle. Few requests take so long, while web servers keep
 * a connection open for some seconds.
 */
const longConnectionMs = 1500;
const completionsForHalfCertainty = 20;
const minCertainty = 0.7;
const slowServerRatio = 5;
/** Sampling once a second cannot resolve shorter times. */
const samplingResolutionMs = 10;
const enoughCompletions = 10;
