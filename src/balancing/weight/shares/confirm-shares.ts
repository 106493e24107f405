import type { Member } from '../member/member.ts';
import { clamp, quantile, sum } from '../member/statistics.ts';

/** The response time of a server. */
export interface ResponseTime {
  /** Undefined if unknown. */
  readonly ms: number | undefined;
  /** The number of observations behind `ms`; Infinity for a direct measurement. */
  readonly seen: number;
  /** Connections that completed in the same span. */
  readonly completions?: number;
  /** Mean of the connections that were open. */
  readonly active?: number;
}

export interface PoolResponseTimes {
  /** Undefined if clients keep idle connections open, so that only health checks show response times. */
  readonly connections: readonly ResponseTime[] | undefined;
  readonly probes: readonly ResponseTime[];
  /** Whether connections stay open for seconds. They may be mostly idle, and then hide slow responses. */
  readonly areLong: boolean;
}

/**
 * Lowers the shares that response times do not confirm.
 *
 * A metric or a CPU limit only claims that a server has capacity: the metric may miss half of the work, and the node
 * may have no room. The response time that clients see is the test. A server with the mean share or more may take the
 * typical time; one with half of the mean share may take twice as long. So no server queues more requests than usual,
 * unless it has more cores. A slower server loses share until this holds again.
 *
 * Conversely, a metric may understate a server's capacity because a backup uses its CPU. If the server responds faster
 * than such a server could, the metric is doubted, and its share returns to the start share.
 */
export function confirmShares(
  members: readonly Member[],
  { connections, probes, areLong }: PoolResponseTimes,
  { steps, ageMs, countsConnections, hasIdle }: Pace,
): void {
  const times = connections ?? [];
  const typicalMs = quantile(times.map(msOf), median);
  const shortMs = countsConnections ? quantile(times.map(msOf), lowerQuartile) : typicalMs;
  const typicalProbeMs = quantile(probes.map(msOf), median);
  const startupGain = countsConnections ? 1 + initialStartupGain * Math.exp(-ageMs / startupMs) : 1;
  const pace = steps * (countsConnections || areLong ? startupGain : wrrDamping(times));
  const minFactor = countsConnections ? maxFallIfCounted ** startupGain : maxFall;
  const meanArrivals = sum(members.map(({ trace }) => trace.arrivalsPerSecond)) / members.length;
  for (const [index, member] of members.entries()) {
    const { level = 1 } = member;
    const allowed = Math.log(tolerance * Math.max(1, 1 / level));
    const byProbes = compare(probes[index]?.ms, typicalProbeMs);
    const probe = byProbes - allowed;
    const { ms, seen = 0 } = times[index] ?? {};
    // A single health check is noisy, so connections count more if there are enough of them.
    const trust = seen / (seen + samplesForHalfTrust);
    // On a slow CPU each request takes longer, which the estimate already reflects.
    const known = Math.min(0, Math.log(member.trace.speed));
    const referenceMs = Math.max(level > largeShare ? shortMs : typicalMs, timeByChance(times[index]));
    const waiting = compare(ms, referenceMs, usualDistanceMs) + known;
    const excess =
      connections === undefined
        ? keptOpenGain * probe
        : Math.max(
            // If few connections were seen, fast health checks are enough for a share to recover.
            trust * (waiting - allowed) + (1 - trust) * Math.min(0, probe),
            Math.min(probe - probeMargin, slowestPossible(times[index], typicalMs) - allowed),
            areLong && probe > 0 ? longLivedGain * probe : -Infinity,
          );
    // Without fresh metrics, weights stop rising.
    const hasStaleMetrics = member.lastSample !== undefined && !member.trace.isFresh;
    // Where idle connections are uneven, the scheduler itself overloads a server, which says nothing of its capacity.
    const isOverfed = hasIdle && member.trace.arrivalsPerSecond > Math.max(1, level) * meanArrivals;
    const maxFactor = hasStaleMetrics ? 1 : maxRise;
    member.confirmed *= clamp(Math.exp(-gain * pace * excess), isOverfed ? 1 : minFactor, maxFactor);
    const { start, relative } = member.trace;
    member.confirmed = Math.max(member.confirmed, minConfirmed * Math.min(1, start / relative));
    if (connections !== undefined) weighDoubt(member, compare(ms, typicalMs), trust * steps);
    else if (probes[index]?.ms !== undefined) weighDoubt(member, byProbes, steps);
  }
  normalize(members);
}

/**
 * Updates the doubt in a server's metric. A slow CPU shows at least partly in response times, so the slower a metric
 * claims it to be, the sooner typical response times refute the claim.
 *
 * @param logSlowness the logarithm of its response time relative to the typical one
 */
function weighDoubt(member: Member, logSlowness: number, steps: number): void {
  const cost = Math.log(member.trace.cost);
  const missing = minVisibleCost * cost - logSlowness;
  member.doubt = Math.min(1, Math.max(0, member.doubt + doubtGain * steps * missing));
}

/** The factor that applies. Among equal servers, chance lowers `confirmed` a little, which must not move weights. */
export function confirmedWithoutNoise({ confirmed, trace }: Member): number {
  const isTypical = Math.abs(trace.relative / trace.start - 1) < noiseBand;
  return isTypical ? Math.min(1, confirmed + Math.max(0, confirmed - (1 - 2 * noiseBand))) : confirmed;
}

export interface Pace {
  /** The time since the last call, in units of the usual period. */
  readonly steps: number;
  /** How long the pool has been known. In its first minute nothing is confirmed, so shares adapt faster. */
  readonly ageMs: number;
  /**
   * Whether the scheduler counts connections. It then diverts connections before a server gets slow, so a larger server
   * has to respond like the faster ones.
   */
  readonly countsConnections: boolean;
  /** Whether the scheduler is like wlc, and counts many idle connections. */
  readonly hasIdle: boolean;
}

/** Treats capacity claimed beyond the start share as unconfirmed, so that it takes effect over minutes. */
export function noteClaims(members: readonly Member[]): void {
  for (const member of members) {
    const { relative, start } = member.trace;
    const claimed = Math.max(relative, start);
    // The first claim is the weight in the kernels, or the start share.
    member.confirmed = Math.min(1, (member.confirmed * (member.claimed ?? claimed)) / claimed);
    member.claimed = claimed;
  }
}

/**
 * Returns a damping factor for wrr. The fuller a pool is, the more its response times vary, both with weights and by
 * chance. Shares therefore adapt more slowly if even the faster servers have many requests in flight.
 */
function wrrDamping(times: readonly ResponseTime[]): number {
  const counts = times.map(({ active }) => active);
  return Math.min(1, fewActive / quantile(counts, lowerQuartile));
}

/** The log ratio of two times; 0 if `ms` is unknown or network distance explains the difference. */
function compare(ms: number | undefined, otherMs: number, distanceMs = 0): number {
  if (ms === undefined) return 0;
  const beyondMs = Math.max(0, Math.abs(ms - otherMs) - distanceMs) * Math.sign(ms - otherMs);
  return Math.log((otherMs + beyondMs + networkMs) / (otherMs + networkMs));
}

/** The part of a server's time that a few sampled connections explain. Its equals may have had none sampled. */
function timeByChance(time: ResponseTime | undefined): number {
  const { ms = 0, completions = 0 } = time ?? {};
  return Math.min(ms, (1000 * seenByChance) / completions);
}

/**
 * An upper bound on a server's slowness, as a log ratio, given how few of its connections were seen open. It is needed
 * because a health check can be slow for reasons of its own.
 */
function slowestPossible(time: ResponseTime | undefined, typicalMs: number): number {
  const { seen = 0, completions = 0 } = time ?? {};
  return Math.log((seen + 2 * Math.sqrt(seen) + 2) / ((completions * typicalMs) / 1000));
}

/** Normalizes the factors, since only ratios count. The faster half gets 1, so that chance alone lowers no share. */
function normalize(members: readonly Member[]): void {
  const sorted = members.map(({ confirmed }) => Math.min(1, confirmed)).toSorted((a, b) => a - b);
  const usual = sorted[Math.ceil((sorted.length - 1) * referenceQuantile)] ?? 1;
  for (const member of members)
    member.confirmed = Math.min(member.isFailingFast ? failFastCap : 1, member.confirmed / usual);
}

const msOf = ({ ms }: ResponseTime): number | undefined => ms;
/** With this tolerance, a claim is confirmed if all servers respond alike, as when network latency dominates. */
const tolerance = 1.15;
const noiseBand = 0.2;
const median = 0.5;
const lowerQuartile = 0.25;
const fewActive = 2;
const largeShare = 1.1;
const initialStartupGain = 3;
const startupMs = 40_000;
const doubtGain = 0.2;
const minVisibleCost = 0.25;
const probeMargin = Math.log(2);
/** At twice the allowed time, a share falls by a third in half a minute. With more gain, weights would follow noise. */
const gain = 0.1;
/** Long-lived connections follow a weight late, so the full gain would overshoot. */
const keptOpenGain = 0.3;
/** Connections that stay open for only seconds follow a weight sooner. */
const longLivedGain = 0.5;
const samplesForHalfTrust = 10;
const seenByChance = 3;
const maxRise = 1.05;
const maxFall = 0.8;
/** A scheduler that counts connections avoids a hung server by itself. A low weight would only keep it idle later. */
const maxFallIfCounted = 0.93;
/** Without a floor, a server that was slow for an hour would need hours to recover. */
const minConfirmed = 0.1;
const referenceQuantile = 0.6;
/** The cap for a server that fails fast. `sed` sends nearly everything to an idle server with the highest weight. */
const failFastCap = 0.8;
/** Differences below this are network noise. */
const networkMs = 1;
/** A connection takes several round trips, so one to another zone takes a few milliseconds more at any load. */
export const usualDistanceMs = 5;
