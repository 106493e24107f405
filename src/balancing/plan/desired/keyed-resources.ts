import type { RealServerResource, RealServerSliceResource, VirtualServiceResource } from '#api';
import { cacheSlot, cutCommonEnds, emptyMap, isSameList, objectKey, type Caches } from '#base';
import type { KeyedResources, Resources } from '../types.ts';

const lastServerOrder = cacheSlot<{ list: Servers; order: ReadonlyMap<string, number> }>();

/**
 * Turns lists of objects into maps by `namespace/name`, for a source of objects that does not keep such maps itself.
 */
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
    serverOrder: serverPositionsOf(realServers, caches),
    addressRecords: addressRecords === undefined ? emptyMap : new Map(Object.entries(addressRecords)),
  };
}

/**
 * Each of these four functions has the same code on purpose. `Caches` keeps one result for each function, so each use
 * needs its own.
 */
const keyOfService = ({ metadata }: VirtualServiceResource): string => objectKey(metadata);
const keyOfPending = ({ metadata }: VirtualServiceResource): string => objectKey(metadata);
const keyOfServer = ({ metadata }: RealServerResource): string => objectKey(metadata);
const keyOfSlice = ({ metadata }: RealServerSliceResource): string => objectKey(metadata);

type Servers = readonly RealServerResource[];

/**
 * Returns the position of each RealServer in the list. The result keeps its identity while no object comes, goes or
 * moves.
 */
function serverPositionsOf(list: Servers, caches: Caches): ReadonlyMap<string, number> {
  const slot = caches.slot(lastServerOrder);
  const order =
    slot.last !== undefined && haveSameKeys(slot.last.list, list)
      ? slot.last.order
      : new Map(list.map((server, place) => [keyOfServer(server), place]));
  return (slot.last = { list, order }).order;
}

function haveSameKeys(a: Servers, b: Servers): boolean {
  if (a === b || a.length !== b.length) return a === b;
  const [changedInA, changedInB] = cutCommonEnds(a, b);
  return isSameList(changedInA.map(keyOfServer), changedInB.map(keyOfServer));
}

/** Returns a function that lists the values at its first call, because most reconciles need no list. */
export function listLazily<Value>(map: ReadonlyMap<string, Value>): () => readonly Value[] {
  let list: readonly Value[] | undefined;
  return () => (list ??= [...map.values()]);
}
