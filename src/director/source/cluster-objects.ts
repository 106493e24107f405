import { addressOfName, requestedPorts, type VirtualAddressSpec, type VirtualServiceResource } from '#api';
import { Caches, emptyMap, isEqualJson, hasSameFields, keepIfEqual, objectKey, withEdits } from '#base';
import type { WatchedKind } from '#cluster';
import {
  effectiveVirtualService,
  keyResources,
  listLazily,
  type KeyedResources,
  type Resources,
} from '#plan';
import type { ClusterKinds } from './cluster-kinds.ts';

type Objects<Value> = ReadonlyMap<string, Value>;

/**
 * Keeps snapshots of the watched objects, and updates only the keys that have changed. The snapshots are immutable
 * maps, because events keep arriving while a reconcile awaits the kernel.
 */
export class ClusterObjects {
  readonly #kinds: ClusterKinds;
  /** For each kind, the keys that may differ from its store. */
  readonly #changed = new Map<WatchedKind<unknown>, Set<string>>();
  #current: KeyedResources;

  /** @param lastGood the objects to serve until the first `update` */
  constructor(kinds: ClusterKinds, lastGood: Resources) {
    this.#kinds = kinds;
    const virtualServices = lastGood.virtualServices.flatMap(
      (virtualService) => effectiveVirtualService(virtualService) ?? [],
    );
    const pendingVirtualServices = lastGood.virtualServices.filter(({ status }) => status === undefined);
    const { realServerSlices = [] } = lastGood;
    this.#current = keyResources(
      { ...lastGood, virtualServices, pendingVirtualServices, realServerSlices },
      new Caches(),
    );
    for (const name of ['virtualServices', 'realServers', 'realServerSlices', 'virtualAddresses'] as const) {
      const savedObjects = name === 'virtualAddresses' ? [] : (lastGood[name] ?? []);
      this.#changed.set(
        kinds[name],
        new Set([...savedObjects.map(({ metadata }) => objectKey(metadata)), ...kinds[name].store.keys()]),
      );
    }
  }

  get current(): KeyedResources {
    return this.#current;
  }

  /** Records that an object of a watched kind has changed, for the next `update`. */
  noteChange(kind: WatchedKind<unknown>, key: string): void {
    this.#changed.get(kind)?.add(key);
  }

  update(): void {
    const [kinds, last] = [this.#kinds, this.#current];
    // The changed VirtualServices. Only those that have no status yet stay in this map.
    const pendingVirtualServices = this.#takeChanges(kinds.virtualServices);
    // The effective version of a VirtualService has the addresses and ports of its status, which the controller has
    // accepted.
    const effective = new Map(
      [...pendingVirtualServices].map(([key, stored]) => [
        key,
        stored && toEffective(stored, last.virtualServices.get(key)),
      ]),
    );
    const awaitingPorts = new Map(
      [...effective].map(([key, resource]) => [
        key,
        withAwaitedPorts(resource, pendingVirtualServices.get(key)),
      ]),
    );
    for (const [key, resource] of effective)
      if (resource !== undefined) pendingVirtualServices.set(key, undefined);
    const records = [...this.#takeChanges(kinds.virtualAddresses)].flatMap(([name, stored]) => {
      const ip = addressOfName(name);
      return ip === undefined ? [] : [[ip, stored?.spec] as const];
    });
    const next = {
      virtualServices: withEdits(last.virtualServices, effective),
      pendingVirtualServices: withEdits(last.pendingVirtualServices, pendingVirtualServices),
      awaitingPorts: withEdits(last.awaitingPorts ?? emptyMap, awaitingPorts),
      realServers: withEdits(last.realServers, this.#takeChanges(kinds.realServers)),
      realServerSlices: withEdits(
        last.realServerSlices ?? emptyMap,
        this.#takeChanges(kinds.realServerSlices),
      ),
      addressRecords: withEdits(
        last.addressRecords,
        new Map<string, VirtualAddressSpec | undefined>(records),
      ),
    };
    if (!hasSameFields(last, next)) this.#current = next;
  }

  #takeChanges<Value>(kind: WatchedKind<Value>): Map<string, Value | undefined> {
    const keys = this.#changed.get(kind) ?? [];
    this.#changed.set(kind, new Set());
    return new Map(Array.from(keys, (key) => [key, kind.store.get(key)]));
  }
}

/**
 * Returns a VirtualService with the addresses and ports of its status, or undefined if it has no status yet. A restored
 * backup, or a tool that replaces whole objects, loses the statuses. Until the controller writes them again, the last
 * status applies. An object with another uid is a new one and starts without it.
 */
function toEffective(
  stored: VirtualServiceResource,
  last: VirtualServiceResource | undefined,
): VirtualServiceResource | undefined {
  const status = stored.status ?? (last?.metadata.uid === stored.metadata.uid ? last?.status : undefined);
  return status && keepIfEqual<typeof last>(last, effectiveVirtualService({ ...stored, status }));
}

/**
 * Returns the VirtualService with its requested ports, if its status does not have them yet. Otherwise it returns
 * undefined.
 */
function withAwaitedPorts(
  effective: VirtualServiceResource | undefined,
  stored: VirtualServiceResource | undefined,
): VirtualServiceResource | undefined {
  if (effective === undefined || stored === undefined) return undefined;
  const ports = requestedPorts(stored.spec);
  return isEqualJson(effective.spec.ports, ports)
    ? undefined
    : { ...effective, spec: { ...effective.spec, ports } };
}

/** The objects as lists, for statuses and the last good state. Each is made when it is first read. */
export function listResources(
  objects: KeyedResources,
  others: Pick<Resources, 'addressPools' | 'bgpPeers' | 'namespaceLabels'>,
  caches: Caches,
): Resources {
  const list = <Value>(map: Objects<Value> = emptyMap) => caches.memo(listLazily<Value>, map, {})();
  return {
    ...others,
    get virtualServices() {
      return list(objects.virtualServices);
    },
    get pendingVirtualServices() {
      return list(objects.pendingVirtualServices);
    },
    get realServers() {
      return list(objects.realServers);
    },
    get realServerSlices() {
      return list(objects.realServerSlices);
    },
  };
}
