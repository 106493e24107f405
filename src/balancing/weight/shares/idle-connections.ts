import type { Member } from '../member/member.ts';
import { quantile, sum } from '../member/statistics.ts';
import { comparePool, type Residence } from './residence.ts';

/**
 * Takes idle connections, such as WebSockets, out of the residence times, where they would look like slow responses.
 *
 * Requests come and go between two readings, so the variance of their count is about as large as its mean. Idle
 * connections add to the mean alone.
 */
export class IdleConnections {
  /** Moving averages for the whole pool, whose sum no scheduler evens out. */
  readonly #pool = { open: 0, running: 0, arrivals: 0 };
  #areLong = true;
  /** Whether far more connections are open than requests explain. */
  areMany = false;

  /** @param probes the response times of health checks that the application itself answers */
  subtract(
    members: readonly Member[],
    residences: readonly Residence[],
    probes: readonly (number | undefined)[],
    nowMs: number,
    countsConnections = false,
  ): readonly Residence[] {
    const counts = members.map(({ connections }) => connections.recentActive(nowMs));
    const slowness = compareProbes(probes, quantile(probes, 0.5));
    const pool = this.#pool;
    const open = sum(counts.map((own, index) => quantile(own, 0) / (slowness[index] ?? 1)));
    pool.open += gain * (open - pool.open);
    const arrivals = sum(residences.map((one) => one.arrivalsPerSecond));
    pool.running += gain * (Math.min(arrivals, varianceOf(addUp(counts))) - pool.running);
    pool.arrivals += gain * (arrivals - pool.arrivals);
    const isBrief = pool.open < shortSeconds * pool.arrivals;
    const mostLong = isBrief ? longFraction.ofBrief : longFraction[this.#areLong ? 'toLeave' : 'toEnter'];
    this.#areLong = pool.running >= mostLong * pool.arrivals || pool.open > longSeconds * pool.arrivals;
    this.areMany = pool.open > Math.max(0.5, (chance - 1) * pool.running);
    // Where most connections last for seconds, they are the load.
    if (this.#areLong)
      return isBrief && !(countsConnections && this.areMany)
        ? residences
        : limitByProbes(residences, slowness);
    // A scheduler that counts connections can hold one count so steady that its server would seem to fail fast.
    const fewest = countsConnections ? quantile(counts.map(countRunning), 0.5) / 2 : 0;
    const busy = residences.map((one, index) => withoutIdle(one, counts[index] ?? [], fewest));
    if (this.areMany) return restoreBacklogs(limitByProbes(busy, slowness), residences, slowness);
    const fastMs = quantile(
      residences.map(({ residenceMs }) => residenceMs),
      0.25,
    );
    // If most servers have a backlog, the typical health check is slow too.
    const toFastest = compareProbes(probes, quantile(probes, 0));
    return residences.map((one, index) =>
      hasIdle(counts[index] ?? [], toFastest[index])
        ? atMost(one, Math.max(fastMs, busy[index]?.residenceMs ?? 0))
        : one,
    );
  }
}

const gain = 0.2;
/** A variance of few readings may be off by this factor. */
const chance = 3;
/** From which fraction of connections that last over a second they count as long. A backlog raises it too. */
const longFraction = { toEnter: 0.25, toLeave: 0.15, ofBrief: 0.5 };
/** Limits for the mean duration of a connection. */
const [shortSeconds, longSeconds] = [5, 120];
const fewIdle = 3;
/** Above `chance`, because the scheduler also steadies the count of a single server. */
const steadyRatio = 5;
const networkMs = 1;
const clearlySlow = 2;

type Slowness = readonly (number | undefined)[];

function compareProbes(probes: readonly (number | undefined)[], referenceMs: number): Slowness {
  return probes.map((ms) => ms && Math.max(1, (ms + networkMs) / (referenceMs + networkMs)));
}

/** A server with idle connections has a steady count, or often rests at their number. */
function hasIdle(counts: readonly number[], slowness: number | undefined): boolean {
  // wlc holds the backlog of a small server steady too, so only its health checks show the difference.
  if ((slowness ?? 1) >= clearlySlow) return false;
  const hasFastChecks = (slowness ?? Infinity) < Math.sqrt(clearlySlow);
  // Unlike the lowest count, the median shows connections that have only just arrived.
  if (hasFastChecks && quantile(counts, 0.5) > steadyRatio * varianceOf(counts)) return true;
  const least = Math.min(...counts);
  const resting = counts.filter((count) => count === least).length / counts.length;
  return least >= 1 && least <= fewIdle && resting > (hasFastChecks ? 0.1 : 0.2);
}

function countRunning(counts: readonly number[]): number {
  return Math.min(sum(counts) / counts.length - Math.min(...counts), chance * varianceOf(counts)) || 0;
}

function withoutIdle(residence: Residence, counts: readonly number[], fewest: number): Residence {
  if (counts.length === 0) return residence;
  const ms = (1000 * Math.max(fewest, countRunning(counts))) / residence.completionsPerSecond;
  return atMost({ ...residence, active: residence.active - Math.min(...counts) }, ms);
}

/** Idle connections that arrive look like a backlog, but leave the health checks fast. */
function limitByProbes(residences: readonly Residence[], slowness: Slowness): readonly Residence[] {
  const typicalMs = comparePool(residences)?.typicalMs ?? 0;
  return residences.map((one, index) => {
    const factor = slowness[index];
    return factor === undefined ? one : atMost(one, factor * typicalMs);
  });
}

/** A steady backlog looks idle, but makes the health checks slow. */
function restoreBacklogs(
  busy: readonly Residence[],
  measured: readonly Residence[],
  slowness: Slowness,
): readonly Residence[] {
  const typicalMs = (comparePool(busy)?.typicalMs ?? 0) + networkMs;
  return busy.map((one, index) => {
    const [factor = 1, whole = one] = [slowness[index], measured[index]];
    return factor > clearlySlow ? atMost(whole, factor * typicalMs) : one;
  });
}

function atMost(residence: Residence, ms: number): Residence {
  const { residenceMs, active, completionsPerSecond } = residence;
  if (residenceMs === undefined) return residence;
  return {
    ...residence,
    residenceMs: Math.min(residenceMs, ms),
    active: Math.min(active, (ms * completionsPerSecond) / 1000),
  };
}

/** Sudden rises and the largest fall are left out, because many idle connections can come or go at once. */
function varianceOf(counts: readonly number[]): number {
  const changes = counts.slice(1).map((earlier, age) => (counts[age] ?? 0) - earlier);
  const falls = changes.map((change) => Math.min(0, change) ** 2).toSorted((a, b) => b - a);
  const outlier = Math.max(0, (falls[0] ?? 0) - 4 * (falls[1] ?? 0) - 1);
  return Math.max(
    (sum(falls) - outlier) / Math.max(1, falls.length),
    quantile(changes.map(Math.abs), 0.5) ** 2 / 2,
  );
}

function addUp(series: readonly (readonly number[])[]): readonly number[] {
  const sums: number[] = [];
  for (const counts of series)
    for (const [age, count] of counts.entries()) sums[age] = (sums[age] ?? 0) + count;
  return sums;
}
