import { emptyMap, withEdits, type IpAddress } from '#base';
import type { DesiredState, DesiredVirtualService } from '#plan';

/** The limit on route lookups in each turn. A service usually costs one, because its first server has a route. */
const lookupsPerTurn = 200;
const turnMs = 900;

/**
 * Finds the services for whose servers the kernel has no route. Each second, it looks up the routes of a batch of
 * services. It sends no packet.
 */
export class ServerRoutes {
  readonly #hasRoute: (ip: IpAddress) => boolean;
  #unrouted: ReadonlyMap<string, true> = emptyMap;
  #pending: string[] = [];
  #turnedMs = Number.NEGATIVE_INFINITY;

  constructor(hasRoute: (ip: IpAddress) => boolean) {
    this.#hasRoute = hasRoute;
  }

  /** @returns the keys of the services without a route, in a map that keeps its identity while unchanged */
  check({ services }: Pick<DesiredState, 'services'>, nowMs: number): ReadonlyMap<string, true> {
    if (nowMs - this.#turnedMs < turnMs) return this.#unrouted;
    this.#turnedMs = nowMs;
    if (this.#pending.length === 0)
      this.#pending = [...new Set([...services.keys(), ...this.#unrouted.keys()])];
    const known = new Map<IpAddress, boolean>();
    const edits = new Map<string, true | undefined>();
    while (Math.max(known.size, edits.size) < lookupsPerTurn) {
      const key = this.#pending.pop();
      if (key === undefined) break;
      edits.set(key, this.#isUnrouted(services.get(key), known) || undefined);
    }
    return (this.#unrouted = withEdits(this.#unrouted, edits));
  }

  #isUnrouted(service: DesiredVirtualService | undefined, known: Map<IpAddress, boolean>): boolean {
    let hasServers = false;
    for (const { key, config } of service?.realServers.values() ?? []) {
      if (config.weight === 0) continue;
      if (!known.has(key.rip)) known.set(key.rip, this.#hasRoute(key.rip));
      if (known.get(key.rip) === true) return false;
      hasServers = true;
    }
    return hasServers;
  }
}

/** How long `ServerRoutes` takes to check all services once. */
export function routeCheckMs({ services }: Pick<DesiredState, 'services'>): number {
  return 1000 * Math.ceil(services.size / lookupsPerTurn);
}
