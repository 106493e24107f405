import type { Member } from '../member/member.ts';

/** How long a server takes to answer. */
export interface AnswerTime {
  /** Undefined: not known. */
  readonly ms: number | undefined;
  /** From how many observations; Infinity for a measurement. */
  readonly seen: number;
  /** Connections that ended in the same time. */
  readonly completions?: number;
  /** Mean of the connections that were open. */
  readonly active?: number;
}

export interface Answers {
  /** Undefined: clients keep connections open without work, so only health checks tell. */
  readonly connections: readonly AnswerTime[] | undefined;
  readonly probes: readonly AnswerTime[];
  /** Whether connections stay for seconds. They may be idle for most of that time, and then hide slow answers. */
  readonly areLong: boolean;
}

/**
 * Lowers the shares that answers do not confirm.
 *
 * A metric and a CPU limit only claim that a server can do much: the metric may miss half of the work, and the node may have
 * no room. What clients get is the test. A server that gets the mean share or more may answer as slowly as is typical; one
 * with half of the mean share may take twice as long. So no server collects more requests than usual, unless it has more
 * cores. A server that answers more slowly loses share until that is true again.
 *
 * The other way round, a metric may claim that a server can do little, because a backup uses its CPU. If it answers faster
 * than such a server could, that is in doubt, and its share returns to the start share.
 */
export function confirmShares(
  members: readonly Member[],
  { connections, probes, areLong }: Answers,
  { steps, ageMs, isStrict }: Pace,
): void {
  const times = connections ?? [];
  const typicalMs = quantile(times, middle);
  const fastMs = quantile(times, fastQuarter);
  const shortMs = isStrict ? fastMs : typicalMs;
  const typicalProbeMs = quantile(probes, middle);
  const haste = isStrict ? 1 + firstHaste * Math.exp(-ageMs / hasteMs) : 1;
  const pace = steps * (isStrict || areLong ? haste : calmOf(times));
  const least = isStrict ? mostStrictFall ** haste : mostFall;
  for (const [index, member] of members.entries()) {
    const { level = 1 } = member;
    const allowed = Math.log(tolerance * Math.max(1, 1 / level));
    const byProbes = compare(probes[index]?.ms, typicalProbeMs);
    const probe = byProbes - allowed;
    const { ms, seen = 0 } = times[index] ?? {};
    // A single health check meets more or less work by chance, so connections count more, if there are enough.
    const trust = seen / (seen + halfTrusted);
    // On a slow CPU each request takes longer, which the estimate knows already.
    const known = Math.min(0, Math.log(member.trace.speed));
    const measureMs = level > clearlyLarge ? shortMs : typicalMs;
    const waiting = compare(ms, measureMs, usualDistanceMs) + known;
    const excess =
      connections === undefined
        ? keptOpenPart * probe
        : Math.max(
            // If few connections were seen, fast health checks are enough for a share to return.
            trust * (waiting - allowed) + (1 - trust) * Math.min(0, probe),
            Math.min(probe - probeReserve, slowestPossible(times[index], typicalMs) - allowed),
            areLong && probe > 0 ? longPart * probe : -Infinity,
          );
    // Without new metrics, weights do not rise any more.
    const isHeld = member.lastSample !== undefined && !member.trace.isFresh;
    const most = isHeld ? 1 : mostRise;
    member.confirmed *= Math.min(most, Math.max(least, Math.exp(-gain * pace * excess)));
    const { start, relative } = member.trace;
    member.confirmed = Math.max(member.confirmed, leastConfirmed * Math.min(1, start / relative));
    if (connections !== undefined) weighDoubt(member, compare(ms, typicalMs), trust * steps);
    else if (probes[index]?.ms !== undefined) weighDoubt(member, byProbes, steps);
  }
  settle(members);
}

/**
 * Answers of a slow CPU are slower at least in part. So the slower a metric calls it, the sooner usual answers refute that.
 *
 * @param shown the logarithm of the time of its answers, in multiples of the typical
 */
function weighDoubt(member: Member, shown: number, steps: number): void {
  const cost = Math.log(member.trace.cost);
  const missing = leastShown * cost + moreShown * Math.max(0, cost - usualCost) - shown;
  member.doubt = Math.min(1, Math.max(0, member.doubt + doubtGain * steps * missing));
}

export interface Pace {
  /** The time since the last call, in usual steps. */
  readonly steps: number;
  /** For how long the pool is known. In its first minute nothing is confirmed, so shares follow the answers faster. */
  readonly ageMs: number;
  /**
   * Whether the scheduler counts connections. It sends the next one elsewhere before a server gets slow, so a larger server
   * has to answer like the faster ones.
   */
  readonly isStrict: boolean;
}

/** What a server claims in addition to its start share is not confirmed yet, so it takes effect over minutes. */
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
 * Under wrr, the fuller a pool is, the more its answers change with a weight, and by chance. So shares follow them more slowly
 * if even the faster servers have many requests in work.
 */
function calmOf(times: readonly AnswerTime[]): number {
  const active = times.flatMap(({ active }) => active ?? []).toSorted((a, b) => a - b);
  return Math.min(1, fewActive / (active[Math.floor((active.length - 1) * fastQuarter)] ?? 0));
}

/** The logarithm of a time in multiples of another one; 0 if it is not known, or if the way explains the difference. */
function compare(ms: number | undefined, otherMs: number, distanceMs = 0): number {
  if (ms === undefined) return 0;
  const beyondMs = Math.max(0, Math.abs(ms - otherMs) - distanceMs) * Math.sign(ms - otherMs);
  return Math.log((otherMs + beyondMs + networkMs) / (otherMs + networkMs));
}

/**
 * How slow a server can be, as a logarithm, if no more of its connections were seen open. A health check can be slow for
 * reasons of its own.
 */
function slowestPossible(time: AnswerTime | undefined, typicalMs: number): number {
  const { seen = 0, completions = 0 } = time ?? {};
  return Math.log((seen + 2 * Math.sqrt(seen) + 2) / ((completions * typicalMs) / 1000));
}

function quantile(times: readonly AnswerTime[], part: number): number {
  const known = times.flatMap(({ ms }) => (ms === undefined ? [] : [ms])).toSorted((a, b) => a - b);
  return known[Math.floor((known.length - 1) * part)] ?? 0;
}

/** Only ratios count. Those of the faster half are 1, so that chance alone lowers no share. */
function settle(members: readonly Member[]): void {
  const sorted = members.map(({ confirmed }) => Math.min(1, confirmed)).toSorted((a, b) => a - b);
  const usual = sorted[Math.ceil((sorted.length - 1) * fasterHalf)] ?? 1;
  for (const member of members)
    member.confirmed = Math.min(member.isTooFast ? ofFailing : 1, member.confirmed / usual);
}

/** With it, a claim is confirmed if all servers answer alike, as if the way to the clients takes most of the time. */
const tolerance = 1.15;
const middle = 0.5;
const fastQuarter = 0.25;
const fewActive = 2;
const clearlyLarge = 1.1;
const firstHaste = 3;
const hasteMs = 40_000;
const doubtGain = 0.2;
const leastShown = 0.25;
/** CPUs seldom differ by more than twice. Of what a metric claims beyond that, answers must show more. */
const usualCost = Math.log(2);
const moreShown = 0.5;
const probeReserve = Math.log(2);
/** Twice as slow as allowed: a share falls by a third in half a minute. With more, weights would follow chance. */
const gain = 0.1;
/** Connections that clients keep open follow a weight late, so with the whole gain it would go too far. */
const keptOpenPart = 0.3;
/** Those that stay for seconds follow sooner. */
const longPart = 0.5;
const halfTrusted = 10;
const mostRise = 1.05;
const mostFall = 0.8;
/** A scheduler that counts connections avoids a server that hangs by itself. A low weight would only keep it idle afterwards. */
const mostStrictFall = 0.93;
/** Without an end, a server that was slow for an hour would need hours to return. */
const leastConfirmed = 0.1;
const fasterHalf = 0.6;
/** Less than the others, because `sed` sends nearly everything to an idle server with the highest weight. */
const ofFailing = 0.8;
/** Differences below this are those of the network. */
const networkMs = 1;
/** A connection needs some turns, so one to another zone takes a few milliseconds more, however busy the server is. */
export const usualDistanceMs = 5;
