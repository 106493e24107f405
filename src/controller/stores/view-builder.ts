import {
  addressOfName,
  virtualAddressName,
  type AddressPoolResource,
  type RealServerResource,
  type RealServerSliceResource,
  type VirtualServiceResource,
} from '#api';
import { isEqualJson, objectKey, type IpAddress, type ObjectKey } from '#base';
import { computeClusterFacts, type WatchedKind } from '#cluster';
import { beforeAndAfterOf, type ReadableStore, type StoreChange, type StoreEntry } from '#kube';
import type { DirectorFacts } from '#plan';
import type { AddressOwner, AddressOwners } from './address-owner.ts';
import {
  StoredObjects,
  type ClusterContext,
  type ClusterLookup,
  type ServicesAndAddresses,
  type ServiceObjects,
} from './cluster-view.ts';
import { realServerIndexes, realServerSliceIndexes } from './indexes.ts';
import type { ControllerKinds } from './controller-stores.ts';
import { liveDirectors, listPossibleVipHolders } from '../directors/live-directors.ts';

export interface ViewBuilderOptions {
  readonly kinds: ControllerKinds;
  readonly addressOwners: AddressOwners;
  /** Addresses that this process uses for the API server. */
  readonly apiServerAddresses: readonly IpAddress[];
}

/**
 * How soon a decision should follow a change. `soon`: a user changed something, or a slice is new. `later`: other
 * changes, such as an edited slice or a report of a director. These affect only statuses, and many result from our own
 * writes.
 */
export type Urgency = 'soon' | 'later';

/**
 * Supplies the input of the controller's decisions (`decide`), which is called the view. It follows the stores, notes
 * what has changed, and finds the objects of each VirtualService.
 */
export class ClusterViewBuilder {
  readonly #kinds: ControllerKinds;
  readonly #apiServerAddresses: readonly IpAddress[];
  readonly #storedVirtualServices = new StoredObjects<VirtualServiceResource>();
  readonly #storedRealServers = new StoredObjects<RealServerResource>();
  readonly #storedAddressPools = new StoredObjects<AddressPoolResource>();
  /** The Services and Gateways, by the key of their VirtualService. */
  readonly #owners: Map<ObjectKey, AddressOwner>;
  readonly #unsubscribe: readonly (() => void)[];
  #changed = noChanges();
  #context: ClusterContext | undefined;

  /** @param onChange called when something in the view has changed */
  constructor(
    { kinds, addressOwners, apiServerAddresses }: ViewBuilderOptions,
    onChange: (urgency: Urgency) => void,
  ) {
    this.#kinds = kinds;
    this.#apiServerAddresses = apiServerAddresses;
    this.#owners = new Map(addressOwners.list().map((owner) => [owner.key, owner]));
    this.#unsubscribe = [
      // Most of these changes are our own writes, or are followed by a change of a VirtualService.
      addressOwners.follow((key, owner) => {
        if (owner === undefined) this.#owners.delete(key);
        else this.#owners.set(key, owner);
        this.#changed.services.add(key);
        onChange('later');
      }),
      ...viewedKinds.map((name) => {
        const { store } = kinds[name] as WatchedKind<unknown>;
        return store.subscribe((change) => {
          if (change.kind === 'listed' && !this.#isFirstList(name)) return;
          const urgency = urgencyOf(name, change);
          if (urgency === undefined) return;
          this.#recordChange(name, change);
          onChange(urgency);
        });
      }),
    ];
  }

  close(): void {
    for (const unsubscribe of this.#unsubscribe) unsubscribe();
  }

  /** @param resynced VirtualServices that count as changed */
  build(resynced: readonly ObjectKey[] = []): ClusterLookup {
    const changed = this.#changed;
    for (const key of resynced) changed.services.add(key);
    this.#changed = noChanges();
    this.#context = this.#readContext(changed.kinds);
    return {
      context: this.#context,
      changed,
      everything: () => this.#everything(),
      objectsOf: (key) => this.#objectsOf(key),
      virtualAddressOf: (ip) => this.#kinds.virtualAddresses.store.get(virtualAddressName(ip))?.spec,
    };
  }

  #recordChange(name: ViewedKind, change: StoreChange<unknown>): void {
    const { kinds, services, addresses } = this.#changed;
    kinds.add(name);
    if (change.kind === 'listed') return;
    if (name === 'virtualAddresses') for (const ip of addressesOfRecordNames([change.key])) addresses.add(ip);
    if (name === 'virtualServices') {
      services.add(change.key);
      if (change.kind === 'removed') this.#storedVirtualServices.forget(change.key);
    }
    if (name === 'realServers') {
      const versions = beforeAndAfterOf(change) as readonly RealServerResource[];
      for (const key of versions.flatMap(realServerIndexes.virtualService)) services.add(key);
      if (change.kind === 'removed') this.#storedRealServers.forget(change.key);
    }
    if (name === 'realServerSlices') {
      const versions = beforeAndAfterOf(change) as readonly RealServerSliceResource[];
      for (const key of versions.flatMap(realServerSliceIndexes.virtualService)) services.add(key);
    }
  }

  #everything(): ServicesAndAddresses {
    const { virtualServices, realServers, realServerSlices, virtualAddresses } = this.#kinds;
    return {
      services: [
        ...virtualServices.store.keys(),
        ...[...realServers.store.values()].flatMap(realServerIndexes.virtualService),
        ...[...realServerSlices.store.values()].flatMap(realServerSliceIndexes.virtualService),
        ...this.#owners.keys(),
      ],
      addresses: addressesOfRecordNames([...virtualAddresses.store.keys()]),
    };
  }

  #objectsOf(key: ObjectKey): ServiceObjects {
    const { virtualServices, realServers, realServerSlices } = this.#kinds;
    const entry = virtualServices.store.entry(key);
    return {
      virtualService: entry && this.#storedVirtualServices.update(entry),
      realServers: entriesOfVirtualService(key, realServers.store).map((serverEntry) =>
        this.#storedRealServers.update(serverEntry),
      ),
      slices: entriesOfVirtualService(key, realServerSlices.store),
      owner: this.#owners.get(key),
    };
  }

  #readContext(changed: ReadonlySet<ViewedKind>): ClusterContext {
    const kinds = this.#kinds;
    const last = this.#context;
    // Returns a field of the last context, unless one of the kinds that it is made from has changed.
    const reuseOrMake = <Key extends keyof ClusterContext>(
      key: Key,
      names: readonly ViewedKind[],
      make: () => ClusterContext[Key],
    ): ClusterContext[Key] =>
      last === undefined || names.some((name) => changed.has(name)) ? make() : last[key];
    return {
      addressPools: reuseOrMake('addressPools', ['addressPools'], () =>
        this.#storedAddressPools.replaceAll(entriesOf(kinds.addressPools)),
      ),
      directors: reuseOrMake('directors', ['directors', 'nodes'], () =>
        liveDirectors(kinds.directors.store.values(), kinds.nodes.store),
      ),
      possibleHolders: reuseOrMake('possibleHolders', ['directors', 'nodes'], () =>
        listPossibleVipHolders(kinds.directors.store.values(), kinds.nodes.store),
      ),
      namespaceLabels: reuseOrMake(
        'namespaceLabels',
        ['namespaces'],
        () => new Map([...kinds.namespaces.store.values()].map(({ name, labels }) => [name, labels])),
      ),
      facts: reuseOrMake('facts', ['nodes', 'serviceCidrs', 'apiServerSlices'], () =>
        this.#facts(last?.facts),
      ),
      version: kinds.virtualServices.store.observedVersion,
      unreadableServices: new Set(unreadableKeys(kinds.virtualServices)),
      lacksAddressPools: unreadableKeys(kinds.addressPools).length > 0,
    };
  }

  /** Returns the same object for equal facts, because `plan` compares them by `===`. */
  #facts(last: DirectorFacts | undefined): DirectorFacts {
    const cluster = computeClusterFacts({
      nodes: this.#kinds.nodes.store.values(),
      serviceCidrs: this.#kinds.serviceCidrs.store.values(),
      apiServerSlices: this.#kinds.apiServerSlices.store.values(),
      apiServerAddresses: this.#apiServerAddresses,
    });
    if (last !== undefined && isEqualJson(last.cluster, cluster)) return last;
    // Host facts (uplinks, kernel modules) stay empty, because each director validates against its own.
    return { ownAddresses: [], uplinks: [], unavailableSchedulers: [], reservedCidrs: [], cluster };
  }

  #isFirstList(name: ViewedKind): boolean {
    const { state } = this.#kinds[name].store;
    return state.kind === 'synced' && state.listCount === 1;
  }
}

/** The kinds in a view. */
const viewedKinds = [
  'virtualServices',
  'realServers',
  'realServerSlices',
  'addressPools',
  'virtualAddresses',
  'directors',
  'nodes',
  'namespaces',
  'serviceCidrs',
  'apiServerSlices',
] as const satisfies readonly (keyof ControllerKinds)[];

type ViewedKind = (typeof viewedKinds)[number];

function noChanges() {
  return { kinds: new Set<ViewedKind>(), services: new Set<ObjectKey>(), addresses: new Set<IpAddress>() };
}

/** Returns undefined if the change does not affect the view. */
function urgencyOf(name: ViewedKind, change: StoreChange<unknown>): Urgency | undefined {
  switch (name) {
    case 'realServerSlices':
      // The first status of a VirtualService waits for its first slice.
      return change.kind === 'added' ? 'soon' : 'later';
    case 'virtualAddresses':
    case 'directors':
      return 'later';
    case 'virtualServices':
    case 'addressPools':
      return isStatusOnly(change) ? 'later' : 'soon';
    case 'realServers':
      // Decisions do not use its status.
      return isStatusOnly(change) ? undefined : 'soon';
    case 'nodes':
      // Heartbeats do not matter.
      return change.kind === 'changed' && isEqualJson(change.before, change.after) ? undefined : 'soon';
    case 'namespaces':
    case 'serviceCidrs':
    case 'apiServerSlices':
      return 'soon';
  }
}

/** Whether only the status has changed. The API server increases the generation when a spec changes. */
function isStatusOnly(change: StoreChange<unknown>): boolean {
  if (change.kind !== 'changed') return false;
  const { before, after } = change as { readonly before: WithGeneration; readonly after: WithGeneration };
  const { generation } = after.metadata;
  return generation !== undefined && generation === before.metadata.generation;
}

interface WithGeneration {
  readonly metadata: { readonly generation?: number };
}

/** Lists the objects of which no version could be parsed. */
function unreadableKeys<T>({ store }: WatchedKind<T>): readonly ObjectKey[] {
  return [...store.malformed.keys()].filter((key) => store.entry(key) === undefined);
}

function entriesOf<T, IndexName extends string>({ store }: WatchedKind<T, IndexName>) {
  return [...store.keys()].flatMap((key) => store.entry(key) ?? []);
}

/**
 * Returns the RealServers or slices that name a VirtualService. They are sorted by key, because the order of an index
 * changes with every write.
 */
function entriesOfVirtualService<T extends RealServerResource | RealServerSliceResource>(
  virtualService: ObjectKey,
  store: ReadableStore<T, 'virtualService'>,
): readonly StoreEntry<T>[] {
  const keys = store.byIndex('virtualService', virtualService).map(({ metadata }) => objectKey(metadata));
  return keys.toSorted().flatMap((key) => store.entry(key) ?? []);
}

function addressesOfRecordNames(names: readonly string[]): readonly IpAddress[] {
  return names.flatMap((name) => addressOfName(name) ?? []);
}
