import { addressOfName, apiVersion } from '#api';
import { objectKey, parseObjectKey, type ObjectKey } from '#base';
import {
  addressPoolType,
  directorType,
  realServerType,
  virtualAddressType,
  virtualServiceType,
} from '#cluster';
import type { ObjectReference, ReadableStore, ResourceType } from '#kube';
import type { AddressRecords } from '#plan';
import type { ControllerKinds } from '../stores/controller-stores.ts';

type SubjectKinds = Pick<ControllerKinds, 'virtualServices' | 'realServers' | 'addressPools' | 'directors'>;

/**
 * Finds the object on which to record an event about a work queue key. Users do not write VirtualAddresses, so their
 * events go to the VirtualService that holds the address.
 * @param records the specs of the VirtualAddress objects, by address
 * @param key such as `RealServer default/web`
 * @returns undefined if the object was deleted
 */
export function findEventSubject(
  kinds: SubjectKinds,
  records: AddressRecords,
  key: string,
): ObjectReference | undefined {
  const space = key.indexOf(' ');
  const name = key.slice(space + 1);
  switch (key.slice(0, space)) {
    case virtualServiceType.kind:
      return referTo(virtualServiceType, kinds.virtualServices.store, name);
    case realServerType.kind:
      return referTo(realServerType, kinds.realServers.store, name);
    case addressPoolType.kind:
      return referTo(addressPoolType, kinds.addressPools.store, name);
    case directorType.kind:
      return referTo(directorType, kinds.directors.store, name);
    case virtualAddressType.kind: {
      const ip = addressOfName(name);
      const [holder] = (ip && records[ip]?.holders) ?? [];
      return holder && referTo(virtualServiceType, kinds.virtualServices.store, objectKey(holder));
    }
    default:
      return undefined;
  }
}

function referTo<T>(
  { kind }: ResourceType,
  store: Pick<ReadableStore<T>, 'entry' | 'malformed'>,
  key: ObjectKey,
): ObjectReference | undefined {
  const entry = store.entry(key) ?? store.malformed.get(key);
  if (entry === undefined) return undefined;
  const { name, namespace } = parseObjectKey(key);
  return { apiVersion, kind, name, ...(namespace === undefined ? {} : { namespace }), uid: entry.uid };
}
