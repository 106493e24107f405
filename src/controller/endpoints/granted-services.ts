import type { RealServerResource } from '#api';
import { objectKey, type ObjectKey } from '#base';
import { gatewayType, isOwnerOfType } from '#cluster';

/**
 * Whether a RealServer may use a Service of another namespace. `unknown`: the routes of the Gateway that owns the
 * RealServer have not been read yet.
 */
export type GrantState = 'granted' | 'refused' | 'unknown';

/**
 * Tracks which RealServers may use a Service in another namespace. It holds only grants that the controller derived
 * from a route and a ReferenceGrant, because a user who may write RealServers can name any Service and any owner.
 */
export class GrantedServices {
  /** The granted Service, by Gateway and then by RealServer. Keys are `namespace/name`. */
  readonly #granted = new Map<ObjectKey, ReadonlyMap<ObjectKey, ObjectKey>>();
  readonly #listeners = new Set<(realServer: ObjectKey) => void>();

  /** Replaces what a Gateway was granted. */
  set(gateway: ObjectKey, services: ReadonlyMap<ObjectKey, ObjectKey>): void {
    const before = this.#granted.get(gateway);
    this.#granted.set(gateway, services);
    for (const key of new Set([...(before?.keys() ?? []), ...services.keys()]))
      if (before?.get(key) !== services.get(key)) for (const listener of this.#listeners) listener(key);
  }

  /**
   * Revokes all grants of a Gateway that is gone. Its empty entry stays while it still owns one of these RealServers,
   * so that they count as rejected rather than unknown.
   */
  remove(gateway: ObjectKey, realServers: Iterable<RealServerResource>): void {
    this.set(gateway, new Map());
    for (const realServer of realServers) if (gatewayOf(realServer) === gateway) return;
    this.#granted.delete(gateway);
  }

  /** Calls the listener with each RealServer that gains or loses its grant. @returns a function that unsubscribes */
  subscribe(listener: (realServer: ObjectKey) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  evaluate(realServer: RealServerResource): GrantState {
    const { metadata, spec } = realServer;
    const service = spec.serviceRef;
    if (service?.namespace === undefined || service.namespace === metadata.namespace) return 'granted';
    const gateway = gatewayOf(realServer);
    if (gateway === undefined) return 'refused';
    const granted = this.#granted.get(gateway);
    if (granted === undefined) return 'unknown';
    const isGranted = granted.get(objectKey(metadata)) === objectKey(service);
    return isGranted ? 'granted' : 'refused';
  }
}

function gatewayOf({ metadata: { namespace, controller } }: RealServerResource): ObjectKey | undefined {
  return isOwnerOfType(gatewayType, controller) ? objectKey({ namespace, name: controller.name }) : undefined;
}
