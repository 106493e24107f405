import { objectRefOf, requestedAddresses } from '#api';
import type { DirectorFacts, ObjectProblem } from '../types.ts';
import type { AcceptedAddresses } from './address-records.ts';
import type { Pools } from './pools.ts';

/**
 * Warns of VIPs that cannot fail over properly between directors that run from files: the address of a director itself,
 * and an address that each director chooses from a pool on its own.
 */
export function warnOfFailoverAddresses(
  { resource, addresses }: AcceptedAddresses,
  { failover }: Pick<DirectorFacts, 'failover'>,
  pools: Pick<Pools, 'isManagedElsewhere'>,
): readonly ObjectProblem[] {
  if (failover?.isFromFiles !== true) return [];
  const location = { object: objectRefOf(resource), path: ['spec', 'addresses'] };
  const requestedIps = requestedAddresses(resource.spec).map(
    (request) => request.kind === 'fixed' && request.ip,
  );
  return addresses.flatMap(({ ip }) => {
    // An address that another program binds on the host is never added by a master, so it does no harm.
    if (failover.directors.includes(ip) && !pools.isManagedElsewhere(ip))
      return {
        ...location,
        reason: 'AddressOfPeer',
        message:
          `${ip} is in failover.directors. A master that adds it no longer hears that director, and both become ` +
          'masters of all VIPs. Choose another address.',
      };
    if (requestedIps.includes(ip)) return [];
    return {
      ...location,
      reason: 'AllocatedSeparately',
      message:
        `Each director allocates from the pool on its own, so a failover may replace ${ip} or give it to another ` +
        'service. Write the address of the master as "ip" on all directors.',
    };
  });
}
