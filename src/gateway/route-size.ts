import { compilePattern, type HttpRouteMatch } from '../api/index.ts';
import type { GatewayListener, HttpRoute, TlsRoute } from '../cluster/index.ts';
import type { ServedRoute } from './attachment.ts';
import { commonHostnames, hostsAbove } from './hostnames.ts';
import { normalizePath, prefixOf, prefixesOf } from './paths.ts';

/** The resources that routes use in an L7 switch. */
export interface RouteSize {
  /** One for each hostname and path pair. A hostname inherits the paths of wildcards that match it. */
  readonly entries: number;
  /** The total over all distinct condition lists. A path's list includes those of shorter paths and of wildcards. */
  readonly conditions: number;
  /** The size of the condition lists and filters. A rule's filters count once for each of its backends. */
  readonly bytes: number;
  /** The most steps that the regular expressions of one condition list take for each byte of a request. */
  readonly steps: number;
}

interface MeasuredCondition {
  /** Equal conditions have equal texts. */
  readonly text: string;
  readonly steps: number;
}

interface Level {
  readonly conditions: MeasuredCondition[];
  /** The conditions with a regular expression for the path. They outrank all prefixes, also longer ones. */
  readonly patterns: MeasuredCondition[];
  /** A match without conditions ends the list. */
  isFinal: boolean;
}

/** The levels of one host, by path. An exact path is prefixed with `=`. */
type Levels = Map<string, Level>;

/** @param most the limit; counting may stop early once it is exceeded */
export function measureRoutes(
  listeners: readonly {
    readonly listener: Pick<GatewayListener, 'hostname'>;
    readonly routes: readonly ServedRoute[];
    /** Whether the listener has an HTTPRoute, if these are not all of its routes. */
    readonly hasHttp?: boolean;
  }[],
  most: RouteSize,
): RouteSize {
  let entries = 0;
  let conditions = 0;
  let bytes = 0;
  let steps = 0;
  const lists = new Set<string>();
  for (const { listener, routes, hasHttp } of listeners) {
    for (const route of routes) bytes += measureFilters(route);
    const hosts = levelsOf(listener, routes, hasHttp);
    for (const host of hosts.keys()) {
      const above = hostsAbove(host).flatMap((name) => hosts.get(name) ?? []);
      for (const path of new Set(above.flatMap((levels) => [...levels.keys()]))) {
        entries++;
        const list = listOf(path, above);
        const text = list.map((condition) => condition.text).join('\n');
        if (list.length > 0 && !lists.has(text)) {
          conditions += list.length;
          bytes += Buffer.byteLength(text);
          steps = Math.max(
            steps,
            list.reduce((sum, condition) => sum + condition.steps, 0),
          );
        }
        lists.add(text);
        if (entries > most.entries || conditions > most.conditions)
          return { entries, conditions, bytes, steps };
      }
    }
  }
  return { entries, conditions, bytes, steps };
}

function measureFilters(route: ServedRoute): number {
  if (!('hostnames' in route) || route.kind === 'TLSRoute') return 0;
  const sizeOf = (filters: readonly unknown[]) =>
    filters.length === 0 ? 0 : Buffer.byteLength(JSON.stringify(filters));
  let bytes = 0;
  for (const record of route.rules) {
    if (record.kind !== 'supported') continue;
    const { filters, backendRefs } = record.rule;
    bytes += sizeOf(filters) * Math.max(1, backendRefs.length);
    for (const backend of backendRefs) bytes += sizeOf(backend.filters);
  }
  return bytes;
}

function levelsOf(
  { hostname }: Pick<GatewayListener, 'hostname'>,
  routes: readonly ServedRoute[],
  hasHttp = routes.some(({ kind }) => kind === 'HTTPRoute'),
): ReadonlyMap<string, Levels> {
  const hosts = new Map<string, Levels>();
  for (const route of routes) {
    if (!('hostnames' in route)) continue;
    const matches = matchesOf(route);
    // Beside an HTTPRoute, a GRPCRoute also tests the content type.
    const isGrpc = hasHttp && route.kind === 'GRPCRoute';
    for (const host of commonHostnames(hostname, route.hostnames)) {
      const levels: Levels = hosts.get(host) ?? new Map<string, Level>();
      hosts.set(host, levels);
      for (const match of matches) {
        const path = keyOf(match);
        const level = levels.get(path) ?? { conditions: [], patterns: [], isFinal: false };
        levels.set(path, level);
        const condition = measureCondition(match, isGrpc);
        if (condition === undefined) level.isFinal = true;
        else (match.path.type === 'RegularExpression' ? level.patterns : level.conditions).push(condition);
      }
    }
  }
  return hosts;
}

/** Returns undefined for a match that a lookup of host and path decides. */
function measureCondition(
  { path, call, method, headers, queryParams }: HttpRouteMatch,
  isGrpc: boolean,
): MeasuredCondition | undefined {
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
  return route.rules.flatMap((rule) => (rule.kind === 'supported' ? rule.rule : rule.closed)?.matches ?? []);
}

function keyOf(match: HttpRouteMatch): string {
  return match.path.type === 'Exact' ? `=${normalizePath(match.path.value)}` : prefixOf(match);
}

/** Returns the conditions that a request for this path is tested against, up to the first unconditional match. */
function listOf(path: string, above: readonly Levels[]): readonly MeasuredCondition[] {
  const found: MeasuredCondition[] = [];
  const paths = path.startsWith('=') ? [path, ...prefixesOf(path.slice(1))] : prefixesOf(path);
  for (const levels of above) {
    const own = paths.flatMap((each) => levels.get(each) ?? []);
    const isDecided = path.startsWith('=') && levels.get(path)?.isFinal === true;
    if (!isDecided) found.push(...own.flatMap(({ patterns }) => patterns));
    for (const level of own) {
      found.push(...level.conditions);
      if (level.isFinal) return found;
    }
  }
  return found;
}
