import { ipFamily, isInCidr, type Cidr, type IpAddress } from '../../base/index.ts';
import type { HostWideRules, MssClamp, PacketRules, PortSpan, VipClaim } from '../../host-network/pure.ts';
import type { RealServerConfig } from '../../ipvs/pure.ts';
import type { Pools } from '../addresses/pools.ts';
import { segmentSize, tunnelMtu } from './tunnel-mtu.ts';
import type { AcceptedServices, DirectorFacts, ServiceDraft, Uplink, VirtualServiceDraft } from '../types.ts';

/** A director notes the kind of a VirtualService's owner here, because its last good state keeps no owner references. */
export const ownerKindAnnotation = 'networking.lvs-operator.io/owner-kind';

/** The iptables rules of one VirtualService. */
export type PacketRulesPart = Required<
  Omit<
    PacketRules,
    | 'acceptIn'
    | 'answers'
    | 'ftp'
    | 'hasLegacyMarks'
    | 'hasNodePaths'
    | 'openVips'
    | 'passing'
    | 'peers'
    | 'syncSources'
    | 'sharedVips'
    | 'sourceVips'
    | 'untrackedPeers'
    | 'uplinks'
  >
>;

/** A service without real servers uses the method of its VirtualService, as it does for the sysctls. */
function usesNat({ resource }: VirtualServiceDraft, { service }: ServiceDraft): boolean {
  if (service.realServers.size === 0) return resource.spec.forwarding.method === 'NAT';
  return [...service.realServers.values()].some(({ config }) => config.forwarding === 'NAT');
}

export function usesDirectReturn(
  realServers: ReadonlyMap<string, { readonly config: Pick<RealServerConfig, 'forwarding'> }>,
): boolean {
  return [...realServers.values()].some(({ config }) => config.forwarding !== 'NAT');
}

const spanOf = ({ vip, protocol, port, endPort }: PortSpan): PortSpan => ({ vip, protocol, port, endPort });

interface PartInput {
  readonly uplinks: readonly Uplink[];
  readonly hasSourceNat: boolean;
  readonly ownAddresses: ReadonlySet<string>;
}

export function computePacketRulesPart(
  filled: VirtualServiceDraft,
  { uplinks, hasSourceNat, ownAddresses }: PartInput,
): PacketRulesPart {
  const { vips, services } = filled;
  const claims: VipClaim[] = [];
  const sourceNat: PortSpan[] = [];
  const mixed: PortSpan[] = [];
  const tracked: PortSpan[] = [];
  const servedHere: PortSpan[] = [];
  const mssClamps: MssClamp[] = [];
  for (const draft of services) {
    claims.push(...draft.claims);
    const spans = draft.claims.map(spanOf);
    if (hasSourceNat) sourceNat.push(...spans);
    if (hasSourceNat && usesDirectReturn(draft.service.realServers)) mixed.push(...spans);
    if (hasSourceNat && [...draft.service.realServers.values()].some(({ key }) => ownAddresses.has(key.rip)))
      servedHere.push(...spans);
    if (usesNat(filled, draft)) tracked.push(...spans);
    const mtu = smallestTunnelMtu([draft], uplinks);
    if (mtu === undefined) continue;
    const mss = segmentSize(mtu, draft.family);
    for (const { vip, protocol, port, endPort } of draft.claims) {
      if (protocol === 'TCP') mssClamps.push({ vip, port, endPort, mss });
    }
  }
  const { metadata, spec } = filled.resource;
  // A Service has DR or TUN only with `externalTrafficPolicy: Local`.
  const isFilteredByProxy =
    metadata.annotations?.[ownerKindAnnotation] === 'Service' &&
    (spec.sourceRanges.length > 0 || spec.forwarding.method !== 'NAT');
  return {
    vips,
    claims,
    sourceNat,
    mixed,
    mssClamps,
    tracked,
    servedHere,
    acceptedFirst: isFilteredByProxy ? claims.map(spanOf) : [],
  };
}

interface PacketRulesInput {
  readonly parts: readonly PacketRulesPart[];
  readonly facts: DirectorFacts;
  readonly pools: Pick<Pools, 'isManagedElsewhere' | 'isOpen'>;
  readonly hasNodePaths: boolean;
}

/** The iptables rules that the accepted services need. */
export function computePacketRules(
  { bindings, floating }: AcceptedServices,
  { parts, facts, pools, hasNodePaths }: PacketRulesInput,
): PacketRules {
  const vips = [...new Set([...parts.flatMap((part) => part.vips), ...floating.keys()])];
  const openVips = vips.filter((vip) => pools.isOpen(vip));
  const tracked = parts.flatMap((part) => part.tracked);
  const servedHere = facts.failover === undefined ? [] : parts.flatMap((part) => part.servedHere);
  const mixed = parts.flatMap((part) => part.mixed);
  const acceptedFirst = parts.flatMap((part) => part.acceptedFirst);
  return {
    // On an address of the host itself, an unclaimed port could be its SSH server.
    vips: vips.filter((vip) => !pools.isManagedElsewhere(vip)),
    sharedVips: vips.filter((vip) => pools.isManagedElsewhere(vip)),
    ...(openVips.length > 0 && { openVips }),
    ...(acceptedFirst.length > 0 && { acceptedFirst }),
    ...(mixed.length > 0 && { mixed }),
    ...(servedHere.length > 0 && { servedHere }),
    claims: parts.flatMap(({ claims }) => claims),
    sourceNat: parts.flatMap(({ sourceNat }) => sourceNat),
    mssClamps: parts.flatMap(({ mssClamps }) => mssClamps),
    tracked,
    ...hostWideRules(facts, hasNodePaths),
    ftp: ftpControlPorts(tracked, facts),
    // Routers would send the responses for a routed VIP to any director.
    sourceVips:
      facts.synchronizesSourceNat === true
        ? bindings.flatMap(({ vip, announce, isDual }) => (announce && isDual !== true ? [vip] : []))
        : [],
  };
}

export function hostWideRules(facts: DirectorFacts, hasNodePaths: boolean): HostWideRules {
  return {
    acceptIn: facts.denyingChains ?? [],
    uplinks: clientDevices(facts),
    hasNodePaths,
    peers: firewalledPeers(facts),
    untrackedPeers: untrackedPeers(facts),
  };
}

/** The ports with NAT real servers on which `ip_vs_ftp` listens. */
function ftpControlPorts(
  tracked: readonly PortSpan[],
  { ftpPorts = [] }: DirectorFacts,
): readonly PortSpan[] {
  return ftpPorts.flatMap((ftpPort) =>
    tracked
      .filter(({ protocol, port, endPort }) => protocol === 'TCP' && port <= ftpPort && ftpPort <= endPort)
      .map((span) => ({ ...span, port: ftpPort, endPort: ftpPort })),
  );
}

/** The other directors, in the families in which this host has a firewall. */
export function firewalledPeers({
  otherDirectors = [],
  vrrpPeers = [],
  denyingChains = [],
}: DirectorFacts): readonly IpAddress[] {
  return [...new Set([...otherDirectors, ...vrrpPeers])].filter((ip) =>
    (['INPUT', 'OUTPUT'] as const).some((name) => denyingChains.includes(`${ipFamily(ip)} ${name}`)),
  );
}

/** A firewall that our rules cannot override may accept only tracked packets. */
function untrackedPeers({
  otherDirectors = [],
  vrrpPeers = [],
  hasOtherFirewall,
}: DirectorFacts): readonly IpAddress[] {
  return hasOtherFirewall === true ? [] : [...otherDirectors, ...vrrpPeers];
}

/**
 * The interfaces on which clients arrive. The bridge of a pod network has a subnet too, but is left out: the cluster
 * itself serves its pods.
 */
export function clientDevices({ uplinks, cluster }: DirectorFacts): readonly string[] {
  const podCidrs = cluster?.podCidrs ?? [];
  const isOfPods = ({ address }: Cidr): boolean => podCidrs.some((cidr) => isInCidr(address, cidr));
  return uplinks.filter(({ subnets }) => !subnets.some(isOfPods)).map(({ name }) => name);
}

/** The largest packet in bytes that fits the tunnels of all given services; undefined without tunnels. */
export function smallestTunnelMtu(
  services: VirtualServiceDraft['services'],
  uplinks: readonly Uplink[],
): number | undefined {
  let smallest: number | undefined;
  for (const { service } of services) {
    for (const { key, config } of service.realServers.values()) {
      if (config.tunnel === undefined) continue;
      const mtu = tunnelMtu(key.rip, config.tunnel, uplinks);
      if (smallest === undefined || mtu < smallest) smallest = mtu;
    }
  }
  return smallest;
}
