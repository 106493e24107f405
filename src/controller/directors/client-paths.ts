import {
  maxAddressRoles,
  defaultAddressRole,
  findUnannouncedVip,
  type AddressRole,
  type VirtualServiceStatusAddress,
} from '#api';
import type { LiveDirector } from './live-directors.ts';

/** Which directors get the clients of one VirtualService. */
export interface ClientPaths {
  /** The directors that get none of them, while others get them all. */
  readonly standbys: ReadonlySet<string>;
  /** Whether each VIP is on a VRRP master among the given directors, so that no other host gets its clients. */
  readonly isHeld: boolean;
  /** Whether a VIP is on none of them. */
  readonly isOrphaned: boolean;
  /** Whether none of them may take that VIP, so that it depends on a director that is drained or absent. */
  readonly isForbidden?: boolean;
}

export const unknownPaths: ClientPaths = { standbys: new Set(), isHeld: false, isOrphaned: false };

/** @param directors those that work and are not in maintenance */
export function findClientPaths(
  directors: readonly LiveDirector[],
  addresses: readonly VirtualServiceStatusAddress[],
  routedPools: ReadonlySet<string>,
): ClientPaths {
  if (addresses.length === 0) return unknownPaths;
  const byVip = addresses.map((address) => directors.map((one) => roleOf(one, address, routedPools)));
  if (byVip.some((roles) => roles.every(getsNone)))
    return {
      ...unknownPaths,
      isOrphaned: true,
      isForbidden: byVip.some((roles) => roles.every((role) => role === 'Excluded')),
    };
  const standbys = directors.filter((_, at) => byVip.every((roles) => getsNone(roles[at])));
  return {
    standbys: new Set(standbys.map(({ name }) => name)),
    isHeld: byVip.every((roles) => roles.includes('Master')),
    isOrphaned: false,
  };
}

function getsNone(role: AddressRole | undefined): boolean {
  return role === 'Standby' || role === 'Excluded';
}

function roleOf(
  { owner, roles, unannouncedPools = [] }: LiveDirector,
  address: VirtualServiceStatusAddress,
  routedPools: ReadonlySet<string>,
): AddressRole {
  if (findUnannouncedVip(unannouncedPools, [address]) !== undefined) return 'Standby';
  // If the list is cut, the director may get these clients, and so may any other.
  const isCut = (roles?.size ?? 0) >= maxAddressRoles;
  return roles?.get(address.ip) ?? defaultAddressRole(owner, isCut || routedPools.has(address.pool ?? ''));
}
