import { readFileSync } from 'node:fs';
import type { DirectorConfiguration } from '#api';
import {
  compareText,
  ipBits,
  ipFamily,
  isInCidr,
  LvsError,
  maskAddress,
  type Cidr,
  type IpAddress,
} from '#base';
import {
  findUplink,
  vipAddressProtocol,
  withoutAdoptable,
  type HostChain,
  type ObservedAddress,
  type ObservedLink,
  type VipBinding,
} from '#host-network/pure';
import type { ClusterFacts, DirectorFacts, Uplink } from '#plan';

/**
 * What the director has observed of its host, together with its configuration. `knownUplinks` includes the uplinks that
 * are down, and `defaultDevices` are the interfaces of the default route. `conntrackStateRules` says how firewalls
 * treat the states of conntrack, for example whether they drop INVALID packets. `hasOtherFirewall` means a firewall
 * that our iptables rules cannot override.
 */
export interface HostFactsInput extends Pick<
  DirectorFacts,
  'knownUplinks' | 'defaultDevices' | 'hasOtherFirewall' | 'conntrackStateRules'
> {
  readonly links: readonly ObservedLink[];
  readonly addresses: readonly ObservedAddress[];
  readonly ownedVips: readonly VipBinding[];
  readonly nextHops: readonly IpAddress[];
  /** Desired VIPs that other hosts hold. */
  readonly addressesOfOthers: readonly IpAddress[];
  /** The chains in which other programs' iptables rules deny packets. */
  readonly denyingChains: readonly HostChain[];
  /** Whether a SYN flood is under way. @default false */
  readonly isSynFlooded?: boolean | undefined;
  /** Whether the kernel supports the macvlan devices through which pods on directors are reached. */
  readonly hasNodePaths?: boolean | undefined;
  /** The memory that the kernel keeps free for itself, in pages. */
  readonly reservedPages: number | undefined;
  readonly ftpPorts?: readonly number[] | undefined;
  /** The hosts with which keepalived holds an election. A removed director stays in this list for a while. */
  readonly vrrpPeers?: readonly IpAddress[] | undefined;
  readonly synchronizesConnections: boolean;
  readonly unavailableSchedulers: readonly string[];
  readonly configuration: DirectorConfiguration;
  /** Undefined where there is no cluster. */
  readonly cluster?: ClusterFacts | undefined;
}

/**
 * Computes the host facts that the desired state depends on: the host's own addresses, and its uplinks with their
 * subnets.
 * @throws LvsError LVS_LINK_MISSING when the configuration names an interface that does not exist.
 */
export function computeDirectorFacts(input: HostFactsInput): DirectorFacts {
  const { addresses, links, ownedVips, configuration } = input;
  // The director marks its VIPs with an address protocol number. An address in the ledger (`ownedVips`) remains a VIP
  // even if it was re-added manually without that mark, because it may be serving.
  const unmarkedIps = new Set(
    addresses.filter(({ protocol }) => protocol !== vipAddressProtocol).map(({ ip }) => ip),
  );
  const unmarkedVipKeys = new Set(
    ownedVips.filter(({ vip }) => unmarkedIps.has(vip)).map(({ vip, device }) => `${vip} ${device}`),
  );
  const isOwnedVip = ({ ip, device, protocol }: ObservedAddress): boolean =>
    protocol === vipAddressProtocol || unmarkedVipKeys.has(`${ip} ${device}`);
  // The addresses of `failover.adoptAddresses`, which the director takes over as VIPs, are not the host's own either.
  const hostAddresses = withoutAdoptable(addresses, configuration.failover).filter(
    (address) => !isOwnedVip(address),
  );
  const uplinks = computeUplinks(links, hostAddresses, configuration);
  // The interface of each pod has a link-local address, which can be neither a VIP nor a real server.
  const usableAddresses = hostAddresses.filter(
    ({ ip, device }) => !isLinkLocal(ip) || uplinks.some(({ name }) => name === device),
  );
  return {
    ownAddresses: [...new Set(usableAddresses.map((address) => address.ip))].toSorted(),
    additionalAddresses: input.cluster === undefined ? listSecondaryAddresses(hostAddresses, uplinks) : [],
    directReturnAddresses:
      (input.cluster ?? configuration.failover?.directors) === undefined
        ? []
        : listLoopbackVips(hostAddresses, uplinks),
    uplinks,
    knownUplinks: input.knownUplinks,
    // A single configured uplink leads to the clients, wherever the default route is.
    defaultDevices: configuration.uplinks?.length === 1 ? undefined : input.defaultDevices,
    nextHops: input.nextHops,
    addressesOfOthers: input.addressesOfOthers,
    ...describeFirewalls(input),
    isFlooded: input.isSynFlooded,
    hasNodePaths: input.hasNodePaths,
    otherDirectors: listOtherDirectors(input, hostAddresses),
    failover: describeFailover(configuration, input.cluster),
    reservedPages: input.reservedPages,
    ftpPorts: input.ftpPorts,
    vrrpPeers: input.vrrpPeers,
    synchronizesConnections: input.synchronizesConnections,
    relay: configuration.failover?.relay,
    synchronizesSourceNat: configuration.failover?.synchronizeSourceNAT,
    unavailableSchedulers: input.unavailableSchedulers,
    reservedCidrs: configuration.reservedCIDRs,
    hasPacketRules: configuration.netfilter !== 'Off',
    hasPrometheus: configuration.prometheus !== undefined,
    scripts: (configuration.scripts ?? []).map(({ name }) => name),
    cluster: input.cluster,
  };
}

/**
 * Describes the host's firewalls for the plan. If the configuration forbids the director to open a firewall
 * (`leavesFirewallAlone`), all our packets pass through that firewall's rules. The firewall is then assumed to drop the
 * packets that conntrack finds invalid.
 */
function describeFirewalls({
  configuration,
  denyingChains,
  conntrackStateRules,
  hasOtherFirewall,
}: HostFactsInput): Partial<DirectorFacts> {
  if (configuration.firewall === 'Manage' || denyingChains.every((chain) => chain.endsWith('PREROUTING')))
    return { denyingChains, conntrackStateRules, hasOtherFirewall };
  return {
    denyingChains,
    conntrackStateRules: [...(conntrackStateRules ?? []), 'DropsInvalid'],
    hasOtherFirewall: true,
    leavesFirewallAlone: true,
  };
}

/** Returns the list of all directors with their failover settings, or undefined if there is no other director. */
export function describeFailover(
  { failover }: DirectorConfiguration,
  cluster?: ClusterFacts,
): DirectorFacts['failover'] {
  const directors = cluster === undefined ? failover?.directors : cluster.peers?.map(({ ip }) => ip);
  if (directors === undefined || directors.length < 2) return undefined;
  return {
    directors,
    gatewayAddresses: failover?.gatewayAddresses ?? [],
    ...(failover?.instances && { instances: failover.instances.map(({ addresses }) => addresses) }),
    isFromFiles: cluster === undefined,
  };
}

/** Lists the addresses of an uplink's subnet that are only on `lo`, where a DR or TUN server has its VIPs. */
function listLoopbackVips(
  addresses: readonly ObservedAddress[],
  uplinks: readonly Uplink[],
): readonly IpAddress[] {
  const ipsOnOtherDevices = new Set(addresses.flatMap(({ ip, device }) => (device === 'lo' ? [] : [ip])));
  return addresses
    .map(({ ip }) => ip)
    .filter((ip) => !ipsOnOtherDevices.has(ip) && findUplink(ip, uplinks) !== undefined)
    .toSorted();
}

function listOtherDirectors(
  { cluster, configuration }: Pick<HostFactsInput, 'cluster' | 'configuration'>,
  hostAddresses: readonly ObservedAddress[],
): readonly IpAddress[] | undefined {
  const all = cluster === undefined ? configuration.failover?.directors : cluster.directorAddresses;
  return all?.filter((ip) => !hostAddresses.some((address) => address.ip === ip));
}

/**
 * Lists the secondary addresses of uplinks: a /32 or /128 next to a subnet address, or a second address in the same
 * IPv4 subnet. VRRP daemons and network configurations add VIPs in this way, while the primary address is the host's
 * own.
 */
function listSecondaryAddresses(
  addresses: readonly ObservedAddress[],
  uplinks: readonly Uplink[],
): readonly IpAddress[] {
  return addresses
    .filter(({ ip, prefixLength, family, device }, index) => {
      if (!uplinks.some(({ name }) => name === device)) return false;
      const isSingle = prefixLength === (family === 'IPv4' ? 32 : 128);
      return addresses.some(
        (other, otherIndex) =>
          other.device === device &&
          other.family === family &&
          (isSingle
            ? other.prefixLength < prefixLength && !isLinkLocal(other.ip)
            : // The kernel lists the first address of an IPv4 network first.
              family === 'IPv4' &&
              otherIndex < index &&
              other.prefixLength === prefixLength &&
              isInCidr(ip, { address: maskAddress(other.ip, prefixLength), prefixLength })),
      );
    })
    .map(({ ip }) => ip)
    .toSorted();
}

/** Lists the uplinks. An address of `failover.interfaces` that is in none of their subnets counts as a subnet. */
export function computeUplinks(
  links: readonly ObservedLink[],
  hostAddresses: readonly ObservedAddress[],
  configuration: DirectorConfiguration,
): readonly Uplink[] {
  const found = findUplinks(links, hostAddresses, configuration);
  const uplinks = new Map(found.map((uplink) => [uplink.name, uplink]));
  for (const { name, addresses } of configuration.failover?.interfaces ?? []) {
    const link = links.find((candidate) => candidate.name === name && candidate.isUp);
    const outsideAddresses = addresses.filter((ip) => findUplink(ip, found) === undefined);
    if (link === undefined || outsideAddresses.length === 0) continue;
    const added = outsideAddresses.map((address) => ({ address, prefixLength: ipBits(ipFamily(address)) }));
    uplinks.set(name, { name, mtu: link.mtu, subnets: [...(uplinks.get(name)?.subnets ?? []), ...added] });
  }
  return [...uplinks.values()];
}

function findUplinks(
  links: readonly ObservedLink[],
  hostAddresses: readonly ObservedAddress[],
  configuration: DirectorConfiguration,
): readonly Uplink[] {
  const configured = configuration.uplinks;
  if (configured === undefined) {
    return links
      .filter((link) => link.isUp && link.hasArp)
      .map((link) => ({ name: link.name, mtu: link.mtu, subnets: subnetsOf(link.name, hostAddresses) }))
      .filter((uplink) => uplink.subnets.length > 0)
      .toSorted((a, b) => compareText(a.name, b.name));
  }
  return configured.map(({ interface: name, cidrs }) => {
    const link = links.find((candidate) => candidate.name === name);
    if (link === undefined) {
      throw new LvsError(
        'LVS_LINK_MISSING',
        `The uplink "${name}" of the configuration does not exist on this host.`,
        {
          subject: name,
          hint: `Interfaces here: ${links.map((candidate) => candidate.name).join(', ')}.`,
        },
      );
    }
    return { name, mtu: link.mtu, subnets: cidrs ?? subnetsOf(name, hostAddresses) };
  });
}

/** Lists the subnets of a device. Host prefixes (/32, /128) and link-local networks are skipped: they hold no VIPs. */
function subnetsOf(device: string, addresses: readonly ObservedAddress[]): readonly Cidr[] {
  const subnets = new Map<string, Cidr>();
  for (const { ip, prefixLength, family, device: addressDevice } of addresses) {
    if (addressDevice !== device || prefixLength === (family === 'IPv4' ? 32 : 128)) continue;
    const subnet = { address: maskAddress(ip, prefixLength), prefixLength };
    if (isLinkLocal(subnet.address)) continue;
    subnets.set(`${subnet.address}/${prefixLength}`, subnet);
  }
  return [...subnets.values()];
}

const linkLocal4 = { address: '169.254.0.0', prefixLength: 16 } as Cidr;
const linkLocal6 = { address: 'fe80::', prefixLength: 10 } as Cidr;

/** Returns the ports on which `ip_vs_ftp` listens, or none if the module is not loaded. */
export function readFtpPorts(): readonly number[] {
  try {
    const helpers = readFileSync('/proc/net/ip_vs_app', 'utf8');
    return [...helpers.matchAll(/^TCP +(\d+) +\d+ +ftp\b/gm)].map(([, port]) => Number(port));
  } catch {
    return [];
  }
}

export function isLinkLocal(ip: IpAddress): boolean {
  return isInCidr(ip, linkLocal4) || isInCidr(ip, linkLocal6);
}
