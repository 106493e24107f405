/**
 * A VirtualService keeps a VIP that has left all pools, which is called a kept VIP here. This file alone decides how
 * such a VIP is announced: in the same way as by the pool that had it last. VRRP, BGP and the choice of an interface
 * all read the result.
 */
import { readLastPool, type AddressPoolResource, type VirtualAddressSpec } from '#api';
import { cacheSlot, compareIpAddresses, isEqualJson, type Caches, type IpAddress } from '#base';
import { findUplink } from '#host-network/pure';
import type { VirtualServiceKey } from '#ipvs/pure';
import type { AddressRecords, DesiredState, DirectorFacts, PlanInput } from '../types.ts';
import { toRecordMap } from './address-records.ts';
import { compilePools, type Pools } from './pools.ts';

type LastPool = VirtualAddressSpec['lastPool'];

interface PoolContext {
  readonly pools: Pools;
  /** Undefined in the controller, which does not know the directors' subnets. */
  readonly uplinks: DirectorFacts['uplinks'] | undefined;
}

/**
 * Returns the `lastPool` for the record of a VIP: the name of the pool that announces it or did so last, and that
 * pool's `announce` as JSON.
 * @param records the existing records of the VIP, the most trusted first
 */
export function findLastPool(
  ip: IpAddress,
  records: readonly (VirtualAddressSpec | undefined)[],
  { pools, uplinks }: PoolContext,
): LastPool {
  const containing = pools.containing(ip);
  if (containing.length > 0) return containing.find(({ asLastPool }) => asLastPool !== undefined)?.asLastPool;
  const recordedPool = records.find((record) => record?.lastPool !== undefined)?.lastPool;
  if (recordedPool !== undefined) {
    const currentPool = pools.get(recordedPool.name)?.asLastPool;
    return currentPool !== undefined && announceKindOf(currentPool) === announceKindOf(recordedPool)
      ? currentPool
      : recordedPool;
  }
  if (uplinks === undefined) return undefined;
  // Records of release 0.6.0 have no `lastPool`. They only name the pool, whose `announce` may have changed since. The
  // pool's present `announce` is used only if clients can still reach the VIP with it. That holds for `l2`, and for
  // `routed` if the VIP is outside the subnets of the uplinks.
  const originalPool = pools.get(records.find((record) => record?.pool !== undefined)?.pool ?? '');
  const isAnnounceUsable =
    originalPool?.isRouted === true ? findUplink(ip, uplinks) === undefined : originalPool?.isAnnouncedByL2;
  return isAnnounceUsable === true ? originalPool?.asLastPool : undefined;
}

/** Whether the address of a record came from a pool with `announce.node`. Such an address is never kept. */
export function wasNodeAddress(record: Pick<VirtualAddressSpec, 'lastPool'> | undefined): boolean {
  return record?.lastPool !== undefined && announceKindOf(record.lastPool) === 'node';
}

/**
 * Whether an IPVS service is on a node's own address, at a port that no pool lists any more. Such a service must be
 * deleted without a drain. During a drain, IPVS would refuse the clients of the host's own program on that port.
 */
export function isReturnedToHost(key: VirtualServiceKey, { allocations, accepted }: DesiredState): boolean {
  if (key.kind !== 'address' || !wasNodeAddress(allocations.addresses[key.vip])) return false;
  const pools = compileWithoutLabels(accepted.addressPools).containing(key.vip);
  return !pools.some(({ nodePorts }) => nodePorts?.includes(key.port));
}

/** Returns the first key of the JSON text `announce`: `l2`, `routed`, `node` or `none`. */
const announceKindOf = ({ announce }: NonNullable<LastPool>): string | undefined => announce.split('"')[1];

interface KeptVip extends NonNullable<LastPool> {
  readonly ip: IpAddress;
}

const announcingPoolsSlot = cacheSlot<readonly AddressPoolResource[]>(isEqualJson);

/**
 * Returns the pools, with each kept VIP added to its last pool. The result is only for announcing VIPs, and no address
 * may be assigned from it.
 */
export function listAnnouncingPools(
  { addressPools, addressRecords }: Pick<PlanInput, 'addressPools' | 'addressRecords'>,
  ledgerRecords: AddressRecords,
  caches: Caches,
): readonly AddressPoolResource[] {
  const pools = caches.memo(compileWithoutLabels, addressPools, {});
  const kept = caches.join(preferCluster, [
    caches.map(findKept, addressRecords, { pools }),
    caches.map(findKeptInLedger, toRecordMap(ledgerRecords, caches), { pools }),
  ]);
  if (kept.size === 0) return addressPools;
  return caches.keep(announcingPoolsSlot, caches.memo(addKept, kept, { addressPools }));
}

const compileWithoutLabels = (resources: readonly AddressPoolResource[]): Pools =>
  compilePools(resources, undefined);

const preferCluster = (ofCluster: KeptVip | undefined, ofLedger: KeptVip | undefined) =>
  ofCluster ?? ofLedger;
/** `Caches` keeps one map for each function, so the second use of `findKept` needs a function of its own. */
const findKeptInLedger: typeof findKept = (...args) => findKept(...args);

function findKept(
  { lastPool }: VirtualAddressSpec,
  key: string,
  { pools }: Pick<PoolContext, 'pools'>,
): KeptVip | undefined {
  const ip = key as IpAddress;
  if (lastPool === undefined || wasNodeAddress({ lastPool }) || pools.isFloating(ip)) return undefined;
  return pools.list.some(({ addresses }) => addresses.has(ip)) ? undefined : { ...lastPool, ip };
}

/**
 * Adds the kept VIPs to their last pools. If that pool still exists and announces in the same way, the VIP follows its
 * edits, such as new peers. Otherwise the pool is rebuilt from the record.
 */
function addKept(
  kept: ReadonlyMap<string, KeptVip>,
  { addressPools }: Pick<PlanInput, 'addressPools'>,
): readonly AddressPoolResource[] {
  const addressesByPool = new Map(addressPools.map((pool) => [pool, [...pool.spec.addresses]]));
  const sorted = [...kept.values()].toSorted((a, b) => compareIpAddresses(a.ip, b.ip));
  for (const vips of Map.groupBy(sorted, ({ name, announce }) => `${name} ${announce}`).values()) {
    const [first] = vips;
    const rebuiltPool = first && readLastPool(first);
    if (first === undefined || rebuiltPool === undefined) continue;
    const pool =
      [...addressesByPool.keys()].find(
        ({ metadata, spec }) =>
          metadata.name === first.name && Object.keys(spec.announce ?? {})[0] === announceKindOf(first),
      ) ?? rebuiltPool;
    addressesByPool.set(pool, [
      ...(addressesByPool.get(pool) ?? []),
      ...vips.map(({ ip }) => ({ first: ip, last: ip })),
    ]);
  }
  return Array.from(addressesByPool, ([pool, addresses]) => ({ ...pool, spec: { ...pool.spec, addresses } }));
}
