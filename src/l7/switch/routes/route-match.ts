import type { HeaderTest, HttpRouteMatch, HttpRouteResource } from '#api';
import { compareText } from '#base';
import type { ServedRoute } from '#gateway';
import { prefixOf } from '#gateway/pure';

/** One match of a rule on one hostname, with the outcome for its requests. */
export interface RouteMatch<Outcome> {
  /** `www.example.org`, `*.example.org`, or `*` for all. */
  readonly host: string;
  readonly match: HttpRouteMatch;
  readonly route: Pick<HttpRouteResource, 'metadata'>;
  /** The route from which the match comes. A match that hands connections over to another listener has none. */
  readonly source?: ServedRoute;
  /** Only requests with this cookie match. */
  readonly cookie?: string | undefined;
  /**
   * A further condition, for a canary Ingress: headers, or a random share of the requests (`isRandomShare`). Like the cookie,
   * it does not change the precedence of the match.
   */
  readonly variant?: Pick<Condition, 'headers' | 'isRandomShare'>;
  /** Whether the match belongs to a GRPCRoute. */
  readonly isGrpc?: boolean;
  /**
   * Whether its route matches every request for this hostname, so that the paths of wildcard hosts are not inherited.
   */
  readonly hidesWildcardHosts?: boolean;
  /**
   * Set if the match is not inherited by narrower hostnames. Ingresses set it, because a wildcard of theirs would
   * otherwise serve the hosts of other namespaces.
   */
  readonly isForOwnHost?: boolean;
  /** Whether its rule turns some clients away, for example by a login. No wider rule may then get its requests. */
  readonly isProtected?: boolean | undefined;
  /** The position of the match in its route. */
  readonly order: number;
  readonly outcome: Outcome;
}

/** What a request must match in addition to its host and a literal path. */
export interface Condition {
  /** Regular expressions for the whole path, and for its first and second segment. */
  readonly path?: string | undefined;
  readonly grpcService?: string | undefined;
  readonly grpcMethod?: string | undefined;
  readonly method: string | undefined;
  readonly headers: readonly ValueMatch[];
  readonly queryParams: readonly ValueMatch[];
  /** The name of a cookie that the request must have. */
  readonly cookie?: string | undefined;
  /** Whether the request must have the content type of gRPC. */
  readonly isGrpc?: boolean;
  /** Set if only one request in 100 (`partsPerSplit`) matches, at random. */
  readonly isRandomShare?: true | undefined;
}

export type ValueMatch = HeaderTest;

/**
 * Returns what a match tests beyond its host and literal path. `call` holds regular expressions for a gRPC service and
 * method. If a match lists a name twice, the Gateway API counts only the first.
 */
export function conditionOf({ path, call, method, headers, queryParams }: HttpRouteMatch): Condition {
  return {
    path: path.type === 'RegularExpression' ? path.value : undefined,
    grpcService: call?.service,
    grpcMethod: call?.method,
    method,
    headers: keepFirstPerName(headers.map((header) => ({ ...header, name: header.name.toLowerCase() }))),
    queryParams: keepFirstPerName(queryParams),
  };
}

export function isAlwaysTrue({ headers, queryParams, isGrpc, ...others }: Condition): boolean {
  const hasLists = headers.length + queryParams.length > 0;
  return !hasLists && isGrpc !== true && Object.values(others).every((test) => test === undefined);
}

function keepFirstPerName(list: readonly ValueMatch[]): readonly ValueMatch[] {
  return list.filter(({ name }, index) => list.findIndex((other) => other.name === name) === index);
}

/**
 * Sorts matches so that the winner comes first. The matches of Ingresses have a `rank` that follows nginx. They keep
 * that order among themselves, and the other matches are merged in by the precedence of the Gateway API.
 */
export function orderMatches<Match extends RouteMatch<unknown>>(matches: readonly Match[]): readonly Match[] {
  const sorted = matches.toSorted(compareMatches);
  const ranked = sorted
    .filter(({ match }) => match.rank !== undefined)
    .toSorted((a, b) => (b.match.rank ?? 0) - (a.match.rank ?? 0));
  if (ranked.length < 2) return sorted;
  const merged = sorted
    .filter(({ match }) => match.rank === undefined)
    .flatMap((other) => {
      const firstLoser = ranked.findIndex((ingressMatch) => compareMatches(ingressMatch, other) > 0);
      // If an Ingress's literal path beats the other match, it takes all requests that both match. So all Ingress
      // matches that outrank that path come before the other match, too.
      const lastWinner = ranked.findLastIndex(
        (ingressMatch) =>
          ingressMatch.match.path.type !== 'RegularExpression' && compareMatches(ingressMatch, other) < 0,
      );
      return [
        ...ranked.splice(0, firstLoser < 0 ? ranked.length : Math.max(firstLoser, lastWinner + 1)),
        other,
      ];
    });
  return [...merged, ...ranked];
}

/** Orders matches by the precedence of the Gateway API, so the first one wins. Both must match the request's host. */
export function compareMatches(a: RouteMatch<unknown>, b: RouteMatch<unknown>): number {
  return (
    hostRank(b.host) - hostRank(a.host) ||
    pathRank(b) - pathRank(a) ||
    pathLength(b) - pathLength(a) ||
    Number(b.isGrpc === true) - Number(a.isGrpc === true) ||
    (b.match.call?.service?.length ?? 0) - (a.match.call?.service?.length ?? 0) ||
    (b.match.call?.method?.length ?? 0) - (a.match.call?.method?.length ?? 0) ||
    Number(b.match.method !== undefined) - Number(a.match.method !== undefined) ||
    conditionOf(b.match).headers.length - conditionOf(a.match).headers.length ||
    conditionOf(b.match).queryParams.length - conditionOf(a.match).queryParams.length ||
    compareText(ageSortKeyOf(a.route), ageSortKeyOf(b.route)) ||
    // One chart may create a route and an Ingress of the same name in the same second. The route wins; only Ingresses
    // set `isForOwnHost`.
    Number(a.isForOwnHost === true) - Number(b.isForOwnHost === true) ||
    a.order - b.order
  );
}

/**
 * The Gateway API leaves the precedence of a regular expression open. We put it above prefixes, because it would
 * otherwise lose to every `/`.
 */
const pathRanks = { Exact: 2, RegularExpression: 1, PathPrefix: 0 } as const;

/**
 * A match of an Ingress may set `prefixLength`, and then ranks like a prefix of that length. Infinity beats even exact
 * paths.
 */
function pathRank({ match: { path, prefixLength } }: RouteMatch<unknown>): number {
  if (prefixLength === Infinity) return pathRanks.Exact + 1;
  return pathRanks[prefixLength === undefined ? path.type : 'PathPrefix'];
}

function pathLength({ match }: RouteMatch<unknown>): number {
  return (
    match.prefixLength ??
    (match.path.type === 'RegularExpression' ? match.path.value : prefixOf(match)).length
  );
}

/** Among hostnames that match the same host, an exact name ranks highest, and then the longest wildcard. */
function hostRank(host: string): number {
  return host.startsWith('*') ? host.length : 1000;
}

/** The sort key that puts the oldest route first, and then orders by name. Routes from files may have no timestamp. */
function ageSortKeyOf({ metadata }: Pick<HttpRouteResource, 'metadata'>): string {
  const { creationTimestamp = 'never', namespace, name } = metadata;
  return `${creationTimestamp} ${namespace}/${name}`;
}
