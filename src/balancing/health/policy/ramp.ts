/**
 * The default ramp of new and recovered servers.
 *
 * `wlc` and `twos` count a closed connection for two minutes, as 1/256 of an open one. A server that was absent lacks
 * them, and would get every new connection until it has caught up. Its weight is therefore lowered by the part of the
 * count that it lacks, and rises as those connections expire at the other servers. It then gets its share from the
 * start. Of the open connections it may take two fifths of its share at once, so that it relieves an overload.
 */

/** The closed connections that a server lacks because of one absence. */
export interface Deficit {
  readonly server: string;
  readonly connections: number;
  /** The closed connections of all servers when it was measured. */
  readonly closedThen: number;
  /** At the other servers, they expire evenly within `spanMs` before `endMs`. */
  readonly endMs: number;
  readonly spanMs: number;
  /** When the server was added or has recovered; -Infinity if it has served before. */
  readonly joinedMs: number;
}

/** The servers that get new connections, with their full weights. */
export type Weights = ReadonlyMap<string, number>;

export interface RampInput {
  readonly weights: Weights;
  /** The kernel's entries, also of draining servers. */
  readonly observed: ReadonlyMap<
    string,
    { readonly connections: Readonly<Record<'active' | 'inactive', number>> }
  >;
  readonly deficits: readonly Deficit[];
  readonly nowMs: number;
}

export interface Rise {
  readonly servers: ReadonlySet<string>;
  readonly before: Weights;
  /** How long the kernel counts a closed connection. */
  readonly countedMs: number;
  /** Whether an earlier process began the ramp. */
  readonly isResumed: boolean;
}

/** ip_vs_dest_conn_overhead */
const closedPerOpen = 256;
/** So many connections in a row harm no server, so a quiet service needs no ramp. */
const harmless = 4;
/** A server may hold this part of its share of open connections at first, and all of it after `warmUpMs`. */
const firstOpen = 0.4;
export const warmUpMs = 60_000;

/** Returns the servers whose weight has risen by more than a tenth, relative to that of another. */
export function findRisen(before: Weights, weights: Weights): ReadonlySet<string> {
  const ratios = [...weights].map(
    ([server, weight]) => [server, (before.get(server) ?? 0) / weight] as const,
  );
  const largest = Math.max(...ratios.map(([, ratio]) => ratio));
  return new Set(ratios.flatMap(([server, ratio]) => (ratio < 0.9 * largest ? server : [])));
}

/** Compares the servers that have risen with the others. @returns the new deficits */
export function measureDeficits(
  input: RampInput,
  { servers, before, countedMs, isResumed }: Rise,
): readonly Deficit[] {
  const all = listServers(input);
  if (servers.size === all.length) return [];
  const others = all.filter(({ server }) => !servers.has(server));
  const level = levelOf(others);
  const total = Math.max(1, levelOf(all) * sumWeights(all));
  const closedThen = countClosed(input);
  return all.flatMap(({ server, weight, closed, lacking }) => {
    if (!servers.has(server)) return [];
    const connections = Math.max(0, level * weight - closed - lacking);
    const missed = (connections / weight) * sumWeights(others);
    const absentMs = Math.max(1, (countedMs * missed) / total);
    const spanMs = before.has(server) && !isResumed ? countedMs : absentMs;
    const endMs = input.nowMs + (before.has(server) ? spanMs : countedMs);
    return {
      server,
      connections,
      closedThen,
      endMs,
      spanMs,
      joinedMs: before.has(server) ? -Infinity : input.nowMs,
    };
  });
}

/** Returns the deficits that still count. */
export function keepDeficits(input: RampInput): readonly Deficit[] {
  const isQuiet = listServers(input).every(({ active, closed }) => active + closed <= harmless);
  return isQuiet ? [] : input.deficits.filter(({ endMs }) => endMs > input.nowMs);
}

/**
 * Returns the factor for the weight of each server. The largest is 1.
 * @param coldSinceMs when all servers were last new at once
 */
export function computeRampFactors(input: RampInput, coldSinceMs = -Infinity): ReadonlyMap<string, number> {
  const all = listServers(input);
  const firstMs = Math.min(...all.map(({ joinedMs }) => joinedMs));
  const oldest = all.filter(({ joinedMs }) => joinedMs === firstMs);
  // A new server competes with the least busy one. A single open connection may be chance.
  const open =
    closedPerOpen * Math.min(...oldest.map(({ active, weight }) => Math.max(0, active - 1) / weight));
  const closed = levelOf(all);
  const factors = all.map(({ server, weight, lacking, joinedMs }) => {
    const ageMs = input.nowMs - Math.max(joinedMs, coldSinceMs);
    const warmth = Math.min(1, Math.max(firstOpen, ageMs / warmUpMs));
    const allowed = Math.max(0, closed * weight - lacking) + warmth * open * weight;
    return [server, (allowed + harmless) / ((closed + open) * weight + harmless)] as const;
  });
  const largest = Math.max(...factors.map(([, factor]) => factor));
  return new Map(factors.map(([server, factor]) => [server, factor / largest]));
}

interface Server {
  readonly server: string;
  readonly weight: number;
  readonly active: number;
  readonly closed: number;
  readonly lacking: number;
  readonly joinedMs: number;
}

function listServers(input: RampInput): readonly Server[] {
  const closedNow = countClosed(input);
  const joined = new Map<string, number>();
  const lacking = new Map<string, number>();
  for (const { server, connections, closedThen, endMs, spanMs, joinedMs } of input.deficits) {
    joined.set(server, Math.max(joinedMs, joined.get(server) ?? -Infinity));
    // If the count grows, the traffic is recent, and its connections expire later.
    const left =
      (Math.max(0, endMs - input.nowMs) / spanMs) * Math.max(1, closedNow / Math.max(1, closedThen));
    lacking.set(server, (lacking.get(server) ?? 0) + connections * Math.min(1, left));
  }
  return [...input.weights].map(([server, weight]) => {
    const { active = 0, inactive = 0 } = input.observed.get(server)?.connections ?? {};
    return {
      server,
      weight,
      active,
      closed: inactive,
      lacking: lacking.get(server) ?? 0,
      joinedMs: joined.get(server) ?? -Infinity,
    };
  });
}

/** The closed connections for each unit of weight, if no server had been absent. */
function levelOf(servers: readonly Server[]): number {
  const closed = servers.reduce((sum, one) => sum + one.closed + one.lacking, 0);
  return closed / sumWeights(servers);
}

function sumWeights(servers: readonly Server[]): number {
  return servers.reduce((sum, { weight }) => sum + weight, 0);
}

function countClosed({ observed }: RampInput): number {
  return [...observed.values()].reduce((sum, { connections }) => sum + connections.inactive, 0);
}
