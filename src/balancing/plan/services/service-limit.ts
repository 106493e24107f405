import { objectRefOf } from '#api';
import { formatNumber, objectKey } from '#base';
import { ownerName, type AcceptedAddresses } from '../addresses/address-records.ts';
import type { RejectionList } from '../rejections.ts';
import type { AddressRecords } from '../types.ts';

/**
 * The limits on pairs of a VIP and a port, on a director and in one namespace (tenant). Each pair is an IPVS service,
 * or an iptables rule with `portGrouping: Together`.
 */
export const maxServices = { total: 80_000, perTenant: 40_000 };

/**
 * Rejects the VirtualServices that would exceed the limit, before their services are computed. The ports that the
 * address records show as already accepted stay, so that no service is lost to a new one, or to an upgrade from a
 * release without a limit.
 * @param claimants the VirtualServices with the addresses that they should get, oldest first
 * @param options.hasTenants whether a single namespace must leave room for others
 */
export function limitServices(
  claimants: readonly AcceptedAddresses[],
  { records, hasTenants }: { readonly records: AddressRecords; readonly hasTenants: boolean },
  rejections: RejectionList,
): readonly AcceptedAddresses[] {
  if (claimants.reduce((sum, claimant) => sum + sizeOf(claimant), 0) <= maxServices.perTenant)
    return claimants;
  const recordedSizes = new Map<string, number>();
  for (const holder of Object.values(records).flatMap(({ holders }) => holders))
    if (holder.releasedAt === undefined) add(recordedSizes, objectKey(holder), holder.ports.length);
  const acceptedSizeOf = (claimant: AcceptedAddresses) =>
    Math.min(sizeOf(claimant), recordedSizes.get(ownerName(claimant.resource)) ?? 0);
  const usedByNamespace = new Map<string, number>();
  let total = 0;
  const use = ({ resource }: AcceptedAddresses, count: number): void => {
    add(usedByNamespace, resource.metadata.namespace, count);
    total += count;
  };
  for (const claimant of claimants) use(claimant, acceptedSizeOf(claimant));
  return claimants.filter((claimant) => {
    const { namespace } = claimant.resource.metadata;
    const growth = sizeOf(claimant) - acceptedSizeOf(claimant);
    const isNamespaceFull =
      hasTenants && (usedByNamespace.get(namespace) ?? 0) + growth > maxServices.perTenant;
    if (growth === 0 || (!isNamespaceFull && total + growth <= maxServices.total)) {
      use(claimant, growth);
      return true;
    }
    const limit = isNamespaceFull
      ? `namespace ${namespace} would have more than ${formatNumber(maxServices.perTenant)}`
      : `a director would have more than ${formatNumber(maxServices.total)}`;
    rejections.reject({
      object: objectRefOf(claimant.resource),
      path: ['spec', 'ports'],
      reason: 'TooManyEntries',
      message: `With its ${formatNumber(sizeOf(claimant))} pairs of VIP and port, ${limit}; use fewer VIPs, or endPort for ranges of ports.`,
    });
    return false;
  });
}

function sizeOf({ resource, addresses }: AcceptedAddresses): number {
  return addresses.length * resource.spec.ports.length;
}

function add(counts: Map<string, number>, key: string, count: number): void {
  counts.set(key, (counts.get(key) ?? 0) + count);
}
