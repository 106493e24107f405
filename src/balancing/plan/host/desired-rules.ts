import {
  cacheSlot,
  ipFamily,
  isEqualJson,
  isInCidr,
  keepIfEqual,
  maskAddress,
  type Caches,
  type Cidr,
  type IpAddress,
} from '#base';
import {
  ringTunnel,
  serverNetworkBits,
  withLazyLists,
  type AddressRules,
  type HostWideRules,
  type MssClamp,
  type PacketRules,
  type PortSpan,
  type VipBinding,
  type VipClaim,
} from '#host-network/pure';
import type { RealServerConfig } from '#ipvs/pure';
import type { Pools } from '../addresses/pools.ts';
import { isDeliveredToNodes } from '../real-servers/node-delivery.ts';
import { isScheduledAlike } from '../services/scheduled-alike.ts';
import type { AllNeeds } from './sysctl-needs.ts';
import { chooseTracking, type TrackingChoice } from './tracking.ts';
import { segmentSize, tunnelMtu } from './tunnel-mtu.ts';
import type {
  AcceptedServices,
  DirectorFacts,
  RuleSources,
  ServiceDraft,
  Uplink,
  VirtualServiceDraft,
} from '../types.ts';

/** A director notes the kind of a VirtualService's owner here, because its last good state keeps no owner references. */
export const ownerKindAnnotation = 'networking.lvs-operator.io/owner-kind';

/** The iptables rules of one VirtualService. */
export type PacketRulesPart = Omit<
  AddressRules,
  'answers' | 'refusals' | 'ftp' | 'openVips' | 'sharedVips' | 'sourceVips'
> & {
  /** Whether this host is one of its real servers. */
  readonly hasOwnServer: boolean;
  /** The VIPs with ports that need no relay, except for their ICMP errors. */
  readonly hashedVips: readonly IpAddress[];
};

/** A service without real servers uses the method of its VirtualService, as it does for the sysctls. */
function usesNat({ resource }: VirtualServiceDraft, { service }: ServiceDraft): boolean {
  if (service.realServers.size === 0) return resource.spec.forwarding.method === 'NAT';
  return [...service.realServers.values()].some(({ config }) => config.forwarding === 'NAT');
}

function usesDirectReturn(
  realServers: ReadonlyMap<string, { readonly config: Pick<RealServerConfig, 'forwarding'> }>,
): boolean {
  return [...realServers.values()].some(({ config }) => config.forwarding !== 'NAT');
}

const spanOf = ({ vip, protocol, port, endPort }: PortSpan): PortSpan => ({ vip, protocol, port, endPort });

interface PartInput extends Pick<AddressRules, 'remotePorts'> {
  readonly uplinks: readonly Uplink[];
  readonly hasSourceNat: boolean;
  /** Set if only clients from the pod network get SNAT. */
  readonly podCidrs: readonly Cidr[] | undefined;
  readonly ownAddresses: ReadonlySet<string>;
}

export const isOfService = ({ resource }: VirtualServiceDraft): boolean =>
  resource.metadata.annotations?.[ownerKindAnnotation] === 'Service';

export function computePacketRulesPart(filled: VirtualServiceDraft, input: PartInput): PacketRulesPart {
  const { uplinks, hasSourceNat, remotePorts, ownAddresses } = input;
  const { services } = filled;
  const vips = filled.vips.filter((vip) => remotePorts.every((span) => span.vip !== vip));
  const claims: VipClaim[] = [];
  const sourceNat: PortSpan[] = [];
  const mixed: PortSpan[] = [];
  const tracked: PortSpan[] = [];
  const direct: PortSpan[] = [];
  const servedHere: PortSpan[] = [];
  const routed: PortSpan[] = [];
  const mssClamps: MssClamp[] = [];
  for (const draft of services) {
    claims.push(...draft.claims);
    const spans = draft.claims.map(spanOf);
    if (hasSourceNat) sourceNat.push(...spans);
    if (hasSourceNat && (draft.service.isOnNode || usesDirectReturn(draft.service.realServers)))
      mixed.push(...spans);
    if ([...draft.service.realServers.values()].some(({ key }) => ownAddresses.has(key.rip)))
      servedHere.push(...spans);
    (usesNat(filled, draft) ? tracked : direct).push(...spans);
    // A port needs no relay if every director finds the real server by itself, and the responses bypass it.
    if (!isScheduledAlike(draft.service) || usesNat(filled, draft))
      routed.push(...spans.filter(({ protocol }) => protocol === 'TCP'));
    const mtu = smallestTunnelMtu([draft], uplinks);
    if (mtu === undefined) continue;
    const mss = segmentSize(mtu, draft.family);
    for (const { vip, protocol, port, endPort } of draft.claims) {
      if (protocol === 'TCP') mssClamps.push({ vip, port, endPort, mss });
    }
  }
  const { spec } = filled.resource;
  // A Service has DR or TUN only with `externalTrafficPolicy: Local`.
  const isFilteredByProxy =
    isOfService(filled) && (spec.sourceRanges.length > 0 || spec.forwarding.method !== 'NAT');
  // A list that has grown keeps room for 16 more items, and its copy does not.
  return {
    vips,
    claims: claims.slice(),
    sourceNat: sourceNat.slice(),
    podSourceNat: services.flatMap((one) => listPodSourceNat(one, input)),
    remotePorts,
    mixed,
    mssClamps,
    tracked: tracked.slice(),
    // kube-proxy translates these packets on their second pass, which an entry from the first would prevent.
    direct: isFilteredByProxy || isDeliveredToNodes(spec) ? [] : direct,
    servedHere: hasSourceNat ? servedHere : [],
    routed: routed.slice(),
    hashedVips: services.some(({ service }) => isScheduledAlike(service)) ? vips : [],
    hasOwnServer: servedHere.length > 0,
    acceptedFirst: isFilteredByProxy ? claims.map(spanOf) : [],
  };
}

/**
 * A pod that gets its own connection, or one from its bridge, would respond past the director. Some pod networks ignore
 * the `podCIDRs` of Nodes, so the networks of the pods count too.
 */
function listPodSourceNat({ claims, family, service }: ServiceDraft, input: PartInput): readonly VipClaim[] {
  if (input.podCidrs === undefined) return [];
  const prefixLength = serverNetworkBits[family];
  const sourceRanges = input.podCidrs.filter(({ address }) => ipFamily(address) === family);
  for (const { key, isPod } of service.realServers.values())
    if (isPod && !input.ownAddresses.has(key.rip) && !sourceRanges.some((one) => isInCidr(key.rip, one)))
      sourceRanges.push({ address: maskAddress(key.rip, prefixLength), prefixLength });
  return sourceRanges.length === 0 ? [] : claims.map((claim) => ({ ...claim, sourceRanges }));
}

interface PacketRulesInput {
  readonly parts: ReadonlyMap<string, PacketRulesPart>;
  readonly needs: AllNeeds;
  readonly facts: DirectorFacts;
  readonly pools: Pick<Pools, 'isManagedElsewhere' | 'isOpen' | 'isRouted'>;
  readonly hasNodePaths: boolean;
}

type Part = Partial<AddressRules & PacketRulesPart>;

const lastHostRules = cacheSlot<RuleSources['host']>(isEqualJson);
const lastSources = cacheSlot<RuleSources>();

/** Collects the iptables rules that the accepted services and the floating addresses need. */
export function collectRuleSources(
  { bindings, floating }: AcceptedServices,
  { parts, needs, facts, pools, hasNodePaths }: PacketRulesInput,
  caches: Caches,
): RuleSources {
  const sourceVips = caches.keyed(
    vipOf,
    facts.synchronizesSourceNat === true ? caches.memo(listOnLink, bindings, {}) : [],
  );
  const ofAddresses = caches.join(joinParts, [
    caches.map(toFloatingPart, floating),
    caches.map(toSourcePart, sourceVips),
  ]);
  const { directTracking, ports: directPorts } = chooseTracking(needs, facts);
  const settings: PartSettings = {
    directPorts,
    pools,
    hasFailover: facts.failover !== undefined,
    hasRelay: (facts.relay ?? 'Off') !== 'Off',
    hasRelayedPorts: needs.has('hasRelayedPorts'),
    ftpPorts: facts.ftpPorts ?? [],
  };
  return caches.keep(lastSources, {
    parts: caches.join<string, Part, Part, Part, PartSettings>(completePart, [parts, ofAddresses], settings),
    host: caches.keep(lastHostRules, { ...hostWideRules(facts, hasNodePaths), directTracking }),
  });
}

export function joinRuleSources({ parts, host }: RuleSources): PacketRules {
  return withLazyLists(host, () => [...parts.values()]);
}

/** Routers would send the responses for a routed VIP to any director. */
const listOnLink = (bindings: readonly VipBinding[]) =>
  bindings.filter(({ announce, isDual }) => announce && isDual !== true);
const vipOf = ({ vip }: VipBinding): IpAddress => vip;
const toFloatingPart = (_: unknown, vip: IpAddress): Part => ({ vips: [vip] });
const toSourcePart = (_: unknown, vip: IpAddress): Part => ({ sourceVips: [vip] });
const joinParts = (a: Part | undefined, b: Part | undefined): Part => ({ ...a, ...b });

interface PartSettings extends Pick<PacketRulesInput, 'pools'> {
  readonly directPorts: TrackingChoice['ports'];
  readonly hasFailover: boolean;
  readonly hasRelay: boolean;
  readonly hasRelayedPorts: boolean;
  readonly ftpPorts: readonly number[];
}

function completePart(
  ofService: Part | undefined,
  ofAddress: Part | undefined,
  { pools, hasFailover, hasRelay, hasRelayedPorts, ftpPorts, directPorts }: PartSettings,
  last: Part | undefined,
): Part {
  const {
    vips = [],
    servedHere = [],
    routed = [],
    direct = [],
    hashedVips = [],
    hasOwnServer,
    ...part
  } = ofService ?? ofAddress ?? {};
  // A relay needs `schedule_icmp` off, so it must carry the ICMP errors of `mh` too. It does for each VIP with a
  // relayed port, and port 0 has no connections.
  const forErrors = hasRelayedPorts && routed.length === 0 ? hashedVips : [];
  const relayed = [
    ...routed,
    ...forErrors.map((vip): PortSpan => ({ vip, protocol: 'TCP', port: 0, endPort: 0 })),
  ];
  return keepIfEqual<Part>(last, {
    ...part,
    // On an address of the host itself, an unclaimed port could be its SSH server.
    vips: vips.filter((vip) => !pools.isManagedElsewhere(vip)),
    sharedVips: vips.filter((vip) => pools.isManagedElsewhere(vip)),
    openVips: vips.filter((vip) => pools.isOpen(vip)),
    servedHere: hasFailover ? servedHere : [],
    direct: directPorts === 'All' || (directPorts === 'Remote' && hasOwnServer !== true) ? direct : [],
    routed: relayed.filter(({ vip }) => hasRelay && pools.isRouted(vip)),
    ftp: ftpControlPorts(part.tracked ?? [], ftpPorts),
  });
}

function hostWideRules(facts: DirectorFacts, hasNodePaths: boolean): HostWideRules {
  return {
    acceptIn: facts.denyingChains ?? [],
    uplinks: [...clientDevices(facts), ...(facts.relay === 'AcrossSubnets' ? [ringTunnel.device] : [])],
    hasNodePaths,
    ...(facts.leavesFirewall === true ? { leavesFirewall: true } : { peers: firewalledPeers(facts) }),
    untrackedPeers: untrackedPeers(facts),
  };
}

/** The ports with NAT real servers on which `ip_vs_ftp` listens. */
function ftpControlPorts(tracked: readonly PortSpan[], ftpPorts: readonly number[]): readonly PortSpan[] {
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
