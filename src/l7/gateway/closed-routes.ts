/** Keeps the requests of a protected rule from wider rules while a quota rejects its route. */
import type { HttpRouteMatch } from '#api';
import {
  defaultQuotas,
  ruleOf,
  type Quotas,
  type HttpRoute,
  type HttpRouteRuleRecord,
  type TlsRoute,
} from '#cluster';
import { withoutExcess, type AttachedListener } from './attached-listeners.ts';
import type { ServedRoute } from './attachment.ts';
import { matchStart, startOfPattern } from './ingress-paths.ts';
import { prefixOf } from './paths.ts';
import type { Excess } from './route-limits.ts';
import { measureRoutes } from './route-size.ts';

/** A namespace with more closed paths at one listener has their whole hosts closed, which takes one entry each. */
const mostClosedPaths = 2000;

/** Returns a rule without a backend, whose requests fail. */
export function closedRule(matches: readonly HttpRouteMatch[]): HttpRouteRuleRecord {
  const rule = { matches, filters: [], backendRefs: [] };
  return { kind: 'supported', rule, backendRefs: [], isProtected: true };
}

/** Removes the rejected routes, and leaves stand-ins for their protected rules. These have no conditions or servers. */
export function withExcessClosed(
  listeners: readonly AttachedListener[],
  excess: Excess | undefined,
  { total }: Quotas = defaultQuotas,
): readonly AttachedListener[] {
  if (excess === undefined) return listeners;
  return withoutExcess(listeners, excess).map((admitted, index) => {
    const standIns = (listeners[index]?.routes ?? [])
      .filter((route) => excess.has(route))
      .flatMap(closeRoute);
    if (standIns.length === 0) return admitted;
    const count = (routes: readonly ServedRoute[]): number =>
      measureRoutes([{ ...admitted, routes }], total).entries;
    const bounded = [...Map.groupBy(standIns, ({ namespace }) => namespace).values()].flatMap((own) =>
      count(own) > mostClosedPaths ? own.map(closeHosts) : own,
    );
    const fits = count([...admitted.routes, ...bounded]) <= total.entries;
    return { ...admitted, routes: [...admitted.routes, ...(fits ? bounded : bounded.map(closeHosts))] };
  });
}

function closeRoute(route: ServedRoute): readonly (HttpRoute | TlsRoute)[] {
  if (!('hostnames' in route)) return [];
  const { sourceRanges, ...bare } = { ...route, backendRefs: [] };
  if (bare.kind === 'TLSRoute') return sourceRanges === undefined ? [] : [bare];
  const matches = bare.rules.flatMap((record) =>
    record.isProtected === true ? (ruleOf(record)?.matches ?? []) : [],
  );
  return matches.length === 0
    ? []
    : [{ ...bare, kind: 'HTTPRoute', rules: [closedRule(matches.map(widen))] }];
}

function closeHosts(route: HttpRoute | TlsRoute): HttpRoute | TlsRoute {
  const all = { ...matchStart('/'), headers: [], queryParams: [], prefixLength: Infinity };
  return route.kind === 'TLSRoute' ? route : { ...route, rules: [closedRule([all])] };
}

/** Drops the conditions of a match, and keeps it ahead of the matches that it has outranked by them. */
function widen({ method, call, headers, queryParams, ...match }: HttpRouteMatch): HttpRouteMatch {
  const bare = { ...match, headers: [], queryParams: [] };
  const { type, value } = match.path;
  if (type === 'RegularExpression') {
    const [, ofIngress] = (match.ignoresCase === true && /^\(\?i\)\(\?:(.*)\)(?:\.\*)?$/.exec(value)) || [];
    const start = match.start ?? startOfPattern(ofIngress?.toLowerCase() ?? value.replace(/^\^/, ''));
    return { prefixLength: Infinity, ...bare, ...matchStart(start) };
  }
  if ((method ?? call) === undefined && headers.length + queryParams.length === 0) return bare;
  return { ...bare, prefixLength: type === 'Exact' ? Infinity : prefixOf(match).length + 0.5 };
}
