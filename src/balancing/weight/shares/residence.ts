import { usualDistanceMs, type PoolResponseTimes, type ResponseTime } from './confirm-shares.ts';
import type { Member } from '../member/member.ts';
import { quantile } from '../member/statistics.ts';

/** What the connection counts of the last seconds say about a server. */
export interface Residence {
  /** Mean time that a connection is open, by Little's law; undefined if there are too few connections. */
  readonly residenceMs: number | undefined;
  readonly completionsPerSecond: number;
  readonly arrivalsPerSecond: number;
  /** Connections that are active now. */
  readonly active: number;
}

/** Collects the response times of each server, from connections and from health checks. */
export function collectResponseTimes(
  members: readonly Member[],
  residences: readonly Residence[],
  { nowMs, areKeptOpen }: { readonly nowMs: number; readonly areKeptOpen: boolean },
): PoolResponseTimes {
  const pool = comparePool(residences);
  return {
    connections: areKeptOpen || pool === undefined ? undefined : toResponseTimes(residences),
    probes: members.map(({ responses }) => ({ ms: responses.meanMs(nowMs), seen: Infinity })),
    areLong: areKeptOpen || (pool?.shortMs ?? 0) > longMs,
  };
}

/** Derives the response time of each server from its connections. */
export function toResponseTimes(residences: readonly Residence[]): readonly ResponseTime[] {
  return residences.map(({ residenceMs, completionsPerSecond }) => {
    const completions = completionsPerSecond * (usualSpanMs / 1000);
    // Directors sample once a second, and see only the connections that are open at that moment.
    const seconds = (residenceMs ?? 0) / 1000;
    const seen = completions * Math.min(1, seconds);
    return { ms: residenceMs, seen, completions, active: completionsPerSecond * seconds };
  });
}

/** The confidence in a server's residence time, 0..1. */
export function certaintyOf({ completionsPerSecond }: Residence): number {
  const completions = completionsPerSecond * (usualSpanMs / 1000);
  return completions / (completions + completionsForHalfCertainty);
}

export function measureResidence({ connections }: Member, nowMs: number): Residence {
  const { sinceMs, untilMs } = connections.knownSpan(nowMs, 'VirtualService');
  const active = connections.activeNow(nowMs);
  let found: Residence | undefined;
  for (const spanMs of spansMs) {
    const fromMs = Math.max(sinceMs, untilMs - spanMs);
    if (untilMs - fromMs < shortestSpanMs) break;
    const flow = connections.flowBetween(fromMs, untilMs, 'VirtualService');
    if (flow === undefined) break;
    const isEnough = flow.completions >= enoughCompletions;
    found = {
      residenceMs: isEnough ? (flow.meanActive * flow.spanMs) / flow.completions : undefined,
      completionsPerSecond: (flow.completions * 1000) / flow.spanMs,
      arrivalsPerSecond: (flow.arrivals * 1000) / flow.spanMs,
      active,
    };
    if (isEnough || fromMs === sinceMs) break;
  }
  return found ?? { residenceMs: undefined, completionsPerSecond: 0, arrivalsPerSecond: 0, active };
}

export interface PoolResidence {
  /** The lower median: of two servers, the faster one. */
  readonly typicalMs: number;
  /** The lower quartile: servers with spare capacity. */
  readonly shortMs: number;
}

/** How long connections stay in this pool. */
export function comparePool(residences: readonly Residence[]): PoolResidence | undefined {
  const times = residences.flatMap(({ residenceMs }) => residenceMs ?? []);
  return times.length === 0 ? undefined : { typicalMs: quantile(times, 0.5), shortMs: quantile(times, 0.25) };
}

/** How long a connection takes without a backlog. The median is misleading if half of the servers have one. */
export function timeWithoutBacklog({ typicalMs, shortMs }: PoolResidence): number {
  return Math.min(typicalMs, 1.5 * (shortMs + samplingMs));
}

/** Whether a server responds nearly as fast as the fastest quarter of the pool. */
export function hasSpareCapacity(residenceMs: number | undefined, { shortMs }: PoolResidence): boolean {
  // If the once-a-second samples saw no open connection, they prove nothing.
  if (residenceMs === undefined || shortMs === 0) return false;
  return residenceMs < Math.max(1.3 * shortMs, shortMs + usualDistanceMs);
}

/** Whether a new server keeps up with the others, with enough confidence. */
export function isAsFastAsOthers(residence: Residence, pool: PoolResidence | undefined): boolean {
  const { residenceMs = Infinity } = residence;
  return pool !== undefined && certaintyOf(residence) > minCertainty && residenceMs < 1.3 * pool.typicalMs;
}

/** Whether connections stay open much longer on one server than on the others, with enough confidence. */
export function hasSlowServer(residences: readonly Residence[]): boolean {
  const typicalMs = comparePool(residences)?.typicalMs ?? Infinity;
  return residences.some(
    (one) =>
      certaintyOf(one) > minCertainty && (one.residenceMs ?? 0) > slowServerRatio * (typicalMs + samplingMs),
  );
}

/** The first of the spans that are tried. The shortest one with enough connections is used. */
const usualSpanMs = 15_000;
const spansMs = [usualSpanMs, 30_000, 60_000];
const shortestSpanMs = 4000;
/** Few requests take so long, and web servers keep a connection open for some seconds. */
const longMs = 1500;
const completionsForHalfCertainty = 20;
const minCertainty = 0.7;
const slowServerRatio = 5;
/** Sampling once a second cannot resolve shorter times. */
const samplingMs = 10;
const enoughCompletions = 10;
