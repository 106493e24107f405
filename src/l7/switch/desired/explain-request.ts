import { isDeepStrictEqual } from 'node:util';
import { headersForRoutes } from '../configuration/request-rules.ts';
import { mergeSlashes, toLaxPath, rejectPath, resolveDotSegments } from '../configuration/request-target.ts';
import { listTables } from '../configuration/route-map.ts';
import {
  findDecision,
  findTable,
  findUnmet,
  type FoundDecision,
  type SampleRequest,
} from '../routes/find-rule.ts';
import { isAlwaysTrue, type Condition } from '../routes/route-match.ts';
import { listOutcomes, type HostTable } from '../routes/route-table.ts';
import type { NamedShare } from './backends.ts';
import { describeCondition, describeShares, isProtectedOutcome } from './describe-routes.ts';
import type { DesiredSwitchState } from './desired-state.ts';
import { explainDetails, type ExplainedDetails } from './explain-details.ts';
import { explainTarget, type ExplainedTarget } from './explain-filters.ts';

export interface RouteQuery extends SampleRequest {
  readonly scheme: 'http' | 'https';
  readonly port: number;
}

/** What one listener would do with a request. */
export interface RouteExplanation {
  readonly listener: string;
  /** The most specific hostname of its routes that matches, such as `*.example.org`. */
  readonly hostname?: string;
  /** The exact path or the longest prefix that matches, such as `/cart/…`. */
  readonly path?: string;
  /** The rules that come first, each with the conditions that the request fails. */
  readonly skipped: readonly ExplainedRule[];
  /** The rule that gets the request, with the conditions that it meets. */
  readonly match?: ExplainedRule & ExplainedTarget & ExplainedDetails & { readonly backends: string };
  /** What happens if no rule gets the request, such as `404: no route has this host`. */
  readonly refusal?: string;
}

export interface ExplainedRule {
  readonly route: string;
  /** The position in `spec.rules`, from 0. */
  readonly rule: number;
  readonly conditions: string;
}

/**
 * Explains a request for each listener of its scheme and port. Several Gateways may have that port on different
 * addresses, and the hostname does not tell which one is meant. So listeners without routes for the host are left out
 * only if another has some.
 */
export function explainRequest(
  { configuration, rows }: Pick<DesiredSwitchState, 'configuration' | 'rows'>,
  query: RouteQuery,
): readonly RouteExplanation[] {
  const all = configuration.listeners.flatMap(({ name: listener, port, tls, by, trustedProxies }, index) => {
    const scheme = tls === undefined && by === 'Request' ? 'http' : 'https';
    if (port !== query.port || scheme !== query.scheme) return [];
    const table = findTable(listTables(rows, index + 1), query.host);
    const trustsProxies = trustedProxies.length > 0;
    const headers = headersForRoutes(query.headers, { port, scheme, trustsProxies });
    const found = by === 'Request' ? explainPath(table, { ...query, headers }) : explainConnection(table);
    return found === undefined ? [] : [{ listener, ...(table && { hostname: table.host }), ...found }];
  });
  // Listeners that share a port have entries for each other's hosts, but no paths for them. So those with a matching
  // path are preferred, then those with the host.
  const preferences = [
    all.filter((explanation) => explanation.path ?? explanation.match),
    all.filter((explanation) => explanation.hostname),
  ];
  return preferences.find(({ length }) => length > 0) ?? all;
}

type Table = HostTable<readonly NamedShare[]>;
type Found = FoundDecision<readonly NamedShare[]>;
type RuleExplanation = Omit<RouteExplanation, 'listener' | 'hostname'>;

/**
 * Mirrors `configuration/routing-rules.ts`. A protected rule turns some clients away, for example by a login. A path of
 * an Ingress may have a second decision, by the longest match instead of nginx's rank, which wins if only it is
 * protected.
 */
function explainPath(table: Table | undefined, sent: RouteQuery): RuleExplanation {
  const problem = rejectPath(sent.path);
  if (problem !== undefined) return { skipped: [], refusal: `400: the path ${problem}` };
  const resolved = resolveDotSegments(sent.path);
  const request = { ...sent, path: resolved ?? sent.path };
  const [found, literal] = [request, sent].map(({ path }) => table && findDecision(table, path));
  const isProtected = (candidate: Found | undefined): boolean =>
    candidate !== undefined && isProtectedOutcome(chooseOutcome(candidate.decision, request));
  const isUnprotected = !isProtected(found);
  const isAmbiguous =
    found === undefined ||
    !isDeepStrictEqual(found.decision, literal?.decision) ||
    (isUnprotected &&
      literal?.byLength &&
      !isDeepStrictEqual(found.byLength?.decision, literal.byLength.decision));
  if (resolved !== undefined && isAmbiguous)
    return { skipped: [], refusal: '400: no rule has this path both with and without its "." segments' };
  if (table === undefined) return { skipped: [], refusal: '404: no route has this host' };
  const protectedVariant =
    findProtectedVariant(request, (path) => findDecision(table, path)) ??
    (isUnprotected
      ? findProtectedVariant(request, (path) => findDecision(table, path)?.byLength)
      : undefined);
  if (protectedVariant !== undefined)
    return {
      skipped: [],
      refusal: `400: a server may read this path as ${protectedVariant}, which is protected`,
    };
  if (found === undefined) return { skipped: [], refusal: '404: no rule of this host has this path' };
  const byRank = explainDecision(found, request, sent);
  if (!isUnprotected || found.byLength === undefined) return byRank;
  const byLength = explainDecision(found.byLength, request, sent);
  const rejected = [byRank, byLength].find(({ refusal: rejection }) => rejection?.startsWith('400'));
  return rejected ?? (isProtected(found.byLength) ? byLength : byRank);
}

/** @param request the request as it was sent, but without the `.` segments of its path */
function explainDecision({ path, decision }: Found, request: RouteQuery, sent: RouteQuery): RuleExplanation {
  const skipped: ExplainedRule[] = [];
  for (const { condition, outcome } of decision.conditional) {
    const unmet = findUnmet(condition, request);
    if (isAlwaysTrue(unmet))
      return {
        path,
        skipped,
        match: { ...describeMatch(outcome, condition), ...describeTarget(outcome, sent) },
      };
    if (request.path !== sent.path && isAlwaysTrue(findUnmet(condition, sent)))
      return { path, skipped, refusal: '400: a rule matches this path only with its "." segments' };
    // The random draw that refines a canary's weight is not listed as a skipped rule. The description of the canary has
    // that weight.
    if (!unmet.isDrawn) skipped.push(describeRule(outcome, unmet));
  }
  return decision.otherwise === undefined
    ? { path, skipped, refusal: '404: the request fails the conditions of every rule' }
    : {
        path,
        skipped,
        match: { ...describeMatch(decision.otherwise), ...describeTarget(decision.otherwise, sent) },
      };
}

/**
 * Some servers read a path differently, such as `//admin` as `/admin`. Returns such a variant if it belongs to a
 * protected rule that the request would miss.
 */
function findProtectedVariant(
  request: RouteQuery,
  find: (path: string) => Found | undefined,
): string | undefined {
  const ownDecision = find(request.path)?.decision;
  const [lax, merged] = [toLaxPath(request.path), mergeSlashes(request.path)];
  for (const path of merged === undefined ? [lax] : [lax, merged]) {
    const other = find(path);
    if (other === undefined || !listOutcomes(other.decision).some(isProtectedOutcome)) continue;
    const { conditional, otherwise, ignoresCase } = other.decision;
    if (!isDeepStrictEqual([conditional, otherwise], [ownDecision?.conditional, ownDecision?.otherwise]))
      return other.path;
    if (path === merged) return ignoresCase && conditional.length > 0 ? path : undefined;
    const [sentOutcome, variantOutcome = []] = [request, { ...request, path }].map((variant) =>
      chooseOutcome(other.decision, variant),
    );
    if (isProtectedOutcome(variantOutcome) && !isDeepStrictEqual(sentOutcome, variantOutcome)) return path;
  }
  return undefined;
}

function chooseOutcome(
  { conditional, otherwise = [] }: Found['decision'],
  request: RouteQuery,
): readonly NamedShare[] {
  return (
    conditional.find(({ condition }) => isAlwaysTrue(findUnmet(condition, request)))?.outcome ?? otherwise
  );
}

/** Returns undefined if the connection is handed over to another listener, which explains the rest. */
function explainConnection(table: Table | undefined): RuleExplanation | undefined {
  const outcome = table?.paths.get('/')?.otherwise;
  if (outcome === undefined)
    return { skipped: [], refusal: 'the connection is closed: no TLSRoute has this host' };
  return outcome[0]?.rule === undefined ? undefined : { skipped: [], match: describeMatch(outcome) };
}

function describeMatch(
  outcome: readonly NamedShare[],
  condition?: Condition,
): NonNullable<RuleExplanation['match']> {
  return {
    ...describeRule(outcome, condition),
    backends: describeShares(outcome),
    ...explainDetails(outcome),
  };
}

/** If the backends of a rule have filters of their own, each result is named with its backend. */
function describeTarget(outcome: readonly NamedShare[], request: RouteQuery): ExplainedTarget {
  const all = outcome
    .filter(({ weight }) => weight > 0)
    .map(({ backend: { name, changes } }) => ({ name, ...(changes && explainTarget(changes, request)) }));
  const join = (field: keyof ExplainedTarget): ExplainedTarget => {
    const isUniform = all.every((target) => target[field] === all[0]?.[field]);
    const text = isUniform
      ? all[0]?.[field]
      : all
          .flatMap((target) => (target[field] === undefined ? [] : `${target[field]} for ${target.name}`))
          .join(', ');
    return text === undefined ? {} : { [field]: text };
  };
  return { ...join('rewrite'), ...join('redirect') };
}

function describeRule([first]: readonly NamedShare[], condition: Condition | undefined): ExplainedRule {
  const { route = '', index = 0 } = first?.rule ?? {};
  return { route, rule: index, conditions: condition === undefined ? '' : describeCondition(condition) };
}
