import { ipFamily, isInCidr, type IpAddress } from '#base';
import { routedVipDevice, type SysctlNeeds, type VipBinding } from '#host-network/pure';
import type { DirectorFacts, VirtualServicePlan } from '../types.ts';
import { isIntercepting } from '#api';

/** What one VirtualService needs from the host. */
export type ForwardingNeeds = Omit<
  SysctlNeeds,
  | 'hasRoutedHash'
  | 'hasRoutedRelay'
  | 'filtersForwarding'
  | 'isConntrackDemanded'
  | 'isFlooded'
  | 'reservedPages'
  | 'synchronizesConnections'
  | 'hasRoutedIpv4Vips'
  | 'uplinks'
> & {
  /** The VIPs with the scheduler `mh`, which chooses the same real server on every director. */
  readonly hashedVips: readonly IpAddress[];
  /** Whether directors relay its connections to each other, if relaying is turned on. */
  readonly hasRelayedPorts: boolean;
};

export function computeForwardingNeeds(
  { resource, services }: VirtualServicePlan,
  knownNeeds: Pick<ForwardingNeeds, 'hasSourceNat' | 'hasRelayedPorts'>,
): ForwardingNeeds {
  const { method } = resource.spec.forwarding;
  const nat = { IPv4: false, IPv6: false };
  const hasInterception = isIntercepting(resource.spec);
  let hasTunnel = false;
  let hasDirectRouting = false;
  for (const { service, family } of services) {
    // The method of the VirtualService counts even without real servers, so that the host is ready for the first one.
    const methods = new Set<string>([method]);
    for (const { config } of service.realServers.values()) methods.add(config.forwarding);
    nat[family] ||= methods.has('NAT');
    hasTunnel ||= methods.has('TUN');
    hasDirectRouting ||= methods.has('DR');
  }
  return {
    hasServices: services.length > 0,
    hasIpv4Nat: nat.IPv4,
    hasIpv6Nat: nat.IPv6,
    hasTunnel,
    hasDirectRouting,
    ...knownNeeds,
    hasInterception,
    hasInterceptionTunnel: hasInterception && hasTunnel && services.some(({ family }) => family === 'IPv4'),
    hashedVips:
      resource.spec.scheduler === 'mh' ? services.flatMap(({ claims }) => claims.map(({ vip }) => vip)) : [],
    // An SCTP service has several paths if it has several VIPs, and so more claims than ports.
    hasSctpPaths: services.some(
      ({ claims, ports }) =>
        claims.length > ports.length && claims.some(({ protocol }) => protocol === 'SCTP'),
    ),
  };
}

type NeedFlag = Exclude<keyof ForwardingNeeds, 'hashedVips'>;

/**
 * Lists the flags that are set and the VIPs with the scheduler `mh`, so that `Caches.tally` can merge them over all
 * services.
 */
export function listNeeds({ hashedVips, ...flags }: ForwardingNeeds): readonly (NeedFlag | IpAddress)[] {
  return [...(Object.keys(flags) as NeedFlag[]).filter((name) => flags[name]), ...hashedVips];
}

/** A set of the flags that any service has, and of all hashed VIPs. */
export type AllNeeds = ReadonlyMap<NeedFlag | IpAddress, unknown>;

/** What all services together need from the host. */
export function joinSysctlNeeds(
  needs: AllNeeds,
  bindings: readonly VipBinding[],
  facts: DirectorFacts,
): SysctlNeeds {
  // Whether a routed VIP has the scheduler `mh`. The only VIPs in `needs` are those with that scheduler.
  const hasRoutedHash = bindings.some(({ vip, device }) => device === routedVipDevice && needs.has(vip));
  return {
    hasServices: needs.has('hasServices'),
    hasIpv4Nat: needs.has('hasIpv4Nat'),
    hasIpv6Nat: needs.has('hasIpv6Nat'),
    hasTunnel: needs.has('hasTunnel'),
    hasDirectRouting: needs.has('hasDirectRouting'),
    hasSourceNat: needs.has('hasSourceNat'),
    hasInterception: needs.has('hasInterception'),
    hasInterceptionTunnel: needs.has('hasInterceptionTunnel'),
    filtersForwarding:
      facts.hasOtherFirewall === true ||
      facts.denyingChains?.some((chain) => chain.endsWith('FORWARD')) === true,
    isConntrackDemanded: isConntrackDemanded(needs, facts),
    isFlooded: facts.isFlooded === true,
    reservedPages: facts.reservedPages,
    synchronizesConnections: facts.synchronizesConnections === true,
    hasSctpPaths: needs.has('hasSctpPaths'),
    hasRoutedHash,
    hasRoutedRelay:
      isRelayComplete(facts) &&
      (!hasRoutedHash || needs.has('hasRelayedPorts')) &&
      // A VIP with `isDual` is announced on an uplink as well, and so does not count as routed here.
      bindings.some(({ device, isDual }) => device === routedVipDevice && isDual !== true),
    hasRoutedIpv4Vips: bindings.some(
      ({ vip, device }) => device === routedVipDevice && ipFamily(vip) === 'IPv4',
    ),
    uplinks: facts.uplinks.map(({ name }) => name),
  };
}

/** Whether the relay reaches every other director. */
function isRelayComplete({ failover, relay, uplinks }: DirectorFacts): boolean {
  const isOnLink = (ip: IpAddress) =>
    uplinks.some(({ subnets }) => subnets.some((subnet) => isInCidr(ip, subnet)));
  if (failover === undefined) return false;
  return relay === 'AcrossSubnets' || (relay === 'WithinSubnet' && failover.directors.every(isOnLink));
}

/**
 * Whether the firewall admits some service's packets only if conntrack keeps the connections of IPVS. That is so if it
 * admits only tracked new connections (`AdmitsOnlyNew`), or if there is NAT and it drops INVALID packets, by iptables
 * (`DropsInvalid`) or nftables (`NativeDropsInvalid`).
 */
function isConntrackDemanded(needs: AllNeeds, { conntrackStateRules = [] }: DirectorFacts): boolean {
  if (conntrackStateRules.includes('AdmitsOnlyNew')) return true;
  return (
    (needs.has('hasIpv4Nat') || needs.has('hasIpv6Nat')) &&
    (conntrackStateRules.includes('DropsInvalid') || conntrackStateRules.includes('NativeDropsInvalid'))
  );
}
