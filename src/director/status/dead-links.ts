import { Caches, ipFamily, type IpAddress, type IpFamily } from '#base';
import { formatVips } from '#failover';
import { findUplink, isAnnouncingDevice } from '#host-network/pure';
import type { DesiredState, Uplink } from '#plan';
import { createCarrierTest } from '../host/uplink-monitor.ts';
import type { ReconcileResult } from './status-parts.ts';

export const noLinkReason = 'NoLink';

/**
 * Caches the result of `findDeadOnLinkVips`, because every reconcile needs it, and checking 10,000 VIPs would add 5 %
 * to the cost of an edit.
 */
const caches = new Caches();

/**
 * Returns the VIPs and `failover.gatewayAddresses` that cannot work on this director, each with the interface that is
 * down.
 */
export function findAddressesWithoutLink({
  desired,
  host,
  failover,
}: Pick<ReconcileResult, 'desired' | 'host' | 'failover'>): ReadonlyMap<IpAddress, string> {
  const hasCarrier = createCarrierTest(host.links);
  // `deadVrrpDevice` is the VRRP interface if it has no link. Each group is one VRRP instance with its VIPs.
  // `unreachable` are the shared addresses on other interfaces without a link.
  const { deadVrrpDevice, groups = [], unreachable = [] } = failover ?? {};
  return new Map([
    // Without a link on the VRRP interface, this director cannot become master, so it holds no shared VIP.
    ...(deadVrrpDevice === undefined
      ? []
      : groups.flatMap(({ vips }) => vips.map((vip) => [vip, deadVrrpDevice] as const))),
    ...caches.memo(findDeadOnLinkVips, desired.vips, { links: host.links }),
    ...findDeadRoutedVips({ desired, host, failover }, hasCarrier),
    ...unreachable.map(({ ip, device }) => [ip, device] as const),
  ]);
}

function findDeadOnLinkVips(
  vips: DesiredState['vips'],
  { links }: Pick<ReconcileResult['host'], 'links'>,
): readonly (readonly [IpAddress, string])[] {
  const hasCarrier = createCarrierTest(links);
  return vips
    .filter(({ device, announce }) => announce && !hasCarrier(device))
    .map(({ vip, device }) => [vip, device]);
}

/**
 * Finds the routed VIPs whose clients cannot arrive. These VIPs are on a dummy device, which never loses its link, so
 * they depend on the uplinks through which clients arrive.
 */
function findDeadRoutedVips(
  reconcile: Pick<ReconcileResult, 'desired' | 'host' | 'failover'>,
  hasCarrier: (device: string) => boolean,
): readonly (readonly [IpAddress, string])[] {
  // `uplinksThatWorked` have had a carrier at some time. `defaultDevices` are the interfaces of the default routes.
  const { uplinks, uplinksThatWorked, defaultDevices, defaultRoutes } = reconcile.host.uplinkHistory;
  const names = uplinks.map(({ name }) => name);
  if ([...names, ...defaultDevices.IPv4, ...defaultDevices.IPv6].every(hasCarrier)) return [];
  const routedVips = reconcile.desired.vips.filter(({ device }) => !isAnnouncingDevice(device));
  if (routedVips.length === 0) return [];
  // Returns the first of these interfaces if none of them has a carrier.
  const firstIfAllDown = (devices: readonly string[]): string | undefined =>
    devices.some(hasCarrier) ? undefined : devices[0];
  const findDeadPath = (family: IpFamily): string | undefined => {
    const routeDevices = defaultRoutes.flatMap((route) => (route.family === family ? route.devices : []));
    const path = [...defaultDevices[family], ...routeDevices];
    if (path.length > 0) return firstIfAllDown(path) ?? firstIfAllDown(uplinksThatWorked);
    return firstIfAllDown(listClientUplinks(reconcile)) ?? firstIfAllDown(names);
  };
  const deadDeviceByFamily = { IPv4: findDeadPath('IPv4'), IPv6: findDeadPath('IPv6') };
  return routedVips.flatMap(({ vip }) => {
    // While the interface of an on-link VIP is set down, the VIP is on the dummy device `lvs0`, like a routed one.
    const subnetUplinks = uplinks
      .filter((uplink) => findUplink(vip, [uplink]) !== undefined)
      .map(({ name }) => name);
    const device = firstIfAllDown(subnetUplinks) ?? deadDeviceByFamily[ipFamily(vip)];
    return device === undefined ? [] : [[vip, device] as const];
  });
}

/** Without a default route, clients arrive through the uplinks that have a router or no real servers. */
function listClientUplinks({
  desired,
  host,
  failover,
}: Pick<ReconcileResult, 'desired' | 'host' | 'failover'>): readonly string[] {
  const { uplinks, uplinksThatWorked } = host.uplinkHistory;
  // The interface of VRRP is in use even if it has never had a carrier.
  return uplinks
    .filter(({ name }) => uplinksThatWorked.includes(name) || name === failover?.deadVrrpDevice)
    .filter(
      (uplink) => host.nextHops.some((ip) => findUplink(ip, [uplink])) || !hasRealServers(uplink, desired),
    )
    .map(({ name }) => name);
}

function hasRealServers(uplink: Uplink, { services }: DesiredState): boolean {
  for (const { realServers } of services.values())
    for (const { key } of realServers.values()) if (findUplink(key.rip, [uplink]) !== undefined) return true;
  return false;
}

/** Returns sentences such as `eth2 has no link, so 192.0.2.10 cannot be reached on this director.` */
export function describeMissingLinks(addresses: Iterable<readonly [IpAddress, string]>): string {
  return [...Map.groupBy(addresses, ([, device]) => device)]
    .map(
      ([device, entries]) =>
        `${device} has no link, so ${formatVips(entries.map(([ip]) => ip))} cannot be reached on this director.`,
    )
    .join(' ');
}
