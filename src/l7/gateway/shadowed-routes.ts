import { memoize } from '#base';
import type { AttachedListener } from './attached-listeners.ts';
import type { ServedRoute } from './attachment.ts';
import { commonHostnames } from './hostnames.ts';

/**
 * Finds the routes of a listener that get no clients, because older routes have everything that they match.
 * @returns for each of them, an older route that has its clients
 */
export function findShadowedRoutes({
  listener,
  routes,
}: AttachedListener): ReadonlyMap<ServedRoute, ServedRoute> {
  const shadowed = new Map<ServedRoute, ServedRoute>();
  if (routes.length < 2) return shadowed;
  /** The oldest route for each hostname and match. */
  const owners = new Map<string, Map<string, ServedRoute>>();
  for (const route of routes) {
    const winners = new Set<ServedRoute>();
    const matches = matchesOf(route);
    for (const host of commonHostnames(listener.hostname, 'hostnames' in route ? route.hostnames : [])) {
      const ownersByMatch = owners.get(host) ?? new Map<string, ServedRoute>();
      owners.set(host, ownersByMatch);
      for (const match of matches) {
        const owner = ownersByMatch.get(match) ?? route;
        ownersByMatch.set(match, owner);
        winners.add(owner);
      }
    }
    const [winner] = winners;
    if (winner !== undefined && !winners.has(route)) shadowed.set(route, winner);
  }
  return shadowed;
}

/**
 * Lists the matches of a route as comparable texts. It is memoized, because a Gateway is reconciled whenever one of its
 * routes changes, and its other routes are then the same objects.
 */
const matchesOf = memoize((route: ServedRoute): readonly string[] => {
  if (!('rules' in route)) return [route.kind];
  return (
    route.rules
      // An unsupported rule keeps its matches in `failingRule`, so that their requests fail.
      .flatMap((record) => (record.kind === 'supported' ? record.rule : record.failingRule)?.matches ?? [])
      .map((match) => `${route.kind} ${JSON.stringify(match)}`)
  );
});
