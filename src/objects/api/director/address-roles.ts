import type { Condition } from '../schema/conditions.ts';

/**
 * A `Master` gets all clients of a VIP, a `Standby` none, and a `Routed` director those that routers send it. An
 * `Excluded` one gets none, and `allowedNodes` keeps it from taking over.
 */
export type AddressRole = 'Master' | 'Standby' | 'Routed' | 'Excluded';

export const maxAddressRoles = 1000;

/**
 * The role of a director for a VIP, unless its status lists another one. So most directors list none.
 * @param owner the status of its condition Owner
 * @param isRouted whether the pool of the VIP has `announce.routed`
 */
export function usualRole(owner: Condition['status'] | undefined, isRouted: boolean): AddressRole {
  if (isRouted || owner === undefined) return 'Routed';
  return owner === 'True' ? 'Master' : 'Standby';
}
