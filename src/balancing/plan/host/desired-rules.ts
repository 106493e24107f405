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
import { picksSameServerEverywhere } from '../services/same-scheduling.ts';
import type { AllNeeds } from './sysctl-needs.ts';
import { chooseTracking, type TrackingChoice } from './tracking.ts';
import { segmentSize, tunnelMtu } from './tunnel-mtu.ts';
import type {
  AcceptedServices,
  DirectorFacts,
  RuleSources,
  ServicePlan,
  Uplink,
  VirtualServicePlan,
} from '../types.ts';

/**
 * A director notes the kind of a VirtualService's owner in this annotation, because the objects that it saves in
 * `last-good.json` have no owner references.
 */
export const ownerKindAnnotation = 'networking.lvs-operator.io/owner-kind';

/**
 * The iptables rules of one VirtualService, as lists of the addresses and ports that need each kind of rule.
 * `computePacketRulesPart` explains them. The omitted lists are added later, from the pools, the host's facts and the
 * kernel's table. Among them, `answers` and `refusals` select the replies and the TCP resets of NAT servers.
 */
export type PacketRulesPart = Omit<
  AddressRules,
  'answers' | 'refusals' | 'ftp' | 'openVips' | 'sharedVips' | 'sourceVips'
> & {
  /** Whether this host is one of its real servers. */
  readonly hasOwnServer: boolean;
  /**
   * The VIPs with ports for which every director picks the same server by hash. Only their ICMP errors need to be
   * relayed to another director.
   */
  readonly hashedVips: readonly IpAddress[];
};

/**
 * Whether a kernel service has NAT servers. One without real servers uses the method of its VirtualService, as it does
 * for the sysctls.
 */
function usesNat({ resource }: VirtualServicePlan, { service }: ServicePlan): boolean {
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

export const isFromKubernetesService = ({ resource }: VirtualServicePlan): boolean =>
  resource.metadata.annotations?.[ownerKindAnnotation] === 'Service';

export function computePacketRulesPart(plan: VirtualServicePlan, input: PartInput): PacketRulesPart {
  const { uplinks, hasSourceNat, remotePorts, ownAddresses } = input;
  const { services } = plan;
  // `remotePorts` are the ports on the addresses of other nodes, which only their own directors serve.
  const vips = plan.vips.filter((vip) => remotePorts.every((span) => span.vip !== vip));
  const claims: VipClaim[] = [];
  const sourceNat: PortSpan[] = [];
  const mixed: PortSpan[] = [];
  const tracked: PortSpan[] = [];
  // The ports are sorted into these lists:
  // - `tracked`: the port has NAT servers.
  // - `direct`: it has only DR or TUN servers.
  // - `mixed`: it has SNAT, but also DR or TUN servers or a node's address, so it must not be relayed.
  // - `routed`: it needs the relay if its VIP is routed.
  // - `servedHere`: this host is one of its real servers.
  const direct: PortSpan[] = [];
  const servedHere: PortSpan[] = [];
  const routed: PortSpan[] = [];
  const mssClamps: MssClamp[] = [];
  for (const servicePlan of services) {
    claims.push(...servicePlan.claims);
    const spans = servicePlan.claims.map(spanOf);
    if (hasSourceNat) sourceNat.push(...spans);
    if (hasSourceNat && (servicePlan.service.isOnNode || usesDirectReturn(servicePlan.service.realServers)))
      mixed.push(...spans);
    if ([...servicePlan.service.realServers.values()].some(({ key }) => ownAddresses.has(key.rip)))
      servedHere.push(...spans);
    (usesNat(plan, servicePlan) ? tracked : direct).push(...spans);
    // A port needs no relay if every director finds the real server by itself, and the responses bypass it.
    if (!picksSameServerEverywhere(servicePlan.service) || usesNat(plan, servicePlan))
      routed.push(...spans.filter(({ protocol }) => protocol === 'TCP'));
    const mtu = smallestTunnelMtu([servicePlan], uplinks);
    if (mtu === undefined) continue;
    const mss = segmentSize(mtu, servicePlan.family);
    for (const { vip, protocol, port, endPort } of servicePlan.claims) {
      if (protocol === 'TCP') mssClamps.push({ vip, port, endPort, mss });
    }
  }
  const { spec } = plan.resource;
  // kube-proxy has firewall rules for a Service with source ranges or with `externalTrafficPolicy: Local`. A method
  // other than NAT shows the latter, because only such a Service gets DR or TUN.
  const isFilteredByProxy =
    isFromKubernetesService(plan) && (spec.sourceRanges.length > 0 || spec.forwarding.method !== 'NAT');
  // The lists are copied to save memory: in V8, an array that has grown keeps room for 16 more items, and its copy does
  // not.
  return {
    vips,
    claims: claims.slice(),
    sourceNat: sourceNat.slice(),
    podSourceNat: services.flatMap((servicePlan) => listPodSourceNat(servicePlan, input)),
    remotePorts,
    mixed,
    mssClamps,
    tracked: tracked.slice(),
    // Packets for a local pod pass the host twice, and kube-proxy translates them on the second pass. A conntrack entry
    // from the first pass would prevent that.
    direct: isFilteredByProxy || isDeliveredToNodes(spec) ? [] : direct,
    servedHere: hasSourceNat ? servedHere : [],
    routed: routed.slice(),
    hashedVips: services.some(({ service }) => picksSameServerEverywhere(service)) ? vips : [],
    hasOwnServer: servedHere.length > 0,
    // These ports skip the firewall of kube-proxy, which would drop their packets.
    acceptedFirst: isFilteredByProxy ? claims.map(spanOf) : [],
  };
}

/**
 * Lists the pod networks whose clients get SNAT, in a service that otherwise keeps client addresses. A pod would reply
 * directly, past the director, to a connection from itself or from a pod on the same bridge. Some network plugins
 * ignore the `podCIDRs` of Nodes, so the networks of the server pods count too.
 */
function listPodSourceNat({ claims, family, service }: ServicePlan, input: PartInput): readonly VipClaim[] {
  if (input.podCidrs === undefined) return [];
  const prefixLength = serverNetworkBits[family];
  const sourceRanges = input.podCidrs.filter(({ address }) => ipFamily(address) === family);
  for (const { key, isPod } of service.realServers.values())
    if (isPod && !input.ownAddresses.has(key.rip) && !sourceRanges.some((range) => isInCidr(key.rip, range)))
      sourceRanges.push({ address: maskAddress(key.rip, prefixLength), prefixLength });
  return sourceRanges.length === 0 ? [] : claims.map((claim) => ({ ...claim, sourceRanges }));
}

interface PacketRulesInput {
  readonly parts: ReadonlyMap<string, PacketRulesPart>;
  /** The forwarding features that any service uses. */
  readonly needs: AllNeeds;
  readonly facts: DirectorFacts;
  readonly pools: Pick<Pools, 'isManagedElsewhere' | 'leavesPortsToHost' | 'isRouted'>;
  readonly hasNodePaths: boolean;
}

/** The rules of one VirtualService or one address, of which any list may be missing. */
type Part = Partial<AddressRules & PacketRulesPart>;

const lastHostRules = cacheSlot<RuleSources['host']>(isEqualJson);
const lastSources = cacheSlot<RuleSources>();

/** Collects the iptables rules that the accepted services and the floating addresses need. */
export function collectRuleSources(
  { bindings, floating }: AcceptedServices,
  { parts, needs, facts, pools, hasNodePaths }: PacketRulesInput,
  caches: Caches,
): RuleSources {
  // SNAT uses these VIPs as the source address of their own TCP connections, so that another director can continue
  // them.
  const sourceVips = caches.keyed(
    vipOf,
    facts.synchronizesSourceNat === true ? caches.memo(listOnLink, bindings, {}) : [],
  );
  const addressParts = caches.join(joinParts, [
    caches.map(toFloatingPart, floating),
    caches.map(toSourcePart, sourceVips),
  ]);
  // `directPorts` says for which DR and TUN ports the rules control conntrack: for all, only for services without a
  // server on this host (`Remote`), or for none.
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
    parts: caches.join<string, Part, Part, Part, PartSettings>(completePart, [parts, addressParts], settings),
    host: caches.keep(lastHostRules, { ...hostWideRules(facts, hasNodePaths), directTracking }),
  });
}

export function joinRuleSources({ parts, host }: RuleSources): PacketRules {
  return withLazyLists(host, () => [...parts.values()]);
}

/**
 * Selects the VIPs that can be the source address of SNAT. A routed VIP cannot, even if it is on an uplink too
 * (`isDual`), because routers would send the responses to any director.
 */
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

/** Completes the rules of a VirtualService or an address with what depends on the pools and the host. */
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
  // The relay needs the sysctl `schedule_icmp` off. It must then also carry the ICMP errors of `mh` services, which
  // need no relay otherwise. It carries the ICMP errors of each VIP that has a relayed port. So the VIPs of `mh`
  // services get port 0 as a relayed port, which has no connections.
  const icmpOnlyVips = hasRelayedPorts && routed.length === 0 ? hashedVips : [];
  const relayed = [
    ...routed,
    ...icmpOnlyVips.map((vip): PortSpan => ({ vip, protocol: 'TCP', port: 0, endPort: 0 })),
  ];
  return keepIfEqual<Part>(last, {
    ...part,
    // An address that another program manages is listed in `sharedVips` instead of `vips`. It gets no default reject
    // rule, because an unclaimed port could be the host's SSH server. `openVips` leave their unclaimed ports to the
    // host too.
    vips: vips.filter((vip) => !pools.isManagedElsewhere(vip)),
    sharedVips: vips.filter((vip) => pools.isManagedElsewhere(vip)),
    openVips: vips.filter((vip) => pools.leavesPortsToHost(vip)),
    servedHere: hasFailover ? servedHere : [],
    direct: directPorts === 'All' || (directPorts === 'Remote' && hasOwnServer !== true) ? direct : [],
    routed: relayed.filter(({ vip }) => hasRelay && pools.isRouted(vip)),
    ftp: ftpControlPorts(part.tracked ?? [], ftpPorts),
  });
}

function hostWideRules(facts: DirectorFacts, hasNodePaths: boolean): HostWideRules {
  return {
    // The built-in chains in which foreign rules deny or redirect packets, and in which we must accept our traffic.
    acceptIn: facts.denyingChains ?? [],
    // Across subnets, packets that other directors relay arrive through a tunnel.
    uplinks: [...clientDevices(facts), ...(facts.relay === 'AcrossSubnets' ? [ringTunnel.device] : [])],
    hasNodePaths,
    // With `leavesFirewall`, the administrator admits our traffic, so we add no rules for the other directors.
    ...(facts.leavesFirewallAlone === true ? { leavesFirewall: true } : { peers: firewalledPeers(facts) }),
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

/**
 * The directors whose messages bypass conntrack. The list is empty if the host has a firewall that our rules cannot
 * override, because that firewall may accept only tracked packets.
 */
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
  services: VirtualServicePlan['services'],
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
