import type { Caches, IpAddress } from '../../base/index.ts';
import type {
  IpvsTable,
  ObservedVirtualService,
  Protocol,
  RealServerConfig,
  VirtualServiceKey,
} from '../../ipvs/pure.ts';
import {
  clipToSpans,
  isSamePacketRules,
  subtractPorts,
  type PacketRules,
  type PortSpan,
  type VipBinding,
  type VipClaim,
} from '../../host-network/pure.ts';
import { usesDirectReturn } from '../host/desired-rules.ts';
import { natAnswers } from '../host/nat-answers.ts';
import { hasOwnerFlag, type Allocations, type DesiredState } from '../types.ts';

/**
 * Computes the iptables rules of a reconcile: those of the desired services, and those of services that stay in the
 * kernel while their connections drain. If both have rules for a port, the desired service wins: the port is open
 * either way, and the mark of the old service must not capture its packets.
 *
 * The rules of an old service are copied from the rules in effect. If these are unknown, they are derived from the
 * service's key or from the mark in the state file, and allow every source address: its servers have weight 0, so they
 * get no new clients.
 *
 * Services of other programs on our addresses stay open as well.
 */
export function computeDesiredRules(input: DesiredRulesInput, caches: Caches): PacketRules {
  const desiredRules = withLeavingServers(withLeftover(input, caches), input);
  if (desiredRules.acceptIn?.some((chain) => chain.endsWith('FORWARD')) !== true) return desiredRules;
  const { services, table, marks } = input;
  // Draining services and servers are missing from the desired state, so the kernel's entries are included.
  const own = [...table.values()].filter(({ config }) => hasOwnerFlag(config));
  return { ...desiredRules, answers: natAnswers([...services.values(), ...own], marks) };
}

export interface DesiredRulesInput {
  readonly desired: PacketRules;
  readonly services: DesiredState['services'];
  readonly leftover: IpvsTable;
  /** The kernel's whole table. */
  readonly table: IpvsTable;
  readonly bound: readonly VipBinding[];
  readonly inForce: PacketRules | undefined;
  readonly marks: Allocations['marks'];
}

interface OwnVips {
  /** The desired addresses, and those that are still bound. */
  readonly own: ReadonlySet<IpAddress>;
  readonly hasStray: boolean;
}

function listOwnVips(bound: readonly VipBinding[], { vips }: Pick<PacketRules, 'vips'>): OwnVips {
  const own = new Set(vips);
  const wanted = own.size;
  for (const { vip } of bound) own.add(vip);
  return { own, hasStray: own.size > wanted };
}

const isForeign = ({ config }: ObservedVirtualService): boolean => !hasOwnerFlag(config);

function withLeftover(input: DesiredRulesInput, caches: Caches): PacketRules {
  const { desired, leftover, table, bound, inForce, marks } = input;
  const { own, hasStray } = caches.memo(listOwnVips, bound, { vips: desired.vips });
  const foreign = caches.sum(isForeign, table) === 0 ? [] : foreignSpans(table, own);
  if (leftover.size === 0 && !hasStray && foreign.length === 0) return desired;

  const byAddress = Map.groupBy(desired.claims, ({ vip, protocol }) => `${protocol} ${vip}`);
  const claims: VipClaim[] = foreign
    .flatMap((span) => subtractPorts(span, byAddress.get(`${span.protocol} ${span.vip}`) ?? []))
    .map((span) => ({ ...span, sourceRanges: [], mark: undefined }));
  const spans: PortSpan[] = [];
  const tracked = foreign.filter(({ hasNat }) => hasNat);
  for (const { key, realServers } of leftover.values()) {
    const mark = key.kind === 'mark' ? key.mark : undefined;
    for (const span of spansOf(key, marks)) {
      const free = subtractPorts(span, byAddress.get(`${span.protocol} ${span.vip}`) ?? []);
      spans.push(...free);
      if (usesNat(realServers)) tracked.push(...free.map((part) => ({ ...part, hasNat: true })));
      for (const part of free) claims.push(...keepClaims(part, mark, inForce));
    }
  }
  const draining = new Set(spans.map(({ vip }) => vip));
  // An address that another program added to this host may also carry that program's ports.
  const others = claims.map(({ vip }) => vip).filter((vip) => !own.has(vip));
  const wanted = new Set(desired.vips);
  const openVips = [
    ...(desired.openVips ?? []),
    ...(inForce?.openVips ?? []).filter((vip) => !wanted.has(vip)),
  ];
  return {
    ...desired,
    vips: [...own],
    sharedVips: [...new Set([...(desired.sharedVips ?? []), ...others])],
    // A VIP stays open until it is released.
    ...(openVips.length > 0 && { openVips }),
    claims: [...desired.claims, ...claims],
    sourceNat: [...desired.sourceNat, ...spans.flatMap((span) => clip(inForce?.sourceNat ?? [], span))],
    mssClamps: [
      ...desired.mssClamps,
      ...spans.flatMap((span) => (span.protocol === 'TCP' ? clip(inForce?.mssClamps ?? [], span) : [])),
    ],
    tracked: [...(desired.tracked ?? []), ...tracked],
    sourceVips: [
      ...(desired.sourceVips ?? []),
      ...(inForce?.sourceVips ?? []).filter((vip) => draining.has(vip)),
    ],
    ftp: [...(desired.ftp ?? []), ...spans.flatMap((span) => clip(inForce?.ftp ?? [], span))],
  };
}

/** Real servers that drain are only in the kernel's table. It is searched only while the rules differ. */
function withLeavingServers(desiredRules: PacketRules, input: DesiredRulesInput): PacketRules {
  const { inForce } = input;
  if (inForce !== undefined && isSamePacketRules(desiredRules, inForce)) return desiredRules;
  return withMixedPorts(withLeavingNat(desiredRules, input), input);
}

/**
 * Keeps SNAT and connection tracking for the last NAT real servers of a service until they are gone, even if their
 * successors need neither. Otherwise replies would bypass the director for open connections, for connections that start
 * before these servers have weight 0, and for connections from a client port that was last used with them.
 */
function withLeavingNat(
  desiredRules: PacketRules,
  { services, table, inForce, marks }: DesiredRulesInput,
): PacketRules {
  if (inForce === undefined) return desiredRules;
  const spans = [...services].flatMap(([name, { key, realServers }]) => {
    const there = table.get(name);
    const isLeaving = there !== undefined && usesNat(there.realServers) && !usesNat(realServers);
    return isLeaving ? spansOf(key, marks) : [];
  });
  if (spans.length === 0) return desiredRules;
  return {
    ...desiredRules,
    sourceNat: [...desiredRules.sourceNat, ...spans.flatMap((span) => clip(inForce.sourceNat, span))],
    tracked: [...(desiredRules.tracked ?? []), ...spans],
  };
}

/** Adds the ports on which SNAT meets DR or TUN while the real servers of one method drain. */
function withMixedPorts(
  desiredRules: PacketRules,
  { services, table, marks }: DesiredRulesInput,
): PacketRules {
  const { sourceNat, mixed = [] } = desiredRules;
  if (sourceNat.length === 0) return desiredRules;
  const direct = [...services.values(), ...table.values()].flatMap(({ key, realServers }) =>
    usesDirectReturn(realServers) ? spansOf(key, marks) : [],
  );
  const spans = clipToSpans(sourceNat, direct);
  return spans.length === 0 ? desiredRules : { ...desiredRules, mixed: [...mixed, ...spans] };
}

type ServedSpan = PortSpan & { readonly hasNat: boolean };

function foreignSpans(table: IpvsTable, guarded: ReadonlySet<IpAddress>): readonly ServedSpan[] {
  const spans: ServedSpan[] = [];
  for (const { key, config, realServers } of table.values()) {
    if (key.kind !== 'address' || hasOwnerFlag(config) || !guarded.has(key.vip)) continue;
    const { vip, protocol, port } = key;
    // Port 0 matches every port.
    const ports = port === 0 ? { port: 1, endPort: 65535 } : { port, endPort: port };
    spans.push({ vip, protocol, ...ports, hasNat: usesNat(realServers) });
  }
  return spans;
}

function usesNat(
  realServers: ReadonlyMap<string, { readonly config: Pick<RealServerConfig, 'forwarding'> }>,
): boolean {
  return [...realServers.values()].some(({ config }) => config.forwarding === 'NAT');
}

function spansOf(key: VirtualServiceKey, marks: Allocations['marks']): readonly PortSpan[] {
  if (key.kind === 'address') return [{ ...key, endPort: key.port }];
  const { mark } = key;
  return Object.values(marks)
    .filter((allocation) => allocation.mark === mark)
    .flatMap(({ vip, claims }) => claims.map((claim) => ({ vip, ...claim })));
}

function keepClaims(
  span: PortSpan,
  mark: number | undefined,
  inForce: PacketRules | undefined,
): readonly VipClaim[] {
  const known = clip(inForce?.claims ?? [], span).filter((claim) => claim.mark === mark);
  const unknown = subtractPorts(span, known).map((part) => ({ ...part, sourceRanges: [], mark }));
  return [...known, ...unknown];
}

/** The parts of rules that lie in a span. */
function clip<Rule extends Pick<PortSpan, 'vip' | 'port' | 'endPort'> & { readonly protocol?: Protocol }>(
  rules: readonly Rule[],
  span: PortSpan,
): readonly Rule[] {
  return rules
    .filter(
      ({ vip, protocol = span.protocol, port, endPort }) =>
        vip === span.vip && protocol === span.protocol && port <= span.endPort && span.port <= endPort,
    )
    .map((rule) => ({
      ...rule,
      port: Math.max(rule.port, span.port),
      endPort: Math.min(rule.endPort, span.endPort),
    }));
}
