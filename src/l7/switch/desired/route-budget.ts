import { defaultQuotas, type Quotas } from '#cluster';
import {
  addSizes,
  measureRoutes,
  gatewayUsageOf,
  type AttachedListener,
  type GatewayRoutes,
  type GatewayUsage,
  type RouteSize,
  type ServedRoute,
} from '#gateway';

/**
 * Keeps an upper bound of what the routes of a Gateway use of the quotas, rejected routes included. With it,
 * `isSurelyWithinQuotas` can accept a change without measuring all routes again. Everything that a change touches is
 * counted as new, so the bound errs on the safe side.
 */
export class RouteBudget implements GatewayUsage {
  readonly namespaces: Set<string>;
  readonly #namespaceQuota: RouteSize;
  #used: RouteSize;
  #isKnown = true;

  constructor(routes: GatewayRoutes, quotas: Quotas = defaultQuotas) {
    const { size, namespaces } = gatewayUsageOf(routes, quotas);
    this.#namespaceQuota = quotas.namespace;
    this.#used = size;
    this.namespaces = new Set(namespaces);
  }

  /** The bound, in the units of the quotas, such as entries of HAProxy's route map. */
  get size(): RouteSize {
    return this.#used;
  }

  get isKnown(): boolean {
    return this.#isKnown;
  }

  /** Marks the bound as unknown, after a change of unknown size. All routes must then be measured again. */
  invalidate(): void {
    this.#isKnown = false;
  }

  /**
   * Adds a change of routes to the bound.
   * @param change.routes all routes with a match that can apply to one of the changed paths
   * @param change.hasHttp whether the listener has an HTTPRoute
   * @param change.entries how many paths of all hosts have changed
   */
  addChange(change: {
    readonly listener: AttachedListener['listener'];
    readonly routes: readonly ServedRoute[];
    readonly hasHttp: boolean;
    readonly entries: number;
  }): void {
    const added = measureRoutes([change], this.#namespaceQuota);
    // The measurement stops when it exceeds the quota, so the true size is then unknown.
    if (added.entries > this.#namespaceQuota.entries) this.invalidate();
    this.#used = addSizes(this.#used, { ...added, entries: change.entries });
  }
}
