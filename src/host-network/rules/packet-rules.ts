import {
  compareIpAddresses,
  compareText,
  formatCidr,
  ipFamily,
  ipToBytes,
  isInCidr,
  maskAddress,
  type Cidr,
  type IpAddress,
  type IpFamily,
} from '../../base/index.ts';
import { passedPorts } from './passing-rules.ts';
import { clipToSpans } from './port-spans.ts';
import {
  hostChainNames,
  type MssClamp,
  type NatAnswer,
  type PacketRules,
  type Passing,
  type PortSpan,
  type VipClaim,
} from '../types.ts';

/**
 * The normal form of our iptables rules. In this form, two sets of rules that treat every packet alike are equal as
 * data, whatever their original order, overlap or spelling. Both rendering and reading back the kernel's chains use it.
 */

export const emptyPacketRules: PacketRules = { vips: [], claims: [], sourceNat: [], mssClamps: [] };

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
 * claimed VIP is added to `vips`.
 */
export function normalizePacketRules(rules: PacketRules): PacketRules {
  const known = normalForms.get(rules);
  if (known !== undefined) return known;
  const normal = computeNormalForm(rules);
  normalForms.set(rules, normal);
  normalForms.set(normal, normal);
  return normal;
}

/** These caches save 10 ms with 1,000 services when an edit, such as a new weight, changes no iptables rule. */
const normalForms = new WeakMap<PacketRules, PacketRules>();
const signatures = new WeakMap<PacketRules, string>();

function computeNormalForm(rules: PacketRules): PacketRules {
  const claims = normalizeByVip(
    rules.claims,
    claimValue,
    mergeClaimValues,
    formatClaimValue,
    (vip, protocol, interval) => ({
      vip,
      protocol,
      port: interval.port,
      endPort: interval.endPort,
      sourceRanges: interval.value.sourceRanges,
      mark: interval.value.mark,
    }),
  );
  const sourceNat = normalizeSpans(rules.sourceNat);
  const mixed = normalizeSpans(clipToSpans(passedPorts({ sourceNat }), rules.mixed));
  const mssClamps = normalizeByVip<MssClamp & { protocol: 'TCP' }, number, MssClamp>(
    rules.mssClamps.map((clamp) => ({ ...clamp, protocol: 'TCP' })),
    (clamp) => clamp.mss,
    (a, b) => Math.min(a, b),
    String,
    (vip, _protocol, { port, endPort, value }) => ({ vip, port, endPort, mss: value }),
  );
  const vips = sortBy([...new Set([...rules.vips, ...claims.map((claim) => claim.vip)])], addressKey);
  const claimed = new Set(claims.map(({ vip }) => vip));
  const sharedVips = vips.filter((vip) => claimed.has(vip) && rules.sharedVips?.includes(vip) === true);
  const families = new Set(vips.map(ipFamily));
  // conntrack keeps tracking addresses that other programs use too.
  const ownVips = vips.filter((vip) => !sharedVips.includes(vip));
  const open = new Set(rules.openVips);
  const openVips = ownVips.filter((vip) => open.has(vip));
  const evadingVips = ownVips.filter((vip) => claimed.has(vip) || !open.has(vip));
  const evadingFamilies = new Set(evadingVips.map(ipFamily));
  const acceptIn = (['IPv4', 'IPv6'] as const).flatMap((family) =>
    hostChainNames
      .filter((name) => (name === 'PREROUTING' ? evadingFamilies : families).has(family))
      .map((name) => `${family} ${name}` as const)
      .filter((chain) => rules.acceptIn?.includes(chain) === true),
  );
  const evading = new Set(evadingVips.filter((vip) => acceptIn.includes(`${ipFamily(vip)} PREROUTING`)));
  const tracked = normalizeSpans((rules.tracked ?? []).filter(({ vip }) => evading.has(vip)));
  const asked = clipToSpans(claims, rules.acceptedFirst).filter(({ vip }) =>
    acceptIn.includes(`${ipFamily(vip)} INPUT`),
  );
  // kube-proxy's firewall sees only what conntrack tracks, as it does while the last NAT server of a port drains.
  const acceptedFirst = normalizeSpans([
    ...asked.filter(({ vip }) => !evading.has(vip)),
    ...clipToSpans(asked, tracked),
  ]);
  const servedHere = normalizeSpans(rules.servedHere ?? []);
  const uplinks = evading.size === 0 ? [] : [...new Set(rules.uplinks)].toSorted();
  const answers = normalizeByVip<NatAnswer & { vip: IpAddress }, true, NatAnswer>(
    (rules.answers ?? [])
      .filter(({ network }) => acceptIn.includes(`${ipFamily(network)} FORWARD`))
      .map((answer) => ({ ...answer, vip: answer.network })),
    () => true,
    () => true,
    String,
    (network, protocol, { port, endPort }) => ({ network, protocol, port, endPort }),
  );
  const { passing } = rules;
  const isPassing =
    passing !== undefined && passing.directors.length > 0 && passedPorts({ sourceNat, mixed }).length > 0;
  const peers = sortBy([...new Set(vips.length === 0 ? [] : rules.peers)], addressKey);
  const syncSources = sortBy([...new Set(vips.length === 0 ? [] : rules.syncSources)], addressKey);
  const translated = new Set(passedPorts({ sourceNat }).map(({ vip }) => vip));
  const chosen = new Set(rules.sourceVips);
  // SNAT to the VIP takes its unclaimed ports.
  const sourceVips = ownVips.filter((vip) => chosen.has(vip) && translated.has(vip) && !open.has(vip));
  const ftp = normalizeSpans(
    (rules.ftp ?? []).filter(({ vip, protocol }) => protocol === 'TCP' && ownVips.includes(vip)),
  );
  const untrackedPeers = sortBy(
    [...new Set(rules.untrackedPeers)].filter((ip) => isTracking({ sourceNat, acceptIn, ftp }, ipFamily(ip))),
    addressKey,
  );
  return {
    vips,
    claims,
    sourceNat,
    mssClamps,
    ...(mixed.length === 0 ? {} : { mixed }),
    ...(peers.length === 0 ? {} : { peers }),
    ...(untrackedPeers.length === 0 ? {} : { untrackedPeers }),
    ...(syncSources.length === 0 ? {} : { syncSources }),
    ...(sourceVips.length === 0 ? {} : { sourceVips }),
    ...(ftp.length === 0 ? {} : { ftp }),
    ...(isPassing ? { passing: normalizePassing(passing) } : {}),
    ...(sharedVips.length === 0 ? {} : { sharedVips }),
    ...(openVips.length === 0 ? {} : { openVips }),
    ...(acceptedFirst.length === 0 ? {} : { acceptedFirst }),
    ...(servedHere.length === 0 ? {} : { servedHere }),
    ...(answers.length === 0 ? {} : { answers }),
    ...(acceptIn.length === 0 ? {} : { acceptIn }),
    ...(uplinks.length === 0 ? {} : { uplinks }),
    ...(tracked.length === 0 ? {} : { tracked }),
    ...(rules.hasNodePaths === true && vips.length > 0 ? { hasNodePaths: true } : {}),
    ...(rules.hasLegacyMarks === true ? { hasLegacyMarks: true } : {}),
  };
}

/** Whether our rules or foreign ones already enable conntrack. Otherwise a conntrack match would enable it. */
export function isTracking(
  { sourceNat, acceptIn = [], ftp = [] }: Pick<PacketRules, 'acceptIn' | 'ftp' | 'sourceNat'>,
  family: IpFamily,
): boolean {
  return (
    [...sourceNat, ...ftp].some(({ vip }) => ipFamily(vip) === family) ||
    acceptIn.some((chain) => chain.startsWith(family))
  );
}

function normalizePassing({ device, directors, clientDevices = [] }: Passing): Passing {
  const others = [...new Set(clientDevices)].filter((name) => name !== device).toSorted();
  return {
    device,
    directors: directors.toSorted(),
    ...(others.length === 0 ? {} : { clientDevices: others }),
  };
}

function normalizeSpans(spans: readonly PortSpan[]): readonly PortSpan[] {
  return normalizeByVip<PortSpan, true, PortSpan>(
    spans,
    () => true,
    () => true,
    String,
    (vip, protocol, { port, endPort }) => ({ vip, protocol, port, endPort }),
  );
}

/** Whether both sets of rules treat every packet alike. */
export function isSamePacketRules(a: PacketRules, b: PacketRules): boolean {
  return a === b || computeSignature(normalizePacketRules(a)) === computeSignature(normalizePacketRules(b));
}

function computeSignature(normal: PacketRules): string {
  const known = signatures.get(normal);
  if (known !== undefined) return known;
  const signature = JSON.stringify(normal);
  signatures.set(normal, signature);
  return signature;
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

type ByVip = { readonly vip: IpAddress; readonly protocol: 'TCP' | 'UDP' | 'SCTP' } & Omit<
  PortInterval<unknown>,
  'value'
>;

function normalizeByVip<T extends ByVip, V, R>(
  items: readonly T[],
  valueOf: (item: T) => V,
  merge: (a: V, b: V) => V,
  format: (value: V) => string,
  build: (vip: IpAddress, protocol: T['protocol'], interval: PortInterval<V>) => R,
): R[] {
  const groups = new Map<string, T[]>();
  for (const item of items) {
    const key = `${item.vip} ${item.protocol}`;
    const group = groups.get(key);
    if (group === undefined) groups.set(key, [item]);
    else group.push(item);
  }
  const sorted = sortBy([...groups.values()], ([first]) =>
    first === undefined ? '' : `${addressKey(first.vip)}${protocolOrder.indexOf(first.protocol)}`,
  );
  return sorted.flatMap((group) => {
    const [first] = group;
    if (first === undefined) return [];
    const intervals = group.map((item) => ({ port: item.port, endPort: item.endPort, value: valueOf(item) }));
    return mergeIntervals(intervals, merge, format).map((interval) =>
      build(first.vip, first.protocol, interval),
    );
  });
}

/** Sorts by a key that is computed once per item, because comparing addresses directly would parse them every time. */
function sortBy<T>(items: readonly T[], keyOf: (item: T) => string): T[] {
  return items
    .map((item) => ({ item, key: keyOf(item) }))
    .toSorted((a, b) => compareText(a.key, b.key))
    .map(({ item }) => item);
}

/** Text that sorts as `compareIpAddresses` does: IPv4 before IPv6, then by value. */
function addressKey(ip: IpAddress): string {
  let key = ip.includes(':') ? '6' : '4';
  for (const byte of ipToBytes(ip)) key += byte.toString(16).padStart(2, '0');
  return key;
}

/** Cuts overlapping intervals where they begin and end, merges values per piece, then joins equal neighbours. */
function mergeIntervals<V>(
  intervals: readonly PortInterval<V>[],
  merge: (a: V, b: V) => V,
  format: (value: V) => string,
): PortInterval<V>[] {
  const sorted = intervals.toSorted((a, b) => a.port - b.port || a.endPort - b.endPort);
  const pieces: PortInterval<V>[] = [];
  let cluster: PortInterval<V>[] = [];
  let clusterEnd = -1;
  for (const interval of sorted) {
    if (interval.port > clusterEnd) {
      pieces.push(...cutCluster(cluster, merge));
      cluster = [];
    }
    cluster.push(interval);
    clusterEnd = Math.max(clusterEnd, interval.endPort);
  }
  pieces.push(...cutCluster(cluster, merge));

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

/** Cuts a cluster into pieces without overlap. Its intervals cover every port from the first to the last. */
function cutCluster<V>(
  cluster: readonly PortInterval<V>[],
  merge: (a: V, b: V) => V,
): readonly PortInterval<V>[] {
  if (cluster.length <= 1) return cluster;
  const starts = [...new Set(cluster.flatMap(({ port, endPort }) => [port, endPort + 1]))].toSorted(
    (a, b) => a - b,
  );
  const pieces: PortInterval<V>[] = [];
  for (const [index, port] of starts.entries()) {
    const next = starts[index + 1];
    if (next === undefined) break;
    const values = cluster
      .filter((item) => item.port <= port && port <= item.endPort)
      .map((item) => item.value);
    const [first, ...others] = values;
    if (first !== undefined)
      pieces.push({ port, endPort: next - 1, value: others.reduce((a, b) => merge(a, b), first) });
  }
  return pieces;
}
