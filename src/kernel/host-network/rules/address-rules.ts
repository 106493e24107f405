import {
  compareIpAddresses,
  formatCidr,
  ipFamily,
  isInCidr,
  maskAddress,
  type Cidr,
  type IpAddress,
} from '#base';
import { clipToSpans, relayedPorts, subtractSpans } from './port-spans.ts';
import type { HostChainName, PacketRules, PortSpan, VipClaim } from '../types.ts';

/**
 * The fields of `PacketRules` (../types.ts) that are lists with an address in each item, so that they can be split by
 * address. Their names are fixed, because a state file stores them. The less obvious ones are:
 *
 * - `podSourceNat`: ports with SNAT only for clients in the pod networks.
 * - `remotePorts`: ports that another director serves on the address of its node.
 * - `mixed`: SNAT ports that are not relayed, because they also have DR or TUN servers, or are on a node's address.
 * - `sourceVips`: VIPs that are themselves the SNAT address.
 * - `sharedVips`: addresses that other programs of the host use too.
 * - `openVips`: VIPs that leave their unclaimed ports to the host.
 * - `acceptedFirst`: ports whose clients bypass kube-proxy's firewall.
 * - `servedHere`: SNAT ports for which this host is also a real server.
 * - `routed`: the relayed ports of VIPs that BGP announces.
 * - `answers`: the ports of NAT servers whose replies FORWARD must accept.
 * - `refusals`: the ports of NAT servers whose resets for a SYN go to NFQUEUE.
 * - `tracked`: ports with NAT servers, which conntrack must track.
 * - `direct`: ports with only DR and TUN servers.
 */
export const addressListNames = [
  'vips',
  'claims',
  'sourceNat',
  'podSourceNat',
  'remotePorts',
  'mssClamps',
  'mixed',
  'sourceVips',
  'ftp',
  'sharedVips',
  'openVips',
  'acceptedFirst',
  'servedHere',
  'routed',
  'answers',
  'refusals',
  'tracked',
  'direct',
] as const;
type AddressListName = (typeof addressListNames)[number];

/** The part of `PacketRules` that concerns one VIP, or one network of real servers. */
export type AddressRules = Required<Pick<PacketRules, AddressListName>>;
/** The rest of `PacketRules`, which belongs to no single address, such as the uplinks and the other directors. */
export type HostWideRules = Omit<PacketRules, AddressListName>;

const none = [] as const;

function makeAddressRules(listOf: (name: AddressListName) => readonly unknown[]): AddressRules {
  const rules: Partial<Record<AddressListName, readonly unknown[]>> = {};
  for (const name of addressListNames) {
    const list = listOf(name);
    rules[name] = list.length === 0 ? none : list;
  }
  return rules as AddressRules;
}

export const noAddressRules = makeAddressRules(() => none);

export function joinAddressRules(parts: readonly Partial<AddressRules>[]): AddressRules {
  return makeAddressRules((name) => parts.flatMap<unknown>((part) => part[name] ?? none));
}

export function splitByAddress(rules: Partial<AddressRules>): ReadonlyMap<IpAddress, AddressRules> {
  const split = new Map<IpAddress, Partial<Record<AddressListName, unknown[]>>>();
  for (const name of addressListNames) {
    for (const item of rules[name] ?? none) {
      const address = typeof item === 'string' ? item : 'vip' in item ? item.vip : item.network;
      const lists = split.get(address) ?? {};
      split.set(address, lists);
      (lists[name] ??= []).push(item);
    }
  }
  // The lists are copied, because an array that has grown by `push` keeps unused memory.
  return new Map(
    [...split].map(([address, lists]) => [address, makeAddressRules((name) => lists[name]?.slice() ?? none)]),
  );
}

/**
 * A property of an address on which the host-wide rules depend. The name of a list means that the address has items in
 * that list.
 */
export type AddressTrait =
  | AddressListName
  /** Packets for the VIP may skip conntrack (NOTRACK), and so the DNAT of other programs; see `canBypassConntrack`. */
  | 'evading'
  /** A service of the VIP is selected by a firewall mark. */
  | 'marked'
  /** Connections to the VIP are relayed to their former director after a VRRP failover. */
  | 'relayed'
  /** A service of the VIP has source ranges. */
  | 'restricted'
  /**
   * Some of the VIP's service traffic need not be tracked by conntrack. Either the VIP has ports with only DR and TUN
   * servers, or it may skip conntrack and has no services, or a service without NAT servers.
   */
  | 'untracked'
  | PortSpan['protocol']
  /** The VIP may have DR or TUN servers. Health checks reach those through the VIP, with a firewall mark. */
  | 'probed'
  /** The VIP has a TCP port without SNAT, whatever the forwarding method of its servers is. */
  | 'tcpWithoutSourceNat'
  /**
   * The VIP has a TCP port without SNAT that may have NAT servers. `tracked` lists the ports with NAT servers only on a
   * host where other programs have DNAT rules, so the trait is exact only on such a host.
   */
  | 'plainNat';

export function listTraits(rules: AddressRules): readonly AddressTrait[] {
  const traits: AddressTrait[] = addressListNames.filter((name) => rules[name].length > 0);
  if (canBypassConntrack(rules)) traits.push('evading');
  if (rules.direct.length > 0 || (canBypassConntrack(rules) && !isWhollyTracked(rules)))
    traits.push('untracked');
  if (relayedPorts(rules).length > 0) traits.push('relayed');
  traits.push(...new Set(rules.claims.map(({ protocol }) => protocol)));
  if (rules.mixed.length > 0 || subtractSpans(rules.claims, rules.sourceNat).length > 0)
    traits.push('probed');
  if (lacksSourceNat(rules.claims, rules)) traits.push('tcpWithoutSourceNat');
  if (lacksSourceNat(canBypassConntrack(rules) ? rules.tracked : rules.claims, rules))
    traits.push('plainNat');
  if (rules.claims.some(({ sourceRanges }) => sourceRanges.length > 0)) traits.push('restricted');
  if (rules.claims.some(({ mark }) => mark !== undefined)) traits.push('marked');
  return traits;
}

function lacksSourceNat(spans: readonly PortSpan[], { sourceNat }: AddressRules): boolean {
  return subtractSpans(spans, sourceNat).some(({ protocol }) => protocol === 'TCP');
}

function isWhollyTracked({ claims, tracked }: AddressRules): boolean {
  return tracked.length > 0 && subtractSpans(claims, tracked).length === 0;
}

/**
 * Whether packets for a VIP may skip conntrack (NOTRACK), so that the DNAT rules of other programs cannot take them. An
 * address that other programs use too (`sharedVips`) stays tracked. A VIP that leaves its unclaimed ports to the host
 * (`openVips`) qualifies only if it has a claim.
 */
export function canBypassConntrack({
  vips,
  claims,
  sharedVips,
  openVips,
}: Pick<AddressRules, 'vips' | 'claims' | 'sharedVips' | 'openVips'>): boolean {
  return vips.length > 0 && sharedVips.length === 0 && (claims.length > 0 || openVips.length === 0);
}

const protocolOrder = ['TCP', 'UDP', 'SCTP'] as const;

/** An inclusive range of ports, with the value that applies to it. */
interface PortInterval<T> {
  readonly port: number;
  readonly endPort: number;
  readonly value: T;
}

/**
 * Returns the rules sorted, without overlap, and with adjacent ports merged if they are treated alike. Where claims
 * overlap, a client is admitted if any of them admits it, and a mark wins over none (the lowest of several). Every
 * claimed VIP is added to `vips`. Lists that no rule needs are emptied. That depends on `acceptIn`, the built-in chains
 * in which rules of other programs (foreign rules) deny or redirect packets.
 * @returns undefined if the address needs no rules
 */
export function normalizeAddressRules(
  vip: IpAddress,
  rules: AddressRules,
  { acceptIn = [] }: HostWideRules,
): AddressRules | undefined {
  const hasForeignRules = (name: HostChainName): boolean => acceptIn.includes(`${ipFamily(vip)} ${name}`);
  const listIf = (isListed: boolean): readonly IpAddress[] => (isListed ? [vip] : none);
  const spansOf = (spans: readonly PortSpan[]): readonly PortSpan[] =>
    mergePorts(spans).map(({ protocol, port, endPort }) => ({ vip, protocol, port, endPort }));
  const replyPortsOf = (ports: readonly Ports[]): AddressRules['answers'] =>
    mergePorts(ports).map((merged) => ({ network: vip, ...merged }));
  const claims = mergeClaims(vip, rules.claims);
  const vips = listIf(rules.vips.length + claims.length > 0);
  const sharedVips = listIf(claims.length > 0 && rules.sharedVips.length > 0);
  const isExclusiveVip = vips.length > 0 && sharedVips.length === 0;
  const openVips = listIf(isExclusiveVip && rules.openVips.length > 0);
  const bypassesConntrack =
    hasForeignRules('PREROUTING') && canBypassConntrack({ vips, claims, sharedVips, openVips });
  const sourceNat = spansOf(rules.sourceNat);
  const tcpSourceNat = relayedPorts({ sourceNat });
  const tracked = bypassesConntrack ? spansOf(rules.tracked) : none;
  const kubeProxyBypassPorts = hasForeignRules('INPUT') ? clipToSpans(claims, rules.acceptedFirst) : none;
  const clamps = rules.mssClamps.map(({ port, endPort, mss }) => ({ port, endPort, value: mss }));
  const normalized: AddressRules = {
    vips,
    claims,
    sharedVips,
    openVips,
    sourceNat,
    podSourceNat: mergeClaims(vip, rules.podSourceNat),
    remotePorts: spansOf(rules.remotePorts),
    tracked,
    direct: spansOf(subtractSpans(clipToSpans(claims, rules.direct), rules.tracked)),
    mssClamps: mergeIntervals(clamps, Math.min, String).map(({ port, endPort, value }) => ({
      vip,
      port,
      endPort,
      mss: value,
    })),
    mixed: spansOf(clipToSpans(tcpSourceNat, rules.mixed)),
    // A VIP that is itself the SNAT address uses its unclaimed ports as source ports, so the host must not use them.
    sourceVips: listIf(
      isExclusiveVip && openVips.length === 0 && rules.sourceVips.length > 0 && tcpSourceNat.length > 0,
    ),
    ftp: spansOf(rules.ftp.filter(({ protocol }) => isExclusiveVip && protocol === 'TCP')),
    // Only tracked ports must skip kube-proxy's firewall, because it sees no untracked packet. A port is tracked, for
    // example, while its last NAT server drains.
    acceptedFirst: spansOf(
      bypassesConntrack ? clipToSpans(kubeProxyBypassPorts, tracked) : kubeProxyBypassPorts,
    ),
    servedHere: spansOf(rules.servedHere),
    routed: spansOf(rules.routed),
    answers: hasForeignRules('FORWARD') ? replyPortsOf(rules.answers) : none,
    refusals: replyPortsOf(rules.refusals),
  };
  return addressListNames.some((name) => normalized[name].length > 0)
    ? makeAddressRules((name) => normalized[name])
    : undefined;
}

type Ports = Omit<PortSpan, 'vip'>;

function mergePorts(spans: readonly Ports[]): readonly Ports[] {
  if (spans.length < 2) return spans.map(({ protocol, port, endPort }) => ({ protocol, port, endPort }));
  return protocolOrder.flatMap((protocol) => {
    const intervals = spans
      .filter((span) => span.protocol === protocol)
      .map(({ port, endPort }) => ({ port, endPort, value: true }));
    return mergeIntervals(intervals, () => true, String).map(({ port, endPort }) => ({
      protocol,
      port,
      endPort,
    }));
  });
}

function mergeClaims(vip: IpAddress, claims: readonly VipClaim[]): readonly VipClaim[] {
  return protocolOrder.flatMap((protocol) => {
    const intervals = claims
      .filter((claim) => claim.protocol === protocol)
      .map((claim) => ({ port: claim.port, endPort: claim.endPort, value: claimValue(claim) }));
    return mergeIntervals(intervals, mergeClaimValues, formatClaimValue).map(({ port, endPort, value }) => ({
      vip,
      protocol,
      port,
      endPort,
      ...value,
    }));
  });
}

interface ClaimValue {
  /** Sorted, with no range inside another. An empty list admits all clients. */
  readonly sourceRanges: readonly Cidr[];
  readonly mark: number | undefined;
}

function claimValue(claim: VipClaim): ClaimValue {
  return { sourceRanges: normalizeSourceRanges(claim.sourceRanges), mark: claim.mark };
}

function mergeClaimValues(a: ClaimValue, b: ClaimValue): ClaimValue {
  const isOpen = a.sourceRanges.length === 0 || b.sourceRanges.length === 0;
  return {
    sourceRanges: isOpen ? [] : normalizeSourceRanges([...a.sourceRanges, ...b.sourceRanges]),
    mark: a.mark === undefined || b.mark === undefined ? (a.mark ?? b.mark) : Math.min(a.mark, b.mark),
  };
}

function formatClaimValue(value: ClaimValue): string {
  return `${value.mark ?? ''} ${value.sourceRanges.map(formatCidr).join(',')}`;
}

/** A range that contains every address becomes an empty list, which is also how the kernel shows it. */
function normalizeSourceRanges(ranges: readonly Cidr[]): readonly Cidr[] {
  if (ranges.length === 0 || ranges.some((range) => range.prefixLength === 0)) return [];
  const sorted = ranges
    .map(({ address, prefixLength }) => ({ address: maskAddress(address, prefixLength), prefixLength }))
    .toSorted((a, b) => compareIpAddresses(a.address, b.address) || a.prefixLength - b.prefixLength);
  const kept: Cidr[] = [];
  for (const range of sorted) {
    // In this order, an enclosing range comes first, so the last range kept is the only candidate.
    const last = kept.at(-1);
    if (last === undefined || last.prefixLength > range.prefixLength || !isInCidr(range.address, last)) {
      kept.push(range);
    }
  }
  return kept;
}

/** Cuts overlapping intervals where they begin and end, merges values per piece, then joins equal neighbours. */
function mergeIntervals<V>(
  intervals: readonly PortInterval<V>[],
  merge: (a: V, b: V) => V,
  format: (value: V) => string,
): readonly PortInterval<V>[] {
  if (intervals.length < 2) return intervals;
  const sorted = intervals.toSorted((a, b) => a.port - b.port || a.endPort - b.endPort);
  const pieces: PortInterval<V>[] = [];
  let group: PortInterval<V>[] = [];
  let groupEnd = -1;
  for (const interval of sorted) {
    if (interval.port > groupEnd) {
      pieces.push(...cutOverlappingGroup(group, merge));
      group = [];
    }
    group.push(interval);
    groupEnd = Math.max(groupEnd, interval.endPort);
  }
  pieces.push(...cutOverlappingGroup(group, merge));

  const joined: PortInterval<V>[] = [];
  for (const piece of pieces) {
    const last = joined.at(-1);
    if (last !== undefined && last.endPort + 1 === piece.port && format(last.value) === format(piece.value)) {
      joined[joined.length - 1] = { ...last, endPort: piece.endPort };
    } else {
      joined.push(piece);
    }
  }
  return joined;
}

/** Cuts a group of overlapping intervals into pieces without overlap. The group has no gap between its ports. */
function cutOverlappingGroup<V>(
  group: readonly PortInterval<V>[],
  merge: (a: V, b: V) => V,
): readonly PortInterval<V>[] {
  if (group.length <= 1) return group;
  const starts = [...new Set(group.flatMap(({ port, endPort }) => [port, endPort + 1]))].toSorted(
    (a, b) => a - b,
  );
  const pieces: PortInterval<V>[] = [];
  for (const [index, port] of starts.entries()) {
    const next = starts[index + 1];
    if (next === undefined) break;
    const values = group
      .filter((item) => item.port <= port && port <= item.endPort)
      .map((item) => item.value);
    const [first, ...others] = values;
    if (first !== undefined)
      pieces.push({ port, endPort: next - 1, value: others.reduce((a, b) => merge(a, b), first) });
  }
  return pieces;
}
