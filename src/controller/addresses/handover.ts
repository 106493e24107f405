import { requestedAddresses, type AddressHolder, type VirtualServiceResource } from '#api';
import { formatTime, ipFamily, objectKey, type IpAddress, type ObjectKey } from '#base';
import { AddressRequestMatcher, compareByAge, doPortsOverlap, type AddressRecords } from '#plan';
import type { StoredObject } from '../stores/cluster-view.ts';
import type { FirstAddressesInput } from './first-addresses.ts';
import { hasUnknownVersion } from './released-addresses.ts';
import { storedStatus } from './stored-status.ts';

/**
 * Passes an address from a VirtualService that has left it to a successor, as after a rename. A successor is a
 * VirtualService of the same namespace that requests the address with overlapping ports. It takes the old holder's
 * place in the address record (VirtualAddress), and so gets the address like a VirtualService that is created again
 * under its old name. Returns the same object if nothing is passed on.
 */
export function passToSuccessors(input: FirstAddressesInput): AddressRecords {
  const { view, records, pools, nowMs } = input;
  const hasLeft = createHasLeftTest(input);
  const changedRecords: Record<string, AddressRecords[string]> = {};
  const listPredecessors = (
    // Returns the holders of `ip` whose place this VirtualService can take.
    { metadata, spec }: VirtualServiceResource,
    ip: IpAddress,
  ): readonly AddressHolder[] =>
    (changedRecords[ip] ?? records[ip])?.holders.filter(
      (holder) =>
        holder.namespace === metadata.namespace &&
        holder.name !== metadata.name &&
        hasLeft(holder, ip, objectKey(metadata)) &&
        holder.ports.some((held) => spec.ports.some((port) => doPortsOverlap(held, port))),
    ) ?? [];
  const successors = view.virtualServices
    .flatMap(({ withoutStatus: resource }) =>
      listWanted(resource, input).flatMap((ip) =>
        listPredecessors(resource, ip).length > 0 ? { resource, ip } : [],
      ),
    )
    .toSorted((a, b) => compareByAge(a.resource, b.resource));
  for (const { resource, ip } of successors) {
    const { namespace, name } = resource.metadata;
    const record = changedRecords[ip] ?? records[ip];
    const [first, ...others] = listPredecessors(resource, ip);
    if (record === undefined || first === undefined || pools.findAdmittingPool(ip, namespace) === undefined)
      continue;
    const isHolder = record.holders.some((holder) => holder.namespace === namespace && holder.name === name);
    const { ports, releasedAt = formatTime(nowMs) } = first;
    const holders = record.holders
      .filter((holder) => !others.includes(holder))
      .flatMap((holder) =>
        holder !== first ? holder : isHolder ? [] : { namespace, name, ports, releasedAt },
      );
    changedRecords[ip] = { ...record, holders };
  }
  return Object.keys(changedRecords).length === 0 ? records : { ...records, ...changedRecords };
}

/**
 * Returns the specific addresses that a VirtualService requests. A request for a pool that offers a node's address
 * counts too, unless the service already has another address of that family.
 */
function listWanted(
  { metadata, spec }: VirtualServiceResource,
  { pools, owners }: FirstAddressesInput,
): readonly IpAddress[] {
  return requestedAddresses(spec).flatMap((request) => {
    if (request.kind === 'fixed') return request.ip;
    const ip = pools.chooseNodeAddress(request.family, request.pool, metadata.namespace);
    const isOther = (grantedIp: IpAddress): boolean =>
      grantedIp !== ip && ipFamily(grantedIp) === request.family;
    return ip === undefined || owners.grantedTo(objectKey(metadata)).some(isOther) ? [] : ip;
  });
}

/**
 * Returns a test for whether a holder has left an address. The successor need not wait for directors, because they see
 * the holder leave before the successor arrives, and the address stays in its namespace. But if no controller saw the
 * holder's deletion, the holder may be about to be restored from a backup. A successor then waits, unless it belongs to
 * a Service or Gateway.
 */
function createHasLeftTest({
  view,
  records,
  pools,
  owners,
}: FirstAddressesInput): (holder: AddressHolder, ip: IpAddress, successor: ObjectKey) => boolean {
  let services: ReadonlyMap<ObjectKey, StoredObject<VirtualServiceResource>> | undefined;
  let requestMatcher: AddressRequestMatcher | undefined;
  return (holder, ip, successor) => {
    const key = objectKey(holder);
    services ??= new Map(view.virtualServices.map((service) => [service.entry.key, service]));
    const service = services.get(key);
    if (service === undefined) {
      // If its Service or Gateway (the owner) still exists, the VirtualService is about to be written again.
      if (view.unreadableServices.has(key) || owners.ownerAt(key) !== undefined) return false;
      if (owners.ownerAt(successor) !== undefined || !hasUnknownVersion(holder, view)) return true;
      // No controller saw the holder's deletion (`hasUnknownVersion`), so a restore from a backup may be under way. But
      // if the successor has a conflict in its status, or a director is still draining the address (`releasing`), the
      // holder really was deleted, because a restore causes neither.
      const stored = services.get(successor)?.entry.object;
      const conditions = stored === undefined ? [] : storedStatus(stored).status.conditions;
      return (
        conditions.some(({ reason }) => reason === 'Conflicted') ||
        view.possibleHolders.some(({ releasing }) => releasing.has(ip))
      );
    }
    return (
      holder.releasedAt !== undefined &&
      storedStatus(service.entry.object).status.addresses.every((address) => address.ip !== ip) &&
      !(requestMatcher ??= new AddressRequestMatcher(records, pools)).keepsAddress(service.withoutStatus, ip)
    );
  };
}
