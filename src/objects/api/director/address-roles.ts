import type { Condition } from '../schema/conditions.ts';

/**
 * The role of a director for one VIP. A `Master` gets all clients, a `Standby` none, and a `Routed` director those that
 * routers send it. An `Excluded` director gets none and cannot take over, because the `allowedNodes` of the pool do not
 * select it.
 */
export type AddressRole = 'Master' | 'Standby' | 'Routed' | 'Excluded';

/** The limit of entries in `status.addressRoles` of a Director. */
export const maxAddressRoles = 1000;

/**
 * Returns the default role of a director for a VIP. `status.addressRoles` of a Director lists only the exceptions, so
 * it is mostly empty.
 * @param ownerStatus the status of the director's condition `Owner`, which is True on the VRRP master and absent
 * without failover
 * @param isRouted whether the pool of the VIP has `announce.routed`
 */
export function defaultAddressRole(
  ownerStatus: Condition['status'] | undefined,
  isRouted: boolean,
): AddressRole {
  if (isRouted || ownerStatus === undefined) return 'Routed';
  return ownerStatus === 'True' ? 'Master' : 'Standby';
}
