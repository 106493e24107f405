import { compilePattern, type HttpRouteMatch } from '#api';
import { ruleOf, type GatewayListener, type HttpRoute, type TlsRoute } from '#cluster';
import type { ServedRoute } from './attachment.ts';
import { commonHostnames, matchingHostPatterns } from './hostnames.ts';
import { normalizePath, prefixOf, prefixesOf } from './paths.ts';
import { measureBackends, plainSectionCost } from './route-backends.ts';

/** The resources that routes use in an L7 switch. */
export interface RouteSize {
  /**
   * The entries of HAProxy's route map: one for each pair of hostname and path. A hostname inherits the paths of
   * wildcards; see `takesAllPaths`.
   */
  readonly entries: number;
  /**
   * A condition is a match that needs more than a lookup of host and path, such as a test of a header. This is the
   * total length of all distinct lists of conditions. A path's list includes those of shorter paths and of wildcard
   * hosts.
   */
  readonly conditions: number;
  /** The size of the condition lists and filters. A rule's filters count once for each of its backends. */
  readonly bytes: number;
  /**
   * The cost of the most expensive condition list: the steps that its regular expressions take for each byte of a
   * request.
   */
  readonly steps: number;
  /** HAProxy's backend sections: one for each combination of a Service port, filters and timeouts. */
  readonly backends: number;
}

const dimensions = ['entries', 'conditions', 'bytes', 'steps', 'backends'] as const;

/** Returns the first dimension in which a size is over a limit. */
export function findExceeded(
  size: Partial<RouteSize>,
  limit: Partial<RouteSize>,
): keyof RouteSize | undefined {
  return dimensions.find((dimension) => (size[dimension] ?? 0) > (limit[dimension] ?? Infinity));
}

export function isWithin(size: Partial<RouteSize>, limit: Partial<RouteSize>): boolean {
  return findExceeded(size, limit) === undefined;
}

export function addSizes(a: RouteSize, b: RouteSize): RouteSize {
  return {
    entries: a.entries + b.entries,
    conditions: a.conditions + b.conditions,
    bytes: a.bytes + b.bytes,
    steps: Math.max(a.steps, b.steps),
    backends: a.backends + b.backends,
  };
}

/**
 * Attributes the usage of the quotas to routes. Routes are admitted to a quota in a fixed order. An entry or a
 * condition list may exist only because of several routes together, and is then charged to the last of them in that
 * order.
 */
export interface UsageAccounting {
  /** The rank of a route: its position in the order of admission. */
  rankOf(route: ServedRoute): number;
  charge(rank: number, dimension: 'entries' | 'conditions', count: number): void;
}

interface MeasuredCondition {
  readonly rank: number;
  /** Equal conditions have equal texts. */
  readonly text: string;
  readonly steps: number;
}

/** The matches of all routes for one host and path. */
interface PathMatches {
  /** The rank of its first route. */
  rank: number;
  readonly conditions: MeasuredCondition[];
  /** The conditions with a regular expression for the path. They outrank all prefixes, also longer ones. */
  readonly patterns: MeasuredCondition[];
  /**
   * Whether one of the matches has no conditions. It takes all remaining requests, so the list of conditions ends here.
   */
  isFinal: boolean;
}

/** The matches of one host, by path. An exact path is prefixed with `=`. */
type MatchesByPath = Map<string, PathMatches>;

interface Host {
  readonly byPath: MatchesByPath;
  /**
   * The rank of the first route that makes the host inherit the paths of wildcard hosts, or Infinity if it inherits
   * none.
   */
  inheritanceRank: number;
}

/**
 * Measures the routes of some listeners, for the quotas.
 * @param limit counting may stop early once it is exceeded
 */
export function measureRoutes(
  listeners: readonly {
    readonly listener: Pick<GatewayListener, 'hostname'>;
    readonly routes: readonly ServedRoute[];
    /** Whether the listener has an HTTPRoute, if these are not all of its routes. */
    readonly hasHttp?: boolean;
  }[],
  limit: Pick<RouteSize, 'entries' | 'conditions'>,
  accounting?: UsageAccounting,
): RouteSize {
  const size = { entries: 0, conditions: 0, steps: 0, ...measureSections(listeners) };
  const lists = new Map<string, { readonly rank: number; readonly length: number }>();
  for (const { listener, routes, hasHttp } of listeners)
    for (const { rank, list } of listEntries(hostsOf(listener, routes, { hasHttp, accounting }))) {
      size.entries++;
      accounting?.charge(rank, 'entries', 1);
      if (list.length > 0) {
        const text = list.map((condition) => condition.text).join('\n');
        const sameList = lists.get(text);
        const lastRank = list.reduce((highest, condition) => Math.max(highest, condition.rank), rank);
        lists.set(text, { rank: Math.min(lastRank, sameList?.rank ?? lastRank), length: list.length });
        if (sameList === undefined) {
          const steps = list.reduce((sum, condition) => sum + condition.steps, 0);
          size.conditions += list.length;
          size.bytes += Buffer.byteLength(text);
          size.steps = Math.max(size.steps, steps);
        }
      }
      if (size.entries > limit.entries || size.conditions > limit.conditions) return size;
    }
  for (const { rank, length } of lists.values()) accounting?.charge(rank, 'conditions', length);
  return size;
}

/**
 * Measures the `backend` sections of HAProxy's configuration that the routes need. `backends` is their total cost,
 * where a section without filters counts as 1.
 */
function measureSections(listeners: readonly { readonly routes: readonly ServedRoute[] }[]): {
  bytes: number;
  backends: number;
} {
  let bytes = 0;
  let cost = 0;
  const keys = new Set<string>();
  for (const [index, { routes }] of listeners.entries())
    for (const route of routes) {
      if (!('hostnames' in route)) continue;
      const routeBackends = measureBackends(route);
      bytes += routeBackends.bytes;
      for (const section of routeBackends.sections) {
        const key = section.isPerListener ? `${index} ${section.key}` : section.key;
        if (!keys.has(key)) cost += section.cost;
        keys.add(key);
      }
    }
  return { bytes, backends: cost / plainSectionCost };
}

/** Yields each pair of hostname and path, with the rank of the route that brings it about. */
function* listEntries(
  hosts: ReadonlyMap<string, Host>,
): Generator<{ readonly rank: number; readonly list: readonly MeasuredCondition[] }> {
  for (const [name, { byPath: ownPaths, inheritanceRank }] of hosts) {
    const hostChain =
      inheritanceRank === Infinity
        ? [ownPaths]
        : matchingHostPatterns(name).flatMap((pattern) => hosts.get(pattern)?.byPath ?? []);
    const ranks = new Map<string, number>();
    for (const byPath of hostChain)
      for (const [path, pathMatches] of byPath) {
        const rank = byPath === ownPaths ? pathMatches.rank : Math.max(pathMatches.rank, inheritanceRank);
        ranks.set(path, Math.min(rank, ranks.get(path) ?? rank));
      }
    for (const [path, rank] of ranks) yield { rank, list: listConditions(path, hostChain) };
  }
}

/**
 * Whether a route has a match for every request to its hostnames. If all routes of a hostname do, it inherits no paths
 * from wildcard hostnames, because no request could reach them.
 * One such route would be enough for that. But deleting that route would then add entries to the route map, and a quota
 * cannot reject a deletion.
 */
export function takesAllPaths(route: ServedRoute): boolean {
  return (
    route.kind === 'HTTPRoute' &&
    matchesOf(route).some((match) => pathKeyOf(match) === '' && measureCondition(match, false) === undefined)
  );
}

function hostsOf(
  { hostname }: Pick<GatewayListener, 'hostname'>,
  routes: readonly ServedRoute[],
  options: { readonly hasHttp: boolean | undefined; readonly accounting: UsageAccounting | undefined },
): ReadonlyMap<string, Host> {
  const { hasHttp = routes.some(({ kind }) => kind === 'HTTPRoute'), accounting } = options;
  const hosts = new Map<string, Host>();
  for (const route of routes) {
    if (!('hostnames' in route)) continue;
    const matches = matchesOf(route);
    const rank = accounting?.rankOf(route) ?? 0;
    const inheritanceRank = matches.length === 0 || takesAllPaths(route) ? Infinity : rank;
    // Beside an HTTPRoute, a GRPCRoute also tests the content type.
    const isGrpc = hasHttp && route.kind === 'GRPCRoute';
    for (const name of commonHostnames(hostname, route.hostnames)) {
      const host = hosts.get(name) ?? { byPath: new Map<string, PathMatches>(), inheritanceRank };
      hosts.set(name, host);
      host.inheritanceRank = Math.min(host.inheritanceRank, inheritanceRank);
      for (const match of matches) {
        const path = pathKeyOf(match);
        const pathMatches = host.byPath.get(path) ?? { rank, conditions: [], patterns: [], isFinal: false };
        host.byPath.set(path, pathMatches);
        pathMatches.rank = Math.min(pathMatches.rank, rank);
        const condition = measureCondition(match, isGrpc);
        const list = match.path.type === 'RegularExpression' ? pathMatches.patterns : pathMatches.conditions;
        if (condition === undefined) pathMatches.isFinal = true;
        else list.push({ ...condition, rank });
      }
    }
  }
  return hosts;
}

/**
 * Returns undefined for a match that a lookup of host and path decides. `call` holds regular expressions for the
 * service and method of a gRPC call.
 */
function measureCondition(
  { path, call, method, headers, queryParams }: HttpRouteMatch,
  isGrpc: boolean,
): Omit<MeasuredCondition, 'rank'> | undefined {
  const patterns = [
    ...[path, ...headers, ...queryParams].flatMap(({ type, value }) =>
      type === 'RegularExpression' ? [value] : [],
    ),
    ...Object.values(call ?? {}).filter((pattern) => pattern !== undefined),
  ];
  if (!isGrpc && method === undefined && patterns.length + headers.length + queryParams.length === 0)
    return undefined;
  return {
    text: JSON.stringify([method, headers, queryParams, ...patterns, ...(isGrpc ? ['gRPC'] : [])]),
    steps: patterns.reduce((sum, pattern) => sum + compilePattern(pattern).cost, 0),
  };
}

/** A TLSRoute takes all connections of its host names. */
const anyConnection: HttpRouteMatch = {
  path: { type: 'PathPrefix', value: '/' },
  headers: [],
  queryParams: [],
};

function matchesOf(route: HttpRoute | TlsRoute): readonly HttpRouteMatch[] {
  if (route.kind === 'TLSRoute') return [anyConnection];
  return route.rules.flatMap((record) => {
    const matches = ruleOf(record)?.matches ?? [];
    const tests = (record.kind === 'supported' && record.canary?.tests) || [];
    // Each test of a canary is one more condition of the match.
    const canaryMatches = tests.flatMap(({ header }) =>
      matches.map((match) => ({ ...match, headers: [...match.headers, header] })),
    );
    return [...canaryMatches, ...matches];
  });
}

function pathKeyOf(match: HttpRouteMatch): string {
  return match.path.type === 'Exact' ? `=${normalizePath(match.path.value)}` : prefixOf(match);
}

/** Returns the conditions that a request for this path is tested against, up to the first unconditional match. */
function listConditions(path: string, hostChain: readonly MatchesByPath[]): readonly MeasuredCondition[] {
  const found: MeasuredCondition[] = [];
  const paths = path.startsWith('=') ? [path, ...prefixesOf(path.slice(1))] : prefixesOf(path);
  for (const byPath of hostChain) {
    const alongPath = paths.flatMap((prefix) => byPath.get(prefix) ?? []);
    const isDecided = path.startsWith('=') && byPath.get(path)?.isFinal === true;
    if (!isDecided) found.push(...alongPath.flatMap(({ patterns }) => patterns));
    for (const pathMatches of alongPath) {
      found.push(...pathMatches.conditions);
      if (pathMatches.isFinal) return found;
    }
  }
  return found;
}
