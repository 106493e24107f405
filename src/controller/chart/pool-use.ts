import { addressOfName } from '#api';
import { isInIpRange, isLvsError, parseIpRange, type IpRange } from '#base';
import { fieldsOf, listOf } from '#cluster';
import type { KubeObject } from '#kube';

/**
 * Whether a service or a floating IP depends on an AddressPool that the Helm values no longer list. An address does not
 * count if a newer pool has taken it over, as in a rename, or if it was allocated from another pool. Pure.
 *
 * @param remainingPools the pools that the values still list
 * @param records all VirtualAddresses
 */
export function hasAddressesInUse(
  pool: KubeObject,
  remainingPools: readonly KubeObject[],
  records: readonly KubeObject[],
): boolean {
  const floating = remainingPools
    .flatMap((other) => rangesOf(other, 'floatingAddresses'))
    .map(({ first }) => first);
  if (rangesOf(pool, 'floatingAddresses').some(({ first }) => !floating.includes(first))) return true;
  const poolRanges = rangesOf(pool, 'addresses');
  const takenOver = remainingPools
    .filter(
      ({ metadata }) => String(metadata['creationTimestamp']) > String(pool.metadata['creationTimestamp']),
    )
    .flatMap((other) => rangesOf(other, 'addresses'));
  const rangesByPool = new Map(
    remainingPools.map((other) => [other.metadata.name, rangesOf(other, 'addresses')]),
  );
  return records.some(({ metadata, spec }) => {
    const ip = addressOfName(metadata.name);
    const isIn = (ranges: readonly IpRange[] = []): boolean =>
      ip !== undefined && ranges.some((range) => isInIpRange(ip, range));
    // `holders` are the VirtualServices that have or had the address, and `pool` is the pool that it came from.
    const { holders, pool: origin } = fieldsOf(spec);
    const isHeld = listOf(holders).some((holder) => fieldsOf(holder)['releasedAt'] === undefined);
    return isHeld && isIn(poolRanges) && !isIn(takenOver) && !isIn(rangesByPool.get(String(origin)));
  });
}

function rangesOf({ spec }: KubeObject, field: 'addresses' | 'floatingAddresses'): readonly IpRange[] {
  return listOf(fieldsOf(spec)[field]).flatMap((text) => {
    try {
      return [parseIpRange(String(text))];
    } catch (error) {
      // The API server accepts a range that ends before it begins.
      if (isLvsError(error)) return [];
      throw error;
    }
  });
}
