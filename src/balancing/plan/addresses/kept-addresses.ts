/**
 * A VirtualService keeps a VIP that has left all pools. This file alone decides how such a VIP is announced: as by the
 * pool that had it last. VRRP, BGP and the choice of an interface all read the result.
 */
import { readLastPool, type AddressPoolResource, type VirtualAddressSpec } from '#api';
import { cacheSlot, compareIpAddresses, isEqualJson, type Caches, type IpAddress } from '#base';
import { findUplink } from '#host-network/pure';
import type { VirtualServiceKey } from '#ipvs/pure';
import type { AddressRecords, DesiredState, DirectorFacts, PlanInput } from '../types.ts';
import { keyRecords } from './address-records.ts';
import { compilePools, type Pools } from './pools.ts';

type LastPool = VirtualAddressSpec['lastPool'];

interface Surroundings {
  readonly pools: Pools;
  /** Undefined in the controller, which does not know the directors' subnets. */
  readonly uplinks: DirectorFacts['uplinks'] | undefined;
}

/**
 * Returns the `lastPool` for the record of a VIP.
 * @param records what is known of it, the most trusted first
 */
export function findLastPool(
  ip: IpAddress,
  records: readonly (VirtualAddressSpec | undefined)[],
  { pools, uplinks }: Surroundings,
): LastPool {
  const containing = pools.containing(ip);
  if (containing.length > 0) return containing.find(({ asLastPool }) => asLastPool !== undefined)?.asLastPool;
  const known = records.find((one) => one?.lastPool !== undefined)?.lastPool;
  if (known !== undefined) {
    const present = pools.get(known.name)?.asLastPool;
    return present !== undefined && kindOf(present) === kindOf(known) ? present : known;
  }
  if (uplinks === undefined) return undefined;
  // Records of 0.6.0 only name the pool, whose `announce` may have changed since. Neighbours must still find the VIP.
  const origin = pools.get(records.find((one) => one?.pool !== undefined)?.pool ?? '');
  const fits = origin?.isRouted === true ? findUplink(ip, uplinks) === undefined : origin?.isAnnouncedByL2;
  return fits === true ? origin?.asLastPool : undefined;
}

/** Whether the address of a record came from a pool with `announce.node`. Such an address is never kept. */
export function wasOfNode(record: Pick<VirtualAddressSpec, 'lastPool'> | undefined): boolean {
  return record?.lastPool !== undefined && kindOf(record.lastPool) === 'node';
}

/** Whether a service has a port of a node that no pool lists any more. A drain would refuse the host's own clients. */
export function isReturnedToHost(key: VirtualServiceKey, { allocations, accepted }: DesiredState): boolean {
  if (key.kind !== 'address' || !wasOfNode(allocations.addresses[key.vip])) return false;
  const pools = compileForAll(accepted.addressPools).containing(key.vip);
  return !pools.some(({ nodePorts }) => nodePorts?.includes(key.port));
}

/** Returns `l2`, `routed`, `node` or `none`. */
const kindOf = ({ announce }: NonNullable<LastPool>): string | undefined => announce.split('"')[1];

interface Kept extends NonNullable<LastPool> {
  readonly ip: IpAddress;
}

const lastPools = cacheSlot<readonly AddressPoolResource[]>(isEqualJson);

/** Returns the pools with the kept VIPs, for announcing them. No address may be assigned from these. */
export function listAnnouncingPools(
  { addressPools, addressRecords }: Pick<PlanInput, 'addressPools' | 'addressRecords'>,
  own: AddressRecords,
  caches: Caches,
): readonly AddressPoolResource[] {
  const pools = caches.memo(compileForAll, addressPools, {});
  const kept = caches.join(preferCluster, [
    caches.map(findKept, addressRecords, { pools }),
    caches.map(findOwnKept, keyRecords(own, caches), { pools }),
  ]);
  if (kept.size === 0) return addressPools;
  return caches.keep(lastPools, caches.memo(addKept, kept, { addressPools }));
}

const compileForAll = (resources: readonly AddressPoolResource[]): Pools =>
  compilePools(resources, undefined);

const preferCluster = (ofCluster: Kept | undefined, own: Kept | undefined) => ofCluster ?? own;
/** `Caches` keeps one map for each function. */
const findOwnKept: typeof findKept = (...args) => findKept(...args);

function findKept(
  { lastPool }: VirtualAddressSpec,
  key: string,
  { pools }: Pick<Surroundings, 'pools'>,
): Kept | undefined {
  const ip = key as IpAddress;
  if (lastPool === undefined || wasOfNode({ lastPool }) || pools.isFloating(ip)) return undefined;
  return pools.list.some(({ addresses }) => addresses.has(ip)) ? undefined : { ...lastPool, ip };
}

/** While its last pool exists and announces in the same way, a VIP follows edits of it, such as new peers. */
function addKept(
  kept: ReadonlyMap<string, Kept>,
  { addressPools }: Pick<PlanInput, 'addressPools'>,
): readonly AddressPoolResource[] {
  const added = new Map(addressPools.map((pool) => [pool, [...pool.spec.addresses]]));
  const sorted = [...kept.values()].toSorted((a, b) => compareIpAddresses(a.ip, b.ip));
  for (const vips of Map.groupBy(sorted, ({ name, announce }) => `${name} ${announce}`).values()) {
    const [first] = vips;
    const former = first && readLastPool(first);
    if (first === undefined || former === undefined) continue;
    const pool =
      [...added.keys()].find(
        ({ metadata, spec }) =>
          metadata.name === first.name && Object.keys(spec.announce ?? {})[0] === kindOf(first),
      ) ?? former;
    added.set(pool, [...(added.get(pool) ?? []), ...vips.map(({ ip }) => ({ first: ip, last: ip }))]);
  }
  return Array.from(added, ([pool, addresses]) => ({ ...pool, spec: { ...pool.spec, addresses } }));
}
