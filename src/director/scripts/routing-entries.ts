import type { VirtualRoutingSpec } from '#api';
import { formatCidr, isInCidr, maskAddress, tryParseIpAddress, type Cidr, type IpAddress } from '#base';
import { isAnnouncedOn, isOwnAddress, withdrawnVipDevice, type ObservedAddress } from '#host-network/pure';

/** `route` or `rule`, followed by its arguments for ip(8). */
export type RoutingEntry = string;

/** keepalived's mark (RTPROT_KEEPALIVED). Its entries become ours in a takeover, and no others are deleted. */
const protocol = '18';

/**
 * Returns the interface of each address on a link of this host.
 * @param before the last result. An address keeps its interface while it waits on `lo` for keepalived
 */
export function locateAddresses(
  addresses: readonly ObservedAddress[],
  before: ReadonlyMap<IpAddress, string>,
): ReadonlyMap<IpAddress, string> {
  const waiting = addresses.filter((one) => one.device === withdrawnVipDevice && isOwnAddress(one, false));
  const isWaiting = new Set(waiting.map(({ ip }) => ip));
  return new Map([
    ...[...before].filter(([ip]) => isWaiting.has(ip)),
    ...addresses.filter(({ device }) => isAnnouncedOn(device)).map(({ ip, device }) => [ip, device] as const),
  ]);
}

/** Lists what this host should have. Subnets come first, because the gateways of other routes are in them. */
export function computeEntries(
  specs: readonly VirtualRoutingSpec[],
  devices: ReadonlyMap<IpAddress, string>,
  addresses: readonly ObservedAddress[],
): readonly RoutingEntry[] {
  const held = specs.filter(({ vip }) => devices.has(vip));
  const subnets = new Map<string, { readonly subnet: Cidr; readonly vip: IpAddress }>();
  for (const { vip, prefixLength } of held) {
    if (prefixLength === undefined) continue;
    const subnet = { address: maskAddress(vip, prefixLength), prefixLength };
    const route = `${formatCidr(subnet)} dev ${devices.get(vip)}`;
    const isConnected = (own: ObservedAddress): boolean =>
      own.device === devices.get(vip) &&
      own.prefixLength <= prefixLength &&
      isInCidr(vip, { address: maskAddress(own.ip, own.prefixLength), prefixLength: own.prefixLength });
    if (!subnets.has(route) && !addresses.some(isConnected)) subnets.set(route, { subnet, vip });
  }
  // The kernel would prefer any address with a subnet to the VIP, which has none.
  const withSource = (route: string): string => {
    const gateway = tryParseIpAddress(/\bvia +(\S+)/.exec(route)?.[1] ?? '');
    const source = gateway && [...subnets.values()].find(({ subnet }) => isInCidr(gateway, subnet))?.vip;
    return source === undefined || /\bsrc /.test(route) ? route : `src ${source} ${route}`;
  };
  return [
    ...new Set([
      ...Array.from(subnets, ([route, { vip }]) => `route ${route} src ${vip}`),
      ...held.flatMap(({ routes = [] }) => routes.map((route) => `route ${withSource(route)}`)),
      ...held.flatMap(({ rules = [] }) => rules.map((rule) => `rule ${rule}`)),
    ]),
  ];
}

/** Returns the arguments of ip(8). An entry that exists already is refused with EEXIST, and not added twice. */
export function listArguments(action: 'add' | 'del', entry: RoutingEntry): readonly string[] {
  const [kind, ...words] = entry.trim().split(/ +/);
  // The next hops of a multipath route must come last.
  const marked = words.some((word) => /^proto(?:col)?$/.test(word))
    ? words
    : ['protocol', protocol, ...words];
  if (kind === 'route') return ['route', action === 'add' ? 'prepend' : action, ...marked];
  const family = /\binet6\b|\b(?:from|to) +\S*:/.test(entry) ? '-6' : '-4';
  return [family, 'rule', action, ...marked.filter((word) => !/^inet6?$/.test(word))];
}
