import type { HttpRouteMatch, HttpRouteResource } from '../../api/index.ts';
import { compareText } from '../../base/index.ts';
import { normalizePath } from '../../gateway/pure.ts';

/** One match of a rule, on one host name, and what becomes of its requests. */
export interface RouteMatch<Outcome> {
  /** `www.example.org`, `*.example.org`, or `*` for all. */
  readonly host: string;
  readonly match: HttpRouteMatch;
  readonly route: Pick<HttpRouteResource, 'metadata'>;
  /** Only requests with this cookie match. */
  readonly cookie?: string | undefined;
  /** Place of the match in its route. */
  readonly order: number;
  readonly outcome: Outcome;
}

/** What a request must have beside host and path. */
export interface Condition {
  readonly method: string | undefined;
  readonly headers: readonly NameAndValue[];
  readonly queryParams: readonly NameAndValue[];
  /** The name of one that the request has. */
  readonly cookie?: string | undefined;
}

interface NameAndValue {
  readonly name: string;
  readonly value: string;
}

/** If a match lists a name twice, the Gateway API counts only the first. */
export function conditionOf({ method, headers, queryParams }: HttpRouteMatch): Condition {
  return {
    method,
    headers: firstOfEach(headers.map(({ name, value }) => ({ name: name.toLowerCase(), value }))),
    queryParams: firstOfEach(queryParams.map(({ name, value }) => ({ name, value }))),
  };
}

export function isAlwaysTrue({ method, headers, queryParams, cookie }: Condition): boolean {
  return method === undefined && headers.length === 0 && queryParams.length === 0 && cookie === undefined;
}

function firstOfEach(list: readonly NameAndValue[]): readonly NameAndValue[] {
  return list.filter(({ name }, index) => list.findIndex((other) => other.name === name) === index);
}

/** A prefix means whole elements of a path, so `/a` and `/a/` are the same. The root is empty. */
export function prefixOf({ path }: HttpRouteMatch): string {
  return normalizePath(path.value).replace(/\/$/, '');
}

/** The order of the Gateway API: the match that comes first gets the request. Both must fit the host of the request. */
export function compareMatches(a: RouteMatch<unknown>, b: RouteMatch<unknown>): number {
  return (
    hostRank(b.host) - hostRank(a.host) ||
    Number(b.match.path.type === 'Exact') - Number(a.match.path.type === 'Exact') ||
    prefixOf(b.match).length - prefixOf(a.match).length ||
    Number(b.match.method !== undefined) - Number(a.match.method !== undefined) ||
    conditionOf(b.match).headers.length - conditionOf(a.match).headers.length ||
    conditionOf(b.match).queryParams.length - conditionOf(a.match).queryParams.length ||
    compareText(ageOf(a.route), ageOf(b.route)) ||
    a.order - b.order
  );
}

/** Of two names that fit the same host, the longer is more special, and a whole name is above all. */
function hostRank(host: string): number {
  return host.startsWith('*') ? host.length : 1000;
}

/** The oldest route first, then by name. Routes from files have no age. */
function ageOf({ metadata }: Pick<HttpRouteResource, 'metadata'>): string {
  const { creationTimestamp = 'never', namespace, name } = metadata;
  return `${creationTimestamp} ${namespace}/${name}`;
}
