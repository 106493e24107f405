import type { PoolMember } from '../member/member.ts';
import { clamp, quantile, sum } from '../member/statistics.ts';

/** The response time of a server. */
export interface ResponseTime {
  /** Undefined if unknown. */
  readonly ms: number | undefined;
  /** The number of observations behind `ms`; Infinity for a direct measurement. */
  readonly sampleCount: number;
  /** Connections that completed in the same span. */
  readonly completions?: number;
  /** Mean of the connections that were open. */
  readonly active?: number;
}

export interface PoolResponseTimes {
  /** Undefined if clients keep idle connections open, so that only health checks show response times. */
  readonly connections: readonly ResponseTime[] | undefined;
  /** The response times of the health checks. */
  readonly probes: readonly ResponseTime[];
  /** Whether connections stay open for seconds. They may be mostly idle, and then hide slow responses. */
  readonly areLong: boolean;
}

/**
 * Lowers the shares that response times do not confirm, by each member's `confirmedFraction`. A share is a weight
 * relative to the mean of the pool.
 *
 * A metric or a CPU limit only suggests that a server has capacity: the metric may miss half of the work, and the node
 * may have no room. The response time that clients see is the test. A server with the mean share or more may take the
 * typical time; one with half of the mean share may take twice as long. So no server queues more requests than usual,
 * unless it has more cores. A slower server loses share until this holds again.
 *
 * Conversely, a metric may understate a server's capacity because a backup job uses its CPU. If the server responds
 * faster than it could with so slow a CPU, the metric is distrusted, and its share returns to the start share, which
 * applies before any load is known.
 */
export function confirmShares(
  members: readonly PoolMember[],
  { connections, probes, areLong }: PoolResponseTimes,
  { steps, ageMs, countsConnections, hasIdleConnections }: ConfirmOptions,
): void {
  const connectionTimes = connections ?? [];
  const typicalMs = quantile(connectionTimes.map(msOf), median);
  const largeShareReferenceMs = countsConnections
    ? quantile(connectionTimes.map(msOf), lowerQuartile)
    : typicalMs;
  const typicalProbeMs = quantile(probes.map(msOf), median);
  const startupGain = countsConnections ? 1 + initialStartupGain * Math.exp(-ageMs / startupMs) : 1;
  const adaptationRate = steps * (countsConnections || areLong ? startupGain : wrrDamping(connectionTimes));
  const minFactor = countsConnections ? minFallIfCounted ** startupGain : minFallFactor;
  const meanArrivals = sum(members.map(({ weightTrace }) => weightTrace.arrivalsPerSecond)) / members.length;
  for (const [index, member] of members.entries()) {
    const { currentShare = 1 } = member;
    // All differences below are logarithms of ratios, so 0 means equal.
    const allowedSlowness = Math.log(tolerance * Math.max(1, 1 / currentShare));
    const probeSlowness = logTimeRatio(probes[index]?.ms, typicalProbeMs);
    const probeExcess = probeSlowness - allowedSlowness;
    const { ms, sampleCount = 0 } = connectionTimes[index] ?? {};
    // A single health check is noisy, so connections count more if there are enough of them.
    const trust = sampleCount / (sampleCount + samplesForHalfTrust);
    // On a slow CPU each request takes longer, which the server's capacity estimate already reflects.
    const cpuCorrection = Math.min(0, Math.log(member.weightTrace.speed));
    const referenceMs = Math.max(
      currentShare > largeShare ? largeShareReferenceMs : typicalMs,
      timeByChance(connectionTimes[index]),
    );
    const connectionSlowness = logTimeRatio(ms, referenceMs, crossZoneDelayMs) + cpuCorrection;
    // How much slower the server is than allowed; negative if it is faster.
    const excess =
      connections === undefined
        ? keptOpenGain * probeExcess
        : Math.max(
            // If few connections were seen, fast health checks are enough for a share to recover.
            trust * (connectionSlowness - allowedSlowness) + (1 - trust) * Math.min(0, probeExcess),
            Math.min(
              probeExcess - probeMargin,
              maxLogSlowness(connectionTimes[index], typicalMs) - allowedSlowness,
            ),
            areLong && probeExcess > 0 ? longLivedGain * probeExcess : -Infinity,
          );
    // Without fresh metrics, weights stop rising.
    const hasStaleMetrics = member.lastSample !== undefined && !member.weightTrace.isFresh;
    // If idle connections are spread unevenly, wlc sends too many new ones to a server that has few. That server's
    // slowness says nothing of its capacity.
    const getsExcessArrivals =
      hasIdleConnections && member.weightTrace.arrivalsPerSecond > Math.max(1, currentShare) * meanArrivals;
    const maxFactor = hasStaleMetrics ? 1 : maxRiseFactor;
    member.confirmedFraction *= clamp(
      Math.exp(-gain * adaptationRate * excess),
      getsExcessArrivals ? 1 : minFactor,
      maxFactor,
    );
    // `start` is the share before any load is known, and `relative` the share that the metrics suggest.
    const { start, relative } = member.weightTrace;
    member.confirmedFraction = Math.max(
      member.confirmedFraction,
      minConfirmed * Math.min(1, start / relative),
    );
    if (connections !== undefined) updateDistrust(member, logTimeRatio(ms, typicalMs), trust * steps);
    else if (probes[index]?.ms !== undefined) updateDistrust(member, probeSlowness, steps);
  }
  normalize(members);
}

/**
 * Updates how far a metric that shows a server's CPU as slow is distrusted. A slow CPU shows at least partly in
 * response times. So the slower the metric says it is, the sooner typical response times refute the metric.
 *
 * @param logSlowness the logarithm of its response time relative to the typical one
 */
function updateDistrust(member: PoolMember, logSlowness: number, steps: number): void {
  // `cost` is the CPU that a connection takes according to the metric, as a multiple of the typical.
  const logCost = Math.log(member.weightTrace.cost);
  const missingSlowness = minVisibleCost * logCost - logSlowness;
  member.metricDistrust = Math.min(
    1,
    Math.max(0, member.metricDistrust + distrustGain * steps * missingSlowness),
  );
}

/**
 * Returns `confirmedFraction` without its noise. Among equal servers, chance lowers it a little, which must not move
 * weights.
 */
export function denoisedConfirmedFraction({ confirmedFraction, weightTrace }: PoolMember): number {
  const isTypical = Math.abs(weightTrace.relative / weightTrace.start - 1) < noiseBand;
  return isTypical
    ? Math.min(1, confirmedFraction + Math.max(0, confirmedFraction - (1 - 2 * noiseBand)))
    : confirmedFraction;
}

export interface ConfirmOptions {
  /** The time since the last call, in units of the usual period. */
  readonly steps: number;
  /** How long the pool has been known. In its first minute no share has been confirmed yet, so shares adapt faster. */
  readonly ageMs: number;
  /**
   * Whether the scheduler counts connections. It then diverts connections before a server gets slow, so a larger server
   * has to respond like the faster ones.
   */
  readonly countsConnections: boolean;
  /** Whether the scheduler is like wlc, and counts many idle connections. */
  readonly hasIdleConnections: boolean;
}

/**
 * When the metrics suggest a larger share than before, beyond the start share, `confirmedFraction` falls by the same
 * ratio. The gain thus takes effect over minutes, as response times confirm it.
 */
export function deferUnconfirmedGains(members: readonly PoolMember[]): void {
  for (const member of members) {
    const { relative, start } = member.weightTrace;
    const unconfirmedShare = Math.max(relative, start);
    // The first value comes from the weight in the kernels, or from the start share, and needs no confirmation.
    member.confirmedFraction = Math.min(
      1,
      (member.confirmedFraction * (member.lastUnconfirmedShare ?? unconfirmedShare)) / unconfirmedShare,
    );
    member.lastUnconfirmedShare = unconfirmedShare;
  }
}

/**
 * Returns a damping factor for wrr. The fuller a pool is, the more its response times vary, both with weights and by
 * chance. Shares therefore adapt more slowly if even the faster servers have many requests in flight.
 */
function wrrDamping(times: readonly ResponseTime[]): number {
  const counts = times.map(({ active }) => active);
  return Math.min(1, maxUndampedInFlight / quantile(counts, lowerQuartile));
}

/** The log ratio of two times; 0 if `ms` is unknown or network distance explains the difference. */
function logTimeRatio(ms: number | undefined, otherMs: number, distanceMs = 0): number {
  if (ms === undefined) return 0;
  const beyondMs = Math.max(0, Math.abs(ms - otherMs) - distanceMs) * Math.sign(ms - otherMs);
  return Math.log((otherMs + beyondMs + networkMs) / (otherMs + networkMs));
}

/**
 * How much of a server's connection time may be chance. Directors sample once a second, and may catch a few connections
 * open on one server and none on an equal one.
 */
function timeByChance(time: ResponseTime | undefined): number {
  const { ms = 0, completions = 0 } = time ?? {};
  return Math.min(ms, (1000 * connectionsOpenByChance) / completions);
}

/**
 * An upper bound on a server's slowness, as a log ratio, given how few of its connections were seen open. It is needed
 * because a health check can be slow for reasons of its own.
 */
function maxLogSlowness(time: ResponseTime | undefined, typicalMs: number): number {
  const { sampleCount = 0, completions = 0 } = time ?? {};
  return Math.log((sampleCount + 2 * Math.sqrt(sampleCount) + 2) / ((completions * typicalMs) / 1000));
}

/** Normalizes the factors, since only ratios count. The faster half gets 1, so that chance alone lowers no share. */
function normalize(members: readonly PoolMember[]): void {
  const sorted = members
    .map(({ confirmedFraction }) => Math.min(1, confirmedFraction))
    .toSorted((a, b) => a - b);
  const referenceFraction = sorted[Math.ceil((sorted.length - 1) * referenceQuantile)] ?? 1;
  for (const member of members)
    member.confirmedFraction = Math.min(
      member.isFailingFast ? failFastCap : 1,
      member.confirmedFraction / referenceFraction,
    );
}

const msOf = ({ ms }: ResponseTime): number | undefined => ms;
/**
 * A server may be this much slower than allowed without losing share. So a share is confirmed if all servers respond
 * alike, as when network latency dominates.
 */
const tolerance = 1.15;
/** Shares within this fraction of the start share count as equal. */
const noiseBand = 0.2;
const median = 0.5;
const lowerQuartile = 0.25;
/** With up to this many requests in flight on the faster servers, `wrrDamping` does not slow the shares down. */
const maxUndampedInFlight = 2;
/** A server above this share is compared with the faster quarter, if the scheduler counts connections. */
const largeShare = 1.1;
/**
 * In a new pool whose scheduler counts connections, shares adapt faster by this extra gain, which decays with the time
 * constant `startupMs`.
 */
const initialStartupGain = 3;
const startupMs = 40_000;
const distrustGain = 0.2;
/** At least this part of a CPU's slowness, as a log ratio, shows in response times. */
const minVisibleCost = 0.25;
/**
 * While connections show response times too, a health check alone must be twice as slow as allowed to lower a share.
 */
const probeMargin = Math.log(2);
/** At twice the allowed time, a share falls by a third in half a minute. With more gain, weights would follow noise. */
const gain = 0.1;
/**
 * The gain for health checks if clients keep connections open. These follow a weight late, so the full gain would
 * overshoot.
 */
const keptOpenGain = 0.3;
/** The gain for health checks if connections stay open for only seconds, and so follow a weight sooner. */
const longLivedGain = 0.5;
const samplesForHalfTrust = 10;
/** This many open connections may be seen on a server by chance. */
const connectionsOpenByChance = 3;
/** The limits of the factor by which `confirmedFraction` changes in one step. */
const maxRiseFactor = 1.05;
const minFallFactor = 0.8;
/**
 * Replaces `minFallFactor` if the scheduler counts connections. Such a scheduler avoids a hung server by itself, so a
 * low weight would only keep the server idle after it has recovered.
 */
const minFallIfCounted = 0.93;
/** Without a floor, a server that was slow for an hour would need hours to recover. */
const minConfirmed = 0.1;
/** `normalize` gives the full share to the servers from this quantile of `confirmedFraction` upwards. */
const referenceQuantile = 0.6;
/**
 * The highest `confirmedFraction` of a server that responds so fast that it is probably failing. Its weight must stay
 * below the others', because the scheduler `sed` sends nearly everything to an idle server with the highest weight.
 */
const failFastCap = 0.8;
/** Differences below this are network noise. */
const networkMs = 1;
/** A connection takes several round trips, so one to another zone takes a few milliseconds more at any load. */
export const crossZoneDelayMs = 5;
