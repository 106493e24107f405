import { isEqualJson, objectKey } from '#base';
import { findShadowedRoutes, writtenKindOf, type AttachedListener, type ServedRoute } from '#gateway';

/** By listener name and then by the key of a shadowed route: the route that takes all its clients. */
type WinnersByListener = ReadonlyMap<string, ReadonlyMap<string, string>>;

/**
 * A route is shadowed at a listener if another route, the winner, takes all its clients. Finding the winners needs all
 * routes of a Gateway. So each reconcile of the Gateway stores them here, and each route's reconcile reads them for its
 * status.
 */
export class RouteWinners {
  readonly #winnersByGateway = new Map<string, WinnersByListener>();

  /** @returns the routes that need another status */
  update(gateway: string, listeners: readonly AttachedListener[]): readonly string[] {
    const before = this.#winnersByGateway.get(gateway);
    const now: WinnersByListener = new Map(
      listeners.map((attached) => [attached.listener.name, winnersAt(attached)]),
    );
    this.#winnersByGateway.set(gateway, now);
    const routes = new Set(
      [...(before?.values() ?? []), ...now.values()].flatMap((byRoute) => [...byRoute.keys()]),
    );
    return [...routes].filter((route) => !isEqualJson(listWinners(before, route), listWinners(now, route)));
  }

  /** Returns the route that has all clients of this one, by listener name. */
  winnersOver(route: ServedRoute, gateway: string): ReadonlyMap<string, string> {
    return new Map(listWinners(this.#winnersByGateway.get(gateway), routeKey(route)));
  }

  forget(gateway: string): void {
    this.#winnersByGateway.delete(gateway);
  }

  isKnown(gateway: string): boolean {
    return this.#winnersByGateway.has(gateway);
  }
}

/** Returns a key of the work queue, such as `HTTPRoute shop/web`. */
export function routeKey(route: ServedRoute): string {
  return `${writtenKindOf(route)} ${objectKey(route)}`;
}

function winnersAt(attached: AttachedListener): ReadonlyMap<string, string> {
  return new Map(
    [...findShadowedRoutes(attached)].map(([route, winner]) => [routeKey(route), routeKey(winner)]),
  );
}

function listWinners(
  winners: WinnersByListener | undefined,
  route: string,
): readonly (readonly [string, string])[] {
  return [...(winners ?? [])].flatMap(([listener, byRoute]) => {
    const winner = byRoute.get(route);
    return winner === undefined ? [] : [[listener, winner] as const];
  });
}
