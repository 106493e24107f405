import { listNodePoolAddresses } from '#api';
import { objectKey, type IpAddress, type ObjectKey } from '#base';
import type { AddressRecords } from '#plan';
import type {
  ClusterLookup,
  ServicesAndAddresses,
  ClusterView,
  ServiceObjects,
} from '../stores/cluster-view.ts';
import {
  hasSharingKey,
  namespaceOf,
  serverAddresses,
  wantedAddresses,
  type Footprints,
} from './footprints.ts';

/**
 * The VirtualServices and addresses that one decision (a run of `decide`) covers. Both are sorted, so that no result
 * depends on the order of changes.
 */
export interface Scope {
  readonly services: ReadonlyMap<ObjectKey, ServiceObjects>;
  readonly addresses: ReadonlySet<IpAddress>;
}

interface LastDecisions {
  /** The specs of the VirtualAddress objects, which record who holds each address. */
  readonly records: AddressRecords;
  /** The addresses and RealServers that each VirtualService had at its last decision. */
  readonly footprints: Footprints;
}

/**
 * Extends some services and addresses to a scope that nothing outside affects. A service adds the addresses that it has
 * or names, and an address adds the services that hold it. A sharing key (`sharedAs`), or a pool's limit per namespace,
 * adds all services of the namespace.
 */
export function findScope(
  parts: readonly ServicesAndAddresses[],
  cluster: ClusterLookup,
  { records, footprints }: LastDecisions,
): Scope {
  const services = new Map<ObjectKey, ServiceObjects>();
  const addresses = new Set<IpAddress>();
  const namespaces = new Set<string>();
  // The loop below also visits the keys that are added meanwhile.
  const keys = new Set(parts.flatMap((part) => [...part.services]));
  const addAddress = (ip: IpAddress): void => {
    if (addresses.has(ip)) return;
    addresses.add(ip);
    for (const record of [records[ip], cluster.virtualAddressOf(ip)])
      for (const holder of record?.holders ?? []) keys.add(objectKey(holder));
  };
  const hasLimits = cluster.context.addressPools.some(
    ({ withoutStatus }) => withoutStatus.spec.maxAddressesPerNamespace !== undefined,
  );
  for (const part of parts) for (const ip of part.addresses) addAddress(ip);
  // Any service may ask for the address of a node without naming it.
  for (const ip of listNodePoolAddresses(
    cluster.context.addressPools.map(({ withoutStatus }) => withoutStatus),
  ))
    addAddress(ip);
  for (const key of keys) {
    const objects = cluster.objectsOf(key);
    const footprint = footprints.get(key);
    // A deleted service is in the scope too, and its footprint says which addresses it had.
    services.set(key, objects);
    for (const ip of [...(footprint?.addresses ?? []), ...wantedAddresses(objects)]) addAddress(ip);
    for (const ip of serverAddresses(objects)) if (records[ip] !== undefined) addAddress(ip);
    const namespace = namespaceOf(key);
    if (
      namespaces.has(namespace) ||
      !(hasLimits || footprint?.hasSharingKey === true || hasSharingKey(objects))
    )
      continue;
    namespaces.add(namespace);
    for (const neighbour of footprints.keysIn(namespace)) keys.add(neighbour);
  }
  return {
    services: pickEntries([...keys].toSorted(), (key) => services.get(key)),
    addresses: new Set([...addresses].toSorted()),
  };
}

/**
 * Returns the input of `decide` for a scope.
 * @param records the decided records of the whole cluster
 */
export function viewOfScope(
  { services, addresses }: Scope,
  cluster: ClusterLookup,
  records: AddressRecords,
): ClusterView {
  const all = [...services.values()];
  return {
    ...cluster.context,
    virtualServices: all.flatMap(({ virtualService }) => virtualService ?? []),
    realServers: all.flatMap(({ realServers }) => realServers),
    realServerSlices: all.flatMap(({ slices }) => slices),
    addressOwners: all.flatMap(({ owner }) => owner ?? []),
    virtualAddresses: pickEntries(addresses, (ip) => cluster.virtualAddressOf(ip)),
    // The addresses that are taken, but lie outside the scope.
    otherAddresses: { has: (ip) => records[ip] !== undefined && !addresses.has(ip as IpAddress) },
  };
}

/** The entries for those of the keys that have a value. */
export function pickEntries<Key, Value>(
  keys: Iterable<Key>,
  get: (key: Key) => Value | undefined,
): Map<Key, Value> {
  const picked = new Map<Key, Value>();
  for (const key of keys) {
    const value = get(key);
    if (value !== undefined) picked.set(key, value);
  }
  return picked;
}
