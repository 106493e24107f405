import { emptyMap, withEdits, type IpAddress } from '#base';
import type { DesiredState, DesiredVirtualService } from '#plan';

/** The limit on route lookups in each batch. A service usually costs one, because its first server has a route. */
const lookupsPerBatch = 200;
const batchIntervalMs = 900;

/**
 * Finds the services for whose servers the kernel has no route. Each second, it looks up the routes of a batch of
 * services. It sends no packet.
 */
export class ServerRoutes {
  readonly #hasRoute: (ip: IpAddress) => boolean;
  #unrouted: ReadonlyMap<string, true> = emptyMap;
  #pending: string[] = [];
  #lastBatchMs = Number.NEGATIVE_INFINITY;

  constructor(hasRoute: (ip: IpAddress) => boolean) {
    this.#hasRoute = hasRoute;
  }

  /** @returns the keys of the services without a route, in a map that keeps its identity while unchanged */
  check({ services }: Pick<DesiredState, 'services'>, nowMs: number): ReadonlyMap<string, true> {
    if (nowMs - this.#lastBatchMs < batchIntervalMs) return this.#unrouted;
    this.#lastBatchMs = nowMs;
    if (this.#pending.length === 0)
      this.#pending = [...new Set([...services.keys(), ...this.#unrouted.keys()])];
    const hasRouteByIp = new Map<IpAddress, boolean>();
    const edits = new Map<string, true | undefined>();
    while (Math.max(hasRouteByIp.size, edits.size) < lookupsPerBatch) {
      const key = this.#pending.pop();
      if (key === undefined) break;
      edits.set(key, this.#isUnrouted(services.get(key), hasRouteByIp) || undefined);
    }
    return (this.#unrouted = withEdits(this.#unrouted, edits));
  }

  #isUnrouted(service: DesiredVirtualService | undefined, hasRouteByIp: Map<IpAddress, boolean>): boolean {
    let hasServers = false;
    for (const { key, config } of service?.realServers.values() ?? []) {
      if (config.weight === 0) continue;
      if (!hasRouteByIp.has(key.rip)) hasRouteByIp.set(key.rip, this.#hasRoute(key.rip));
      if (hasRouteByIp.get(key.rip) === true) return false;
      hasServers = true;
    }
    return hasServers;
  }
}

/** How long `ServerRoutes` takes to check all services once. */
export function routeCheckCycleMs({ services }: Pick<DesiredState, 'services'>): number {
  return 1000 * Math.ceil(services.size / lookupsPerBatch);
}
