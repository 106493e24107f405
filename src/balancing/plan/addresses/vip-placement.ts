import { ipFamily, type IpAddress } from '#base';
import { findUplink, routedVipDevice, type VipBinding } from '#host-network/pure';
import type { DesiredState, DirectorFacts } from '../types.ts';
import type { Pools } from './pools.ts';
import type { VipFault } from './vip-faults.ts';

/** `knownUplinks` also has the uplinks that are down, and `defaultDevices` are the interfaces of the default route. */
type UplinkFacts = Pick<DirectorFacts, 'uplinks' | 'knownUplinks' | 'defaultDevices'>;
type PoolAnnouncements = Pick<Pools, 'isRouted' | 'isAnnouncedByL2'>;

/**
 * Chooses the device of a VIP. Inside the subnet of an uplink, the VIP is bound to that uplink and announced:
 * neighbours resolve it by ARP or NDP, and a dummy device replies neither to an IPv6 solicitation nor, with
 * arp_ignore=1, to an ARP request. The longest prefix wins, then the order of the uplinks. A VIP of an L2 pool is
 * announced outside the subnets too. Any other VIP is routed to us and bound to `lvs0`.
 */
export function placeVip(vip: IpAddress, facts: UplinkFacts, pools: PoolAnnouncements): VipBinding {
  const routed = { vip, device: routedVipDevice, announce: false };
  if (pools.isRouted(vip)) return routed;
  const device =
    findUplink(vip, facts.uplinks)?.name ??
    (pools.isAnnouncedByL2(vip) ? chooseUplink(vip, facts) : undefined);
  return device === undefined ? routed : { vip, device, announce: true };
}

/**
 * Returns the bindings of a service's VIP. One that is announced outside the subnets is on `lvs0` as well (`isDual`),
 * because routers may have a route for it to any director instead of resolving it.
 */
export function placeServedVip(
  vip: IpAddress,
  facts: UplinkFacts,
  pools: PoolAnnouncements,
): readonly VipBinding[] {
  const binding = placeVip(vip, facts, pools);
  const isInSubnet =
    (findUplink(vip, facts.uplinks) ?? findUplink(vip, facts.knownUplinks ?? [])) !== undefined;
  if (!binding.announce || isInSubnet) return [binding];
  return [
    { vip, device: routedVipDevice, announce: false, isDual: true },
    { ...binding, isDual: true },
  ];
}

/** Returns the VIPs of L2 pools that have no uplink. They stay on `lvs0`, where clients with a route still get them. */
export function listVipsWithoutUplink(
  bindings: readonly VipBinding[],
  pools: PoolAnnouncements,
): readonly IpAddress[] {
  return bindings.flatMap(({ vip, announce, isDual }) =>
    !announce && isDual !== true && pools.isAnnouncedByL2(vip) && !pools.isRouted(vip) ? [vip] : [],
  );
}

export function findUnannouncedVips({ acceptedServices }: DesiredState): readonly VipFault[] {
  return acceptedServices.vipsWithoutUplink.map((vip) => ({
    ip: vip,
    severity: 'error',
    reason: 'NoUplinkForAddress',
    message:
      `${vip} is not announced. Its pool has announce.l2, but it is in the subnet of no uplink, and no default ` +
      "route singles one out. Add its network to uplinks[].cidrs in the director's configuration. If routers " +
      'have a route for it, use announce.routed instead.',
  }));
}

/**
 * Chooses the uplink for a VIP outside all subnets. Such a VIP is usually in a second subnet that the router has on the
 * same LAN. That router also gets the responses, so the default route shows the uplink. Returns undefined if there are
 * several candidates.
 */
function chooseUplink(
  vip: IpAddress,
  { uplinks, knownUplinks = uplinks, defaultDevices }: UplinkFacts,
): string | undefined {
  // While its own interface is down, the VIP must not move to another network.
  const knownUplink = findUplink(vip, knownUplinks);
  if (knownUplink !== undefined) return knownUplink.name;
  const names = knownUplinks.map(({ name }) => name);
  const towardsRouter = defaultDevices?.[ipFamily(vip)] ?? [];
  const candidates =
    towardsRouter.length === 0 ? names : names.filter((name) => towardsRouter.includes(name));
  return candidates.length === 1 ? candidates[0] : undefined;
}
