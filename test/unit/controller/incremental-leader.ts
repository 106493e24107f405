/** The controller's own way to decide, from stores and in parts, to be compared with one decision for everything. */
import assert from 'node:assert/strict';
import { virtualAddressName } from '#api';
import type { NodeRecord } from '#cluster';
import { ClusterDecisions } from '../../../src/controller/cluster-decisions.ts';
import type { Decisions } from '../../../src/controller/decide.ts';
import type { AbsentDirector } from '../../../src/controller/directors/absent-directors.ts';
import type { AddressOwner, AddressOwners } from '../../../src/controller/stores/address-owner.ts';
import type { ClusterView, StoredObject } from '../../../src/controller/stores/cluster-view.ts';
import type { ControllerKinds } from '../../../src/controller/stores/controller-stores.ts';
import { realServerIndexes, realServerSliceIndexes } from '../../../src/controller/stores/indexes.ts';
import { ClusterViewBuilder } from '../../../src/controller/stores/view-builder.ts';
import { Store, type StoreEntry, type StoreOptions } from '#kube';

/** What a view does not have. */
interface Surroundings {
  readonly directors: readonly StoreEntry<unknown>[];
  readonly nodes: ReadonlyMap<string, NodeRecord>;
  readonly nowMs: number;
  readonly absent: readonly AbsentDirector[];
}

function kindOf<T>(indexes: NonNullable<StoreOptions<T, string>['indexes']> = {}) {
  const store = new Store<T, string>({ indexes, onListenerError: (error) => assert.fail(String(error)) });
  return { store: store as Store<unknown, string> };
}

export class IncrementalLeader {
  /** The VirtualServices of the last decision. */
  scope: readonly string[] = [];
  readonly #kinds = {
    virtualServices: kindOf(),
    realServers: kindOf(realServerIndexes),
    realServerSlices: kindOf(realServerSliceIndexes),
    addressPools: kindOf(),
    virtualAddresses: kindOf(),
    directors: kindOf(),
    nodes: kindOf(),
    namespaces: kindOf(),
    serviceCidrs: kindOf(),
    apiServerSlices: kindOf(),
  };
  readonly #decisions: ClusterDecisions;
  readonly #builder: ClusterViewBuilder;
  #owners: ReadonlyMap<string, AddressOwner> = new Map();
  #onOwner: Parameters<AddressOwners['follow']>[0] = () => {};
  #version = 0;

  constructor(outdatedAtOnce?: number) {
    this.#decisions = new ClusterDecisions(outdatedAtOnce);
    const follow: AddressOwners['follow'] = (onChange) => {
      this.#onOwner = onChange;
      return () => {};
    };
    const kinds = this.#kinds as unknown as ControllerKinds;
    this.#builder = new ClusterViewBuilder(
      { kinds, addressOwners: { list: () => [], follow }, apiServerAddresses: [] },
      () => {},
    );
  }

  /** Brings the stores to the state of this view, decides, and compares the result with that for the whole view. */
  assertAgrees(whole: Decisions, view: ClusterView, surroundings: Surroundings): void {
    this.#follow(view, surroundings);
    const cluster = this.#builder.build();
    const { facts, version, unreadableServices } = view;
    const context = { ...cluster.context, facts, version, unreadableServices: new Set(unreadableServices) };
    const { services, next } = this.#decisions.update(
      { ...cluster, context },
      surroundings.nowMs,
      surroundings.absent,
    );
    this.scope = services;
    const { virtualServices, realServers, addressPools, records, hasOutdatedServices } = this.#decisions;
    if (hasOutdatedServices)
      for (const key of services) assert.deepEqual(virtualServices.get(key), whole.virtualServices.get(key));
    else assert.deepEqual(virtualServices, whole.virtualServices);
    assert.deepEqual(realServers, whole.realServers);
    assert.deepEqual(addressPools, whole.addressPools);
    assert.deepEqual(records, whole.state.allocations.addresses);
    assert.equal(next.wakeAtMs, whole.wakeAtMs);
    assert.ok(next.state.unstored.size <= whole.state.unstored.size);
  }

  #follow(view: ClusterView, { directors, nodes }: Surroundings): void {
    const entriesOf = (list: readonly StoredObject<unknown>[]) => list.map(({ entry }) => entry);
    const kinds = this.#kinds;
    sync(kinds.virtualServices.store, entriesOf(view.virtualServices));
    sync(kinds.realServers.store, entriesOf(view.realServers));
    sync(kinds.addressPools.store, entriesOf(view.addressPools));
    sync(kinds.realServerSlices.store, view.realServerSlices);
    sync(kinds.directors.store, directors);
    this.#syncObjects(kinds.nodes.store, [...nodes]);
    this.#syncObjects(
      kinds.namespaces.store,
      [...view.namespaceLabels].map(([name, labels]) => [name, { name, labels }]),
    );
    this.#syncObjects(
      kinds.virtualAddresses.store,
      [...view.virtualAddresses].map(([ip, spec]) => [virtualAddressName(ip), { spec }]),
    );
    const owners = new Map(view.addressOwners.map((owner) => [owner.key, owner]));
    for (const key of [...this.#owners.keys(), ...owners.keys()])
      if (this.#owners.get(key) !== owners.get(key)) this.#onOwner(key, owners.get(key));
    this.#owners = owners;
  }

  /** For objects without versions. */
  #syncObjects(store: Store<unknown, string>, objects: readonly (readonly [string, object])[]): void {
    const entries = objects.map(([key, object]) => {
      const known = store.entry(key);
      const isSame = known !== undefined && JSON.stringify(known.object) === JSON.stringify(object);
      return isSame ? known : { key, uid: key, resourceVersion: String(++this.#version), object };
    });
    sync(store, entries);
  }
}

function sync(store: Store<unknown, string>, entries: readonly StoreEntry<unknown>[]): void {
  const byKey = new Map(entries.map((entry) => [entry.key, entry]));
  store.replace({ resourceVersion: '0', entries: byKey, malformed: new Map(), isComplete: true });
}
