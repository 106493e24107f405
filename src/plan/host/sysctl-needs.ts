import { ipFamily, type IpAddress } from '../../base/index.ts';
import { routedVipDevice, type SysctlNeeds, type VipBinding } from '../../host-network/pure.ts';
import type { DirectorFacts, VirtualServiceDraft } from '../types.ts';
import { isIntercepting } from '../../api/index.ts';

/** What one VirtualService needs from the host. */
export type ForwardingNeeds = Omit<
  SysctlNeeds,
  | 'hasRoutedHash'
  | 'filtersForwarding'
  | 'isFlooded'
  | 'reservedPages'
  | 'synchronizesConnections'
  | 'hasRoutedIpv4Vips'
  | 'uplinks'
> & {
  /** The VIPs with the scheduler `mh`, which chooses the same real server on every director. */
  readonly hashedVips: readonly IpAddress[];
};

export function computeForwardingNeeds(
  { resource, services }: VirtualServiceDraft,
  hasSourceNat: boolean,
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
    hasSourceNat,
    hasInterception,
    hasInterceptionTunnel: hasInterception && hasTunnel && services.some(({ family }) => family === 'IPv4'),
    hashedVips:
      resource.spec.scheduler === 'mh' ? services.flatMap(({ claims }) => claims.map(({ vip }) => vip)) : [],
    hasSctpPaths: services.some(
      ({ claims, ports }) =>
        claims.length > ports.length && claims.some(({ protocol }) => protocol === 'SCTP'),
    ),
  };
}

/** What all services together need from the host. */
export function joinSysctlNeeds(
  needs: readonly ForwardingNeeds[],
  bindings: readonly VipBinding[],
  facts: DirectorFacts,
): SysctlNeeds {
  const some = (name: Exclude<keyof ForwardingNeeds, 'hashedVips'>): boolean =>
    needs.some((of) => of[name] === true);
  const hashedVips = new Set(needs.flatMap((of) => of.hashedVips));
  return {
    hasServices: some('hasServices'),
    hasIpv4Nat: some('hasIpv4Nat'),
    hasIpv6Nat: some('hasIpv6Nat'),
    hasTunnel: some('hasTunnel'),
    hasDirectRouting: some('hasDirectRouting'),
    hasSourceNat: some('hasSourceNat'),
    hasInterception: some('hasInterception'),
    hasInterceptionTunnel: some('hasInterceptionTunnel'),
    filtersForwarding:
      facts.hasOtherFirewall === true ||
      facts.denyingChains?.some((chain) => chain.endsWith('FORWARD')) === true,
    isFlooded: facts.isFlooded === true,
    reservedPages: facts.reservedPages,
    synchronizesConnections: facts.synchronizesConnections === true,
    hasSctpPaths: some('hasSctpPaths'),
    hasRoutedHash: bindings.some(({ vip, device }) => device === routedVipDevice && hashedVips.has(vip)),
    hasRoutedIpv4Vips: bindings.some(
      ({ vip, device }) => device === routedVipDevice && ipFamily(vip) === 'IPv4',
    ),
    uplinks: facts.uplinks.map(({ name }) => name),
  };
}
