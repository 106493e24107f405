import type { RealServerResource, RealServerSpec } from '#api';
import { objectKey, type Clock, type ObjectKey } from '#base';
import { realServerType, type GatewayRecord } from '#cluster';
import type { DesiredObject } from '../services/owned-objects.ts';
import { hasUsableServer } from './backend-servers.ts';
import { portNameOf } from '#gateway';
import { gatewayVirtualServiceKey } from './object-names.ts';
import { createGatewayLookup } from './store-lookup.ts';
import type { TrackedKinds } from '../stores/tracked-kinds.ts';

/** The time that directors are given to read the endpoints of the new real servers. */
const handOverMs = 2000;

interface RemovalPlan {
  readonly removable: readonly ObjectKey[];
  readonly kept: readonly RealServerResource[];
  /** The delay until the next evaluation, or undefined if no RealServer is kept. */
  readonly waitMs: number | undefined;
}

/**
 * Finds the RealServers that a Gateway no longer needs. One that served clients is removed only after its successors on
 * the port have endpoints and directors have had time to read them, so a route can change backends without rejecting a
 * client.
 * A RealServer is removed at once if it may no longer use its Service in another namespace, or has no serving endpoint.
 * It is also removed at once if no successor takes clients, because the port is gone or the weights are 0.
 */
export class SupersededServers {
  readonly #kinds: TrackedKinds;
  readonly #clock: Clock;
  /** Since when the new real servers have endpoints, by Gateway and then by the name of an old RealServer. */
  readonly #readySinceMs = new Map<ObjectKey, ReadonlyMap<string, number>>();

  constructor(kinds: TrackedKinds, clock: Clock) {
    this.#kinds = kinds;
    this.#clock = clock;
  }

  /** @param mayKeepService whether a RealServer may still use its Service */
  evaluate(
    gateway: GatewayRecord,
    desired: readonly DesiredObject[],
    mayKeepService: (realServer: RealServerResource) => boolean,
  ): RemovalPlan {
    const names = new Set(desired.map(({ name }) => name));
    const virtualService = gatewayVirtualServiceKey(gateway);
    const old = this.#kinds.realServers.store
      .byIndex('virtualService', virtualService)
      .filter(({ metadata }) => metadata.controller?.uid === gateway.uid && !names.has(metadata.name));
    const removable: ObjectKey[] = [];
    const kept: RealServerResource[] = [];
    const nowMs = this.#clock.monotonicMs();
    const lastReadySinceMs = this.#readySinceMs.get(objectKey(gateway));
    const readySinceMs = new Map<string, number>();
    let waitMs: number | undefined;
    for (const realServer of old) {
      const { name } = realServer.metadata;
      const successors = mayKeepService(realServer) ? this.#successorsOf(gateway, realServer, desired) : [];
      if (successors.every((successor) => this.#hasServingEndpoints(successor)))
        readySinceMs.set(name, lastReadySinceMs?.get(name) ?? nowMs);
      const leftMs = (readySinceMs.get(name) ?? nowMs) + handOverMs - nowMs;
      if (successors.length === 0 || leftMs <= 0) {
        removable.push(objectKey(realServer.metadata));
        continue;
      }
      kept.push(realServer);
      waitMs = Math.min(waitMs ?? leftMs, leftMs);
    }
    this.#readySinceMs.set(objectKey(gateway), readySinceMs);
    return { removable, kept, waitMs };
  }

  forget(gateway: ObjectKey): void {
    this.#readySinceMs.delete(gateway);
  }

  /** Returns the new RealServers for which an old one has to wait. */
  #successorsOf(
    gateway: GatewayRecord,
    old: RealServerResource,
    desired: readonly DesiredObject[],
  ): readonly ObjectKey[] {
    const { serviceRef, virtualServiceRef } = old.spec;
    if (serviceRef === undefined || !this.#hasServingEndpoints(objectKey(old.metadata))) return [];
    return desired
      .filter(({ type }) => type === realServerType)
      .filter(({ spec }) => (spec as RealServerSpec).virtualServiceRef?.port === virtualServiceRef?.port)
      .filter(({ spec }) => this.#takesClients(gateway, spec as RealServerSpec))
      .map(({ name }) => objectKey({ namespace: gateway.namespace, name }));
  }

  #takesClients(gateway: GatewayRecord, { serviceRef, virtualServiceRef, weight }: RealServerSpec): boolean {
    if (serviceRef?.port === undefined || weight === 0) return false;
    const { namespace = gateway.namespace, name: service, port } = serviceRef;
    const lookup = createGatewayLookup(this.#kinds);
    const ports =
      lookup.service(namespace, service)?.ports.filter((servicePort) => servicePort.port === port) ?? [];
    const listener = gateway.listeners.find((candidate) => portNameOf(candidate) === virtualServiceRef?.port);
    return (
      listener !== undefined &&
      ports.some((servicePort) =>
        hasUsableServer({ namespace, service, port: servicePort }, { gateway, listener }, lookup),
      )
    );
  }

  #hasServingEndpoints(realServer: ObjectKey): boolean {
    return this.#kinds.realServerSlices.store
      .byIndex('realServer', realServer)
      .some(({ spec }) => spec.endpoints.some(({ phase }) => phase === 'Serving'));
  }
}
