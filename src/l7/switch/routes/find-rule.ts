/**
 * Routes one request by the route tables, as HAProxy does by the map that is made from them. `routes explain` uses
 * this.
 */
import { compilePattern } from '#api';
import { matchingHostPatterns, normalizePath } from '#gateway/pure';
import type { Condition, ValueMatch } from './route-match.ts';
import {
  describePathKey,
  exactKeyOf,
  coveringKeys,
  type RoutingDecision,
  type HostTable,
} from './route-table.ts';

/** A request to explain. Each character of its texts stands for one byte, because HAProxy compares bytes. */
export interface SampleRequest {
  /** In lower case, without a port. */
  readonly host: string;
  readonly method: string;
  readonly path: string;
  readonly query: string;
  /** The names are in lower case. */
  readonly headers: readonly (readonly [name: string, value: string])[];
}

export function findTable<Outcome>(
  tables: readonly HostTable<Outcome>[],
  host: string,
): HostTable<Outcome> | undefined {
  return matchingHostPatterns(host).flatMap(
    (pattern) => tables.find((table) => table.host === pattern) ?? [],
  )[0];
}

export interface FoundDecision<Outcome> {
  /** The path in the table, which ends with `/…` if it is a prefix. */
  readonly path: string;
  readonly decision: RoutingDecision<Outcome>;
}

/**
 * Returns the decision for a path. For Ingresses, the decision follows the order in which nginx ranks its locations.
 * `byLength` may then hold a second decision, which follows the longest match. The second wins if only its outcome is
 * protected, for example by a login.
 */
export function findDecision<Outcome>(
  { paths }: HostTable<Outcome>,
  requestPath: string,
): (FoundDecision<Outcome> & { readonly byLength: FoundDecision<Outcome> | undefined }) | undefined {
  const normal = normalizePath(requestPath);
  const [foundAsSent, foundInLowerCase] = [normal, normal.toLowerCase()].map(
    (path) =>
      coveringKeys(exactKeyOf(path)).flatMap((key) => {
        const decision = paths.get(key);
        return decision === undefined ? [] : [{ path: describePathKey(key), decision }];
      })[0],
  );
  const found =
    (foundAsSent === undefined || foundAsSent.decision.ignoresCase) && foundInLowerCase?.decision.ignoresCase
      ? foundInLowerCase
      : foundAsSent;
  if (found === undefined) return undefined;
  const { byLength: _, ...decision } = found.decision;
  return {
    path: found.path,
    decision,
    byLength: foundAsSent?.decision.byLength && {
      path: foundAsSent.path,
      decision: foundAsSent.decision.byLength,
    },
  };
}

/**
 * Returns the tests of a condition that a request fails. The type `Required` forces each new kind of test to be handled
 * here.
 */
export function findUnmetTests(condition: Condition, request: SampleRequest): Required<Condition> {
  const path = normalizePath(request.path);
  const [, service, ...call] = path.split('/');
  const valuesOf = (name: string) =>
    request.headers.flatMap(([headerName, value]) => (headerName === name ? [value] : []));
  const unlessMatches = (pattern: string | undefined, text: string | undefined) =>
    pattern !== undefined && isMatch({ type: 'RegularExpression', value: pattern }, text)
      ? undefined
      : pattern;
  const cookies = valuesOf('cookie').flatMap((line) =>
    line.split(/[;,]/).map((pair) => pair.split('=')[0]?.trim()),
  );
  return {
    isGrpc:
      condition.isGrpc === true && !valuesOf('content-type').some((type) => /^application\/grpc/i.test(type)),
    method: condition.method === request.method ? undefined : condition.method,
    path: unlessMatches(condition.path, path),
    grpcService: unlessMatches(condition.grpcService, service),
    grpcMethod: unlessMatches(condition.grpcMethod, call.length === 0 ? undefined : call.join('/')),
    headers: condition.headers.filter((test) => !valuesOf(test.name).some((value) => isMatch(test, value))),
    queryParams: condition.queryParams.filter(
      (test) => !isMatch(test, firstValueOf(test.name, request.query)),
    ),
    cookie: cookies.includes(condition.cookie) ? undefined : condition.cookie,
    // With `isRandomShare`, a condition matches only one request in 100, at random. So it counts as unmet here.
    isRandomShare: condition.isRandomShare,
  };
}

function isMatch({ type, value, isOpenEnded }: Omit<ValueMatch, 'name'>, text: string | undefined): boolean {
  if (text === undefined) return false;
  return type === 'Exact'
    ? Buffer.from(value).toString('latin1') === text
    : // An open-ended pattern needs to match only the beginning of the text.
      new RegExp(compilePattern(value)[isOpenEnded ? 'openSource' : 'source']).test(text);
}

/** Returns undefined if the parameter is absent, or its value cannot be decoded. */
function firstValueOf(name: string, query: string): string | undefined {
  const pair = normalizePath(query)
    .split('&')
    .find((parameter) => parameter.startsWith(`${name}=`));
  const value = pair?.slice(name.length + 1).replaceAll('+', ' ');
  if (value === undefined || /%(?![0-9A-F]{2})/.test(value)) return undefined;
  return value.replaceAll(/%(..)/g, (_, hex: string) => String.fromCharCode(Number.parseInt(hex, 16)));
}
