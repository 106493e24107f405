import type { RealServerResource, RealServerSliceResource, VirtualServiceResource } from '#api';
import { cacheSlot, emptyMap, objectKey, type Caches } from '#base';
import type { KeyedResources, Resources } from '../types.ts';

const lastServerOrder = cacheSlot<Servers>(haveSameKeys);

/** Keys the lists of a source that has no stores. */
export function keyResources(resources: Resources, caches: Caches): KeyedResources {
  const {
    virtualServices,
    realServers,
    realServerSlices,
    pendingVirtualServices = [],
    addressRecords,
  } = resources;
  return {
    virtualServices: caches.keyed(keyOfService, virtualServices),
    realServers: caches.keyed(keyOfServer, realServers),
    realServerSlices: realServerSlices && caches.keyed(keyOfSlice, realServerSlices),
    pendingVirtualServices: caches.keyed(keyOfPending, pendingVirtualServices),
    serverOrder: caches.memo(numberServers, caches.keep(lastServerOrder, realServers), {}),
    addressRecords: addressRecords === undefined ? emptyMap : new Map(Object.entries(addressRecords)),
  };
}

const keyOfService = ({ metadata }: VirtualServiceResource): string => objectKey(metadata);
const keyOfPending = ({ metadata }: VirtualServiceResource): string => objectKey(metadata);
const keyOfServer = ({ metadata }: RealServerResource): string => objectKey(metadata);
const keyOfSlice = ({ metadata }: RealServerSliceResource): string => objectKey(metadata);

type Servers = readonly RealServerResource[];

const numberServers = (list: Servers) => new Map(list.map((one, place) => [keyOfServer(one), place]));

function haveSameKeys(a: Servers, b: Servers): boolean {
  return (
    a.length === b.length &&
    a.every((one, at) => one === b[at] || keyOfServer(one) === keyOfServer(b[at] ?? one))
  );
}

/** Returns a function that lists the values at its first call, because most reconciles need no list. */
export function listLazily<Value>(map: ReadonlyMap<string, Value>): () => readonly Value[] {
  let list: readonly Value[] | undefined;
  return () => (list ??= [...map.values()]);
}
