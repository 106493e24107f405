/**
 * Detects servers with a backlog from the connections that directors count.
 *
 * Under wrr nothing else notices one: a server that gets 5 % more than it can process never catches up. While it has a
 * backlog, it gets less than its share. It also works at full capacity then, so the rate at which it completes
 * connections is its capacity, whatever its CPU metric says.
 */
import type { Member } from '../member/member.ts';
import { sum } from '../member/statistics.ts';
import type { Residence } from './residence.ts';

/**
 * Returns the fraction of its share that a server with a backlog gets, so that the backlog clears within seconds.
 *
 * It is the smaller of two values. One comes from the time that the server needs to clear its backlog. The other comes
 * from how much longer than usual a connection stays open; it also detects the small backlog of short requests.
 *
 * @param typicalMs how long a connection takes on a server without a backlog; up to twice that is not a backlog
 */
export function drainFactor(residence: Residence, typicalMs: number): number {
  const { residenceMs, completionsPerSecond, active } = residence;
  // Requests that finish between two readings give no time to compare.
  if (residenceMs === undefined || residenceMs <= 0 || completionsPerSecond <= 0) return 1;
  // A few connections can overlap by chance.
  if (active <= fewConnections) return 1;
  const backlogSeconds = active / completionsPerSecond - (2 * typicalMs) / 1000;
  // If requests themselves take seconds, the limit is a number of requests and not a time.
  const withinSeconds = Math.max(shortestDrainSeconds, (5 * typicalMs) / 1000);
  const bySeconds = Math.max(minFactorBySeconds, 1 - backlogSeconds / withinSeconds);
  const byResidence = Math.max(minFactorByResidence, Math.sqrt((backlogRatio * typicalMs) / residenceMs));
  return Math.min(1, bySeconds, byResidence);
}

/** One step of the controller: a change of weights shows its effect in the next one. */
const shortestDrainSeconds = 5;
const minFactorBySeconds = 0.1;
const fewConnections = 4;
/** In a busy pool, connections stay twice as long at one server as at another by chance. */
const backlogRatio = 3;
const minFactorByResidence = 0.5;
/** Below this factor a server works at full capacity. */
export const saturatedBelow = 0.9;

/**
 * Lowers `backoff` of saturated members so that each gets no more than it completes. It sets a share of all arrivals
 * instead of stepping down, so using the same numbers twice does no harm.
 */
export function capAtCompletions(
  members: readonly Member[],
  residences: readonly Residence[],
  saturated: ReadonlySet<number>,
): void {
  const arrivals = sum(residences.map(({ arrivalsPerSecond }) => arrivalsPerSecond));
  if (saturated.size === 0 || arrivals <= 0) return;
  const share = (index: number): number => (residences[index]?.completionsPerSecond ?? 0) / arrivals;
  const saturatedShare = sum([...saturated].map(share));
  let others = 0;
  for (const [index, { trace, backoff }] of members.entries())
    if (!saturated.has(index)) others += trace.relative * backoff;
  // If nearly all servers have a backlog, moving load between them does not help.
  if (saturatedShare > maxSaturatedShare || others <= 0) return;
  for (const index of saturated) {
    const member = members[index];
    if (member === undefined) continue;
    const level = (share(index) / (1 - saturatedShare)) * others;
    const most = level / Math.max(1e-9, member.trace.relative);
    if (most < member.backoff) member.backoff = Math.max(most, member.backoff / 4);
  }
}

const maxSaturatedShare = 0.95;
