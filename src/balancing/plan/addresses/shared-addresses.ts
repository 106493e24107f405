import type { IpAddress } from '#base';
import { requestedAddresses, type AddressRequest, type VirtualServiceResource } from '#api';

/**
 * The addresses that VirtualServices share by a key (`sharedAs`). The requests with one key form a group. Each group
 * gets the address that most of its members already have on record, and on a tie that of the oldest. VirtualServices
 * that are only now joining the group count only if no member has an address, so they cannot move a member to another
 * address.
 */
export class SharedAddresses {
  readonly #addresses = new Map<string, IpAddress>();

  /**
   * @param virtualServices oldest first
   * @param recordedOf the recorded addresses that satisfy the requests of a VirtualService, by index
   * @param isMember whether a VirtualService is known to have joined its groups already
   */
  constructor(
    virtualServices: readonly VirtualServiceResource[],
    recordedOf: (resource: VirtualServiceResource) => ReadonlyMap<number, IpAddress>,
    isMember: (resource: VirtualServiceResource) => boolean,
  ) {
    const memberCounts = new Map<string, Map<IpAddress, number>>();
    const joinerCounts = new Map<string, Map<IpAddress, number>>();
    for (const resource of virtualServices) {
      if (resource.spec.addresses?.some(({ sharedAs }) => sharedAs !== undefined) !== true) continue;
      const recorded = recordedOf(resource);
      const groups = isMember(resource) ? memberCounts : joinerCounts;
      for (const [index, request] of requestedAddresses(resource.spec).entries()) {
        const group = groupOf(resource, request);
        const ip = recorded.get(index);
        if (group === undefined || ip === undefined) continue;
        const counts = groups.get(group) ?? new Map<IpAddress, number>();
        groups.set(group, counts.set(ip, (counts.get(ip) ?? 0) + 1));
      }
    }
    for (const [group, counts] of new Map([...joinerCounts, ...memberCounts])) {
      const maxCount = Math.max(...counts.values());
      const found = [...counts].find(([, count]) => count === maxCount);
      if (found !== undefined) this.#addresses.set(group, found[0]);
    }
  }

  /** @returns undefined if the request has no key, or no other request with this key has an address */
  find(resource: VirtualServiceResource, request: AddressRequest): IpAddress | undefined {
    const group = groupOf(resource, request);
    return group === undefined ? undefined : this.#addresses.get(group);
  }

  /** Records the address that the first member of a group was assigned. */
  add(resource: VirtualServiceResource, request: AddressRequest, ip: IpAddress): void {
    const group = groupOf(resource, request);
    if (group !== undefined) this.#addresses.set(group, ip);
  }
}

/** Returns undefined if the request has no `sharedAs` key. */
function groupOf(
  { metadata: { namespace } }: VirtualServiceResource,
  request: AddressRequest,
): string | undefined {
  if (request.kind === 'fixed' || request.sharedAs === undefined) return undefined;
  return [namespace, request.family, request.pool ?? '', request.sharedAs].join(' ');
}
