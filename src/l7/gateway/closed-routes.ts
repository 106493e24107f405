/**
 * A rule is protected if it admits only some clients, for example by a login. If a quota rejects its route, a wider
 * rule could serve its requests without that protection. So its paths are closed: a rule without a backend makes those
 * requests fail.
 */
import type { HttpRouteMatch } from '#api';
import {
  defaultQuotas,
  ruleOf,
  type Quotas,
  type HttpRoute,
  type HttpRouteRuleRecord,
  type TlsRoute,
} from '#cluster';
import { withoutRoutesOverQuota, type AttachedListener } from './attached-listeners.ts';
import type { ServedRoute } from './attachment.ts';
import { matchPathsStartingWith, startOfPattern } from './ingress-paths.ts';
import { prefixOf } from './paths.ts';
import type { RoutesOverQuota } from './route-limits.ts';
import { measureRoutes } from './route-size.ts';

/**
 * If a namespace has more closed paths than this at one listener, the whole hosts of those paths are closed instead.
 * That takes only one entry of HAProxy's route map for each host.
 */
const maxClosedPaths = 2000;

/** Returns a rule without a backend, whose requests fail. */
export function closedRule(matches: readonly HttpRouteMatch[]): HttpRouteRuleRecord {
  const rule = { matches, filters: [], backendRefs: [] };
  return { kind: 'supported', rule, backendRefs: [], isProtected: true };
}

/**
 * Removes the routes that exceed a quota, and replaces their protected rules by stand-ins that have no conditions or
 * servers.
 */
export function closeRoutesOverQuota(
  listeners: readonly AttachedListener[],
  routesOverQuota: RoutesOverQuota | undefined,
  { total }: Quotas = defaultQuotas,
): readonly AttachedListener[] {
  if (routesOverQuota === undefined) return listeners;
  return withoutRoutesOverQuota(listeners, routesOverQuota).map((admitted, index) => {
    const standIns = (listeners[index]?.routes ?? [])
      .filter((route) => routesOverQuota.has(route))
      .flatMap(closeRoute);
    if (standIns.length === 0) return admitted;
    const countMapEntries = (routes: readonly ServedRoute[]): number =>
      measureRoutes([{ ...admitted, routes }], total).entries;
    const limitedStandIns = [...Map.groupBy(standIns, ({ namespace }) => namespace).values()].flatMap(
      (namespaceStandIns) =>
        countMapEntries(namespaceStandIns) > maxClosedPaths
          ? namespaceStandIns.map(closeHosts)
          : namespaceStandIns,
    );
    const fits = countMapEntries([...admitted.routes, ...limitedStandIns]) <= total.entries;
    return {
      ...admitted,
      routes: [...admitted.routes, ...(fits ? limitedStandIns : limitedStandIns.map(closeHosts))],
    };
  });
}

/** Returns the stand-in that closes the protected paths of a route, or none if the route protects nothing. */
function closeRoute(route: ServedRoute): readonly (HttpRoute | TlsRoute)[] {
  if (!('hostnames' in route)) return [];
  const { sourceRanges, ...stripped } = { ...route, backendRefs: [] };
  if (stripped.kind === 'TLSRoute') return sourceRanges === undefined ? [] : [stripped];
  const matches = stripped.rules.flatMap((record) =>
    record.isProtected === true ? (ruleOf(record)?.matches ?? []) : [],
  );
  return matches.length === 0
    ? []
    : [{ ...stripped, kind: 'HTTPRoute', rules: [closedRule(matches.map(dropConditions))] }];
}

/** Widens a stand-in to all paths of its hosts. */
function closeHosts(route: HttpRoute | TlsRoute): HttpRoute | TlsRoute {
  const anyPath = { ...matchPathsStartingWith('/'), headers: [], queryParams: [], prefixLength: Infinity };
  return route.kind === 'TLSRoute' ? route : { ...route, rules: [closedRule([anyPath])] };
}

/**
 * Drops the conditions of a match, such as its headers or its gRPC method (`call`). A regular expression is widened to
 * the text with which its paths begin (`start`). Matches are ordered by `prefixLength`, so the result gets a higher
 * one, to keep the precedence that the conditions gave the match.
 */
function dropConditions({ method, call, headers, queryParams, ...match }: HttpRouteMatch): HttpRouteMatch {
  const unconditional = { ...match, headers: [], queryParams: [] };
  const { type, value } = match.path;
  if (type === 'RegularExpression') {
    const [, ingressPattern] =
      (match.ignoresCase === true && /^\(\?i\)\(\?:(.*)\)(?:\.\*)?$/.exec(value)) || [];
    const start = match.start ?? startOfPattern(ingressPattern?.toLowerCase() ?? value.replace(/^\^/, ''));
    return { prefixLength: Infinity, ...unconditional, ...matchPathsStartingWith(start) };
  }
  if ((method ?? call) === undefined && headers.length + queryParams.length === 0) return unconditional;
  // Adding 0.5 puts it ahead of the matches with the same prefix, and leaves it behind those with a longer one.
  return { ...unconditional, prefixLength: type === 'Exact' ? Infinity : prefixOf(match).length + 0.5 };
}
