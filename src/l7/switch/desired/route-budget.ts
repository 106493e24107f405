import { defaultQuotas, type Quotas } from '#cluster';
import {
  addSizes,
  measureRoutes,
  usageOf,
  type AttachedListener,
  type GatewayRoutes,
  type GatewayUsage,
  type RouteSize,
  type ServedRoute,
} from '#gateway';

/**
 * Bounds what the routes of a Gateway use, rejected ones included, so that `isSurelyWithinQuotas` can pass a change without a
 * new measurement. It counts all that a change touches as new, so it errs on the safe side.
 */
export class RouteBudget implements GatewayUsage {
  readonly namespaces: Set<string>;
  readonly #most: RouteSize;
  #used: RouteSize;
  #isKnown = true;

  constructor(routes: GatewayRoutes, quotas: Quotas = defaultQuotas) {
    const { size, namespaces } = usageOf(routes, quotas);
    this.#most = quotas.namespace;
    this.#used = size;
    this.namespaces = new Set(namespaces);
  }

  get size(): RouteSize {
    return this.#used;
  }

  get isKnown(): boolean {
    return this.#isKnown;
  }

  /** For a change of unknown size. */
  giveUp(): void {
    this.#isKnown = false;
  }

  /**
   * @param change.routes all routes with a match that can apply to one of the changed paths
   * @param change.entries how many paths of all hosts have changed
   */
  charge(change: {
    readonly listener: AttachedListener['listener'];
    readonly routes: readonly ServedRoute[];
    readonly hasHttp: boolean;
    readonly entries: number;
  }): void {
    const more = measureRoutes([change], this.#most);
    // The measurement may have stopped early.
    if (more.entries > this.#most.entries) this.giveUp();
    this.#used = addSizes(this.#used, { ...more, entries: change.entries });
  }
}
