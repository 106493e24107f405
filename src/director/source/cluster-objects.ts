import { addressOfName, requestedPorts, type VirtualAddressSpec, type VirtualServiceResource } from '#api';
import { Caches, emptyMap, isEqualJson, isSameInputs, keepIfEqual, objectKey, withEdits } from '#base';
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

/** Follows the stores by key. A reconcile awaits the kernel while events go on, so it gets immutable maps. */
export class ClusterObjects {
  readonly #kinds: ClusterKinds;
  /** For each kind, the keys that may differ from its store. */
  readonly #changed = new Map<WatchedKind<unknown>, Set<string>>();
  #current: KeyedResources;

  /** @param remembered the objects to serve until the first `update` */
  constructor(kinds: ClusterKinds, remembered: Resources) {
    this.#kinds = kinds;
    const virtualServices = remembered.virtualServices.flatMap((one) => effectiveVirtualService(one) ?? []);
    const pendingVirtualServices = remembered.virtualServices.filter(({ status }) => status === undefined);
    const { realServerSlices = [] } = remembered;
    this.#current = keyResources(
      { ...remembered, virtualServices, pendingVirtualServices, realServerSlices },
      new Caches(),
    );
    for (const name of ['virtualServices', 'realServers', 'realServerSlices', 'virtualAddresses'] as const) {
      const known = name === 'virtualAddresses' ? [] : (remembered[name] ?? []);
      this.#changed.set(
        kinds[name],
        new Set([...known.map(({ metadata }) => objectKey(metadata)), ...kinds[name].store.keys()]),
      );
    }
  }

  get current(): KeyedResources {
    return this.#current;
  }

  note(kind: WatchedKind<unknown>, key: string): void {
    this.#changed.get(kind)?.add(key);
  }

  update(): void {
    const [kinds, last] = [this.#kinds, this.#current];
    const pending = this.#take(kinds.virtualServices);
    const effective = new Map(
      [...pending].map(([key, stored]) => [
        key,
        stored && toEffective(stored, last.virtualServices.get(key)),
      ]),
    );
    const awaiting = new Map(
      [...effective].map(([key, one]) => [key, withAwaitedPorts(one, pending.get(key))]),
    );
    for (const [key, resource] of effective) if (resource !== undefined) pending.set(key, undefined);
    const records = [...this.#take(kinds.virtualAddresses)].flatMap(([name, stored]) => {
      const ip = addressOfName(name);
      return ip === undefined ? [] : [[ip, stored?.spec] as const];
    });
    const next = {
      virtualServices: withEdits(last.virtualServices, effective),
      pendingVirtualServices: withEdits(last.pendingVirtualServices, pending),
      awaitingPorts: withEdits(last.awaitingPorts ?? emptyMap, awaiting),
      realServers: withEdits(last.realServers, this.#take(kinds.realServers)),
      realServerSlices: withEdits(last.realServerSlices ?? emptyMap, this.#take(kinds.realServerSlices)),
      addressRecords: withEdits(
        last.addressRecords,
        new Map<string, VirtualAddressSpec | undefined>(records),
      ),
    };
    if (!isSameInputs(last, next)) this.#current = next;
  }

  #take<Value>(kind: WatchedKind<Value>): Map<string, Value | undefined> {
    const keys = this.#changed.get(kind) ?? [];
    this.#changed.set(kind, new Set());
    return new Map(Array.from(keys, (key) => [key, kind.store.get(key)]));
  }
}

/**
 * A restored backup, or a tool that replaces whole objects, loses the statuses. Until the controller writes them again,
 * a VirtualService keeps its addresses and ports. An object with another uid is a new one and starts without them.
 */
function toEffective(
  stored: VirtualServiceResource,
  last: VirtualServiceResource | undefined,
): VirtualServiceResource | undefined {
  const status = stored.status ?? (last?.metadata.uid === stored.metadata.uid ? last?.status : undefined);
  return status && keepIfEqual<typeof last>(last, effectiveVirtualService({ ...stored, status }));
}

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
