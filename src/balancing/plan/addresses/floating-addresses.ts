import { objectRefOf, type AddressPoolResource, type ObjectRef } from '#api';
import type { IpAddress, Problem } from '#base';
import type { RejectionList } from '../rejections.ts';
import type { AddressPolicy } from './address-policy.ts';
import type { Pools } from './pools.ts';

interface FloatingAddressContext {
  readonly pools: Pick<Pools, 'isManagedElsewhere'>;
  readonly policy: Pick<AddressPolicy, 'checkVip'>;
  readonly failover?: { readonly directors: readonly IpAddress[] } | undefined;
}

/**
 * Returns the floating addresses that the director may hold, each with its pool. Directors hold such an address without
 * a VirtualService. An invalid one gets a warning, and the rest of its pool stays in use.
 */
export function acceptFloatingAddresses(
  addressPools: readonly AddressPoolResource[],
  context: FloatingAddressContext,
  rejections: RejectionList,
): ReadonlyMap<IpAddress, ObjectRef> {
  const accepted = new Map<IpAddress, ObjectRef>();
  for (const pool of addressPools.toSorted((a, b) => (a.metadata.name < b.metadata.name ? -1 : 1))) {
    const object = objectRefOf(pool);
    for (const [index, ip] of (pool.spec.floatingAddresses ?? []).entries()) {
      const problem = findProblem(ip, context);
      if (problem !== undefined)
        rejections.warn({ object, path: ['spec', 'floatingAddresses', index], ...problem });
      else if (!accepted.has(ip)) accepted.set(ip, object);
    }
  }
  return accepted;
}

function findProblem(
  ip: IpAddress,
  { pools, policy, failover }: FloatingAddressContext,
): Problem | undefined {
  const rejection = policy.checkVip(ip);
  if (rejection !== undefined)
    return { reason: rejection.reason, message: `${ip} ${rejection.why}; it cannot be a floating address.` };
  if (failover?.directors.includes(ip) === true)
    return {
      reason: 'AddressOfPeer',
      message: `${ip} is an address of a director; it cannot be a floating address.`,
    };
  if (!pools.isManagedElsewhere(ip)) return undefined;
  return {
    reason: 'AddressOfHost',
    message:
      `${ip} does not fail over, because another program has added it to this host, or a pool with announce.none ` +
      'contains it. Remove it there. To take it over without a gap, list it in failover.adoptAddresses.',
  };
}
