import type {
  AddressPoolResource,
  RealServerResource,
  RealServerSliceResource,
  VirtualAddressSpec,
  VirtualServiceResource,
} from '#api';
import type { IpAddress, ObjectKey } from '#base';
import type { StoreEntry } from '#kube';
import type { DirectorFacts, NamespaceLabels } from '#plan';
import type { LiveDirector } from '../directors/live-directors.ts';
import type { AddressOwner } from './address-owner.ts';

/** A stored object of ours, and the part of it that decisions use. */
export interface StoredObject<R> {
  /** The object as stored, with its status. */
  readonly entry: StoreEntry<R>;
  /** The object without its status. It keeps its identity while the spec is unchanged. */
  readonly withoutStatus: R;
  /** The version in which this spec was first seen. */
  readonly specVersion: string;
}

/** The state that concerns all VirtualServices. A list stays the same object while nothing in it changes. */
export interface ClusterContext {
  readonly addressPools: readonly StoredObject<AddressPoolResource>[];
  /** The directors on ready nodes. */
  readonly directors: readonly LiveDirector[];
  /** All directors that may have virtual addresses in their kernels. */
  readonly possibleHolders: readonly LiveDirector[];
  readonly namespaceLabels: NamespaceLabels;
  /** What the planning of services (`plan`) must know about the cluster's nodes and networks. */
  readonly facts: DirectorFacts;
  /** The view contains every change of VirtualServices up to this resource version. Undefined if that is not known. */
  readonly version: string | undefined;
  /** VirtualServices that exist, but without any version that could be parsed. */
  readonly unreadableServices: ReadonlySet<ObjectKey>;
  /** Whether `addressPools` lacks an AddressPool because no version of it could be parsed. @default false */
  readonly lacksAddressPools?: boolean;
}

/**
 * The cluster as one decision (a run of the controller's `decide`) sees it: all of it, or some VirtualServices with
 * everything that affects them.
 */
export interface ClusterView extends ClusterContext {
  readonly virtualServices: readonly StoredObject<VirtualServiceResource>[];
  readonly realServers: readonly StoredObject<RealServerResource>[];
  readonly realServerSlices: readonly StoreEntry<RealServerSliceResource>[];
  /** The stored specs of the VirtualAddress objects, which record who holds each address. */
  readonly virtualAddresses: ReadonlyMap<IpAddress, VirtualAddressSpec>;
  /** The Services of type LoadBalancer and the Gateways, also those of other programs. */
  readonly addressOwners: readonly AddressOwner[];
  /** The addresses of the VirtualServices that the view leaves out. */
  readonly otherAddresses?: Pick<ReadonlySet<string>, 'has'>;
}

/** The objects that name one VirtualService, which itself may not exist. */
export interface ServiceObjects {
  readonly virtualService: StoredObject<VirtualServiceResource> | undefined;
  readonly realServers: readonly StoredObject<RealServerResource>[];
  readonly slices: readonly StoreEntry<RealServerSliceResource>[];
  readonly owner: AddressOwner | undefined;
}

/** The keys of some VirtualServices, and some virtual addresses. */
export interface ServicesAndAddresses {
  readonly services: Iterable<ObjectKey>;
  readonly addresses: Iterable<IpAddress>;
}

/** The stores, from which a decision takes only what it needs. Valid until they change. */
export interface ClusterLookup {
  readonly context: ClusterContext;
  /** What has changed since the last lookup, apart from the context. */
  readonly changed: ServicesAndAddresses & { readonly kinds?: ReadonlySet<string> };
  everything(): ServicesAndAddresses;
  objectsOf(key: ObjectKey): ServiceObjects;
  /** Returns the stored spec of an address's VirtualAddress. */
  virtualAddressOf(ip: IpAddress): VirtualAddressSpec | undefined;
}

/** Caches the stored objects of one kind, so that `withoutStatus` of each keeps its identity while its spec is unchanged. */
export class StoredObjects<
  R extends { readonly metadata: { readonly generation?: number }; readonly status?: unknown },
> {
  #last = new Map<ObjectKey, StoredObject<R>>();

  /** Updates these objects, and forgets all others. */
  replaceAll(entries: readonly StoreEntry<R>[]): readonly StoredObject<R>[] {
    this.#last = new Map(entries.map((entry) => [entry.key, this.update(entry)]));
    return [...this.#last.values()];
  }

  update(entry: StoreEntry<R>): StoredObject<R> {
    const last = this.#last.get(entry.key);
    if (last?.entry === entry) return last;
    const { generation } = entry.object.metadata;
    const isSameSpec =
      last?.entry.uid === entry.uid &&
      generation !== undefined &&
      last.entry.object.metadata.generation === generation;
    const { status: _written, ...withoutStatus } = entry.object;
    const updated = isSameSpec
      ? { ...last, entry }
      : { entry, withoutStatus: withoutStatus as unknown as R, specVersion: entry.resourceVersion };
    this.#last.set(entry.key, updated);
    return updated;
  }

  forget(key: ObjectKey): void {
    this.#last.delete(key);
  }
}
