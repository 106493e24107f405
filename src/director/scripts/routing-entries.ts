import type { VirtualRoutingSpec } from '#api';
import { formatCidr, isInCidr, maskAddress, tryParseIpAddress, type Cidr, type IpAddress } from '#base';
import {
  isAnnouncingDevice,
  isOwnAddress,
  withdrawnVipLoopback,
  type ObservedAddress,
} from '#host-network/pure';

/** `route` or `rule`, followed by its arguments for ip(8). */
export type RoutingEntry = string;

/**
 * The routing protocol number of keepalived (RTPROT_KEEPALIVED). Our entries carry it too, so that we adopt those of a
 * keepalived that we replace, and delete no others.
 */
const protocol = '18';

/**
 * Returns the interface of each of this host's addresses that is announced to neighbours, which excludes `lo` and
 * `lvs0`.
 * @param previousDevices the last result. While keepalived restarts, the director parks a VIP on `lo`
 * (`withdrawnVipLoopback`), and the VIP then keeps its earlier interface in the result.
 */
export function mapAddressesToDevices(
  addresses: readonly ObservedAddress[],
  previousDevices: ReadonlyMap<IpAddress, string>,
): ReadonlyMap<IpAddress, string> {
  const parkedVips = addresses.filter(
    (address) => address.device === withdrawnVipLoopback && isOwnAddress(address, false),
  );
  const parkedIps = new Set(parkedVips.map(({ ip }) => ip));
  return new Map([
    ...[...previousDevices].filter(([ip]) => parkedIps.has(ip)),
    ...addresses
      .filter(({ device }) => isAnnouncingDevice(device))
      .map(({ ip, device }) => [ip, device] as const),
  ]);
}

/**
 * Lists the routes and rules that this host should have for the VIPs that it holds. Routes to subnets come first,
 * because the gateways of other routes are in them.
 * @param devices the result of `mapAddressesToDevices`
 */
export function computeRoutingEntries(
  specs: readonly VirtualRoutingSpec[],
  devices: ReadonlyMap<IpAddress, string>,
  addresses: readonly ObservedAddress[],
): readonly RoutingEntry[] {
  const heldSpecs = specs.filter(({ vip }) => devices.has(vip));
  const subnets = new Map<string, { readonly subnet: Cidr; readonly vip: IpAddress }>();
  for (const { vip, prefixLength } of heldSpecs) {
    if (prefixLength === undefined) continue;
    const subnet = { address: maskAddress(vip, prefixLength), prefixLength };
    const route = `${formatCidr(subnet)} dev ${devices.get(vip)}`;
    const isConnected = (hostAddress: ObservedAddress): boolean =>
      hostAddress.device === devices.get(vip) &&
      hostAddress.prefixLength <= prefixLength &&
      isInCidr(vip, {
        address: maskAddress(hostAddress.ip, hostAddress.prefixLength),
        prefixLength: hostAddress.prefixLength,
      });
    if (!subnets.has(route) && !addresses.some(isConnected)) subnets.set(route, { subnet, vip });
  }
  // A route through one of these subnets names the VIP as its source. The kernel would otherwise prefer any address
  // that is configured with a subnet, whereas the VIP is bound as a single address.
  const withSource = (route: string): string => {
    const gateway = tryParseIpAddress(/\bvia +(\S+)/.exec(route)?.[1] ?? '');
    const source = gateway && [...subnets.values()].find(({ subnet }) => isInCidr(gateway, subnet))?.vip;
    return source === undefined || /\bsrc /.test(route) ? route : `src ${source} ${route}`;
  };
  return [
    ...new Set([
      ...Array.from(subnets, ([route, { vip }]) => `route ${route} src ${vip}`),
      ...heldSpecs.flatMap(({ routes = [] }) => routes.map((route) => `route ${withSource(route)}`)),
      ...heldSpecs.flatMap(({ rules = [] }) => rules.map((rule) => `rule ${rule}`)),
    ]),
  ];
}

/**
 * Returns the arguments of ip(8). Adding an entry that already exists fails with EEXIST, so it is never added twice.
 */
export function listIpArguments(action: 'add' | 'del', entry: RoutingEntry): readonly string[] {
  const [kind, ...words] = entry.trim().split(/ +/);
  // The next hops of a multipath route must come last.
  const wordsWithProtocol = words.some((word) => /^proto(?:col)?$/.test(word))
    ? words
    : ['protocol', protocol, ...words];
  if (kind === 'route') return ['route', action === 'add' ? 'prepend' : action, ...wordsWithProtocol];
  const family = /\binet6\b|\b(?:from|to) +\S*:/.test(entry) ? '-6' : '-4';
  return [family, 'rule', action, ...wordsWithProtocol.filter((word) => !/^inet6?$/.test(word))];
}
