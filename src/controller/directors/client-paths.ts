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
  /** The directors that get none of the clients, because other directors get them all. */
  readonly standbys: ReadonlySet<string>;
  /** Whether each VIP is on a VRRP master among the given directors, so that no other host gets its clients. */
  readonly isHeldByMaster: boolean;
  /** Whether one of the VIPs is on none of the given directors. */
  readonly isOrphaned: boolean;
  /**
   * Whether none of the given directors may take the orphaned VIP, so that it depends on a director that is drained or
   * absent.
   */
  readonly hasNoEligibleDirector?: boolean;
}

/** The result if nothing is known: every director may get clients. */
export const unknownPaths: ClientPaths = { standbys: new Set(), isHeldByMaster: false, isOrphaned: false };

/**
 * Finds out from the directors' roles for each VIP which of them get a service's clients.
 * @param directors the directors that work and are not in maintenance
 */
export function findClientPaths(
  directors: readonly LiveDirector[],
  addresses: readonly VirtualServiceStatusAddress[],
  routedPools: ReadonlySet<string>,
): ClientPaths {
  if (addresses.length === 0) return unknownPaths;
  const byVip = addresses.map((address) =>
    directors.map((director) => roleOf(director, address, routedPools)),
  );
  if (byVip.some((roles) => roles.every(getsNoClients)))
    return {
      ...unknownPaths,
      isOrphaned: true,
      hasNoEligibleDirector: byVip.some((roles) => roles.every((role) => role === 'Excluded')),
    };
  const standbys = directors.filter((_, at) => byVip.every((roles) => getsNoClients(roles[at])));
  return {
    standbys: new Set(standbys.map(({ name }) => name)),
    isHeldByMaster: byVip.every((roles) => roles.includes('Master')),
    isOrphaned: false,
  };
}

/** `Standby`: another director has the VIP. `Excluded`: this director may not take it. */
function getsNoClients(role: AddressRole | undefined): boolean {
  return role === 'Standby' || role === 'Excluded';
}

function roleOf(
  { vrrpMasterStatus, roles, unannouncedPools = [] }: LiveDirector,
  address: VirtualServiceStatusAddress,
  routedPools: ReadonlySet<string>,
): AddressRole {
  if (findUnannouncedVip(unannouncedPools, [address]) !== undefined) return 'Standby';
  // A Director's status lists the role only for VIPs where it differs from the default, and only for a limited number.
  // If the list is full, this VIP may be missing from it, so the director is assumed to get its clients, as for a
  // routed VIP.
  const isTruncated = (roles?.size ?? 0) >= maxAddressRoles;
  return (
    roles?.get(address.ip) ??
    defaultAddressRole(vrrpMasterStatus, isTruncated || routedPools.has(address.pool ?? ''))
  );
}
