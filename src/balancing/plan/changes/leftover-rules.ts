import { keepIfEqual, type IpAddress } from '#base';
import {
  clipToSpans,
  joinAddressRules,
  subtractSpans,
  type AddressRules,
  type PortSpan,
  type VipClaim,
} from '#host-network/pure';
import { markOf, spansOf, type ServicePair } from '../host/service-pairs.ts';
import { hasOwnerFlag } from '../types.ts';

/** What the iptables rules have to know of a service, besides what its VirtualService asks for. */
export interface Leftovers {
  /** A `Draining` service is ours, and no longer desired. */
  readonly kind: 'Desired' | 'Draining' | 'Foreign';
  /** Whether it is `Draining`, but takes new clients while an edit is under way. */
  readonly isBridged: boolean;
  readonly spans: readonly PortSpan[];
  readonly mark: number | undefined;
  /** Whether it has NAT real servers in the kernel, and none is desired. */
  readonly hasLeavingNat: boolean;
  /** Whether it has DR or TUN real servers, desired or in the kernel. */
  readonly hasDirectReturn: boolean;
}

export function findLeftovers(
  pair: ServicePair,
  _key: string,
  _inputs: object,
  last: Leftovers | undefined,
): Leftovers | undefined {
  const { observed } = pair;
  const isBridged = pair.desired?.bridged === 'Whole';
  const desired = isBridged ? undefined : pair.desired;
  const [wanted, present] = [listMethods(desired), listMethods(observed)];
  const hasLeavingNat =
    present.includes('NAT') &&
    (!wanted.includes('NAT') || desired?.bridged !== undefined || hasOnlySorryLeft(pair));
  const hasDirectReturn = [...wanted, ...present].some((method) => method !== 'NAT');
  const kind =
    desired !== undefined
      ? 'Desired'
      : observed !== undefined && hasOwnerFlag(observed.config)
        ? 'Draining'
        : 'Foreign';
  const mark = markOf(pair);
  if (kind === 'Desired' && !hasLeavingNat && !hasDirectReturn) return undefined;
  if (kind === 'Foreign' && mark !== undefined) return undefined;
  return keepIfEqual<Leftovers>(last, {
    kind,
    isBridged,
    spans: spansOf(pair),
    mark,
    hasLeavingNat,
    hasDirectReturn,
  });
}

/** SNAT may have come with the RealServers, whose connections still need it. */
function hasOnlySorryLeft({ desired, observed }: ServicePair): boolean {
  if (desired === undefined || observed === undefined) return false;
  for (const { isSorry } of desired.realServers.values()) if (!isSorry) return false;
  return [...observed.realServers.keys()].some((key) => !desired.realServers.has(key));
}

function listMethods(service: ServicePair['desired' | 'observed']): readonly string[] {
  return [...(service?.realServers.values() ?? [])].map(({ config }) => config.forwarding);
}

interface LeftoverInput {
  readonly vip: IpAddress;
  readonly leftovers: readonly Leftovers[];
  /** Whether the VIP is bound where it is not wanted. */
  readonly isStray: boolean;
  readonly inForce: AddressRules;
}

/**
 * Adds to the desired rules of a VIP those of services and real servers that stay in the kernel while their connections
 * drain. If two services have rules for a port, the desired one wins: the port is open either way, and the mark of the
 * old service must not capture its packets. Services of other programs on our addresses stay open as well.
 */
export function withLeftovers(
  desired: AddressRules,
  { vip, leftovers, isStray, inForce }: LeftoverInput,
): AddressRules {
  if (leftovers.length === 0 && !isStray) return desired;
  const isOwn = desired.vips.length > 0 || isStray;
  const bridged = leftovers.flatMap(({ isBridged, spans }) => (isBridged ? spans : []));
  const parts = leftovers.flatMap(({ kind, isBridged, mark, hasLeavingNat, hasDirectReturn, ...service }) => {
    if (kind === 'Foreign' && !isOwn) return [];
    const all = service.spans.filter((span) => span.vip === vip);
    const spans =
      kind === 'Desired' ? all : subtractSpans(all, [...desired.claims, ...(isBridged ? [] : bridged)]);
    // Without SNAT and tracking until the last NAT server is gone, its replies would bypass the director.
    const keepsSourceNat = kind === 'Draining' || (kind === 'Desired' && hasLeavingNat);
    return {
      tracked: hasLeavingNat ? (kind === 'Foreign' ? all : spans) : [],
      mixed: hasDirectReturn ? all : [],
      sourceNat: keepsSourceNat ? clipToSpans(inForce.sourceNat, spans) : [],
      podSourceNat: keepsSourceNat ? clipToSpans(inForce.podSourceNat, spans) : [],
      routed: keepsSourceNat ? clipToSpans(inForce.routed, spans) : [],
      ...(kind === 'Foreign' && { claims: admitAll(spans, mark) }),
      ...(kind === 'Draining' && spans.length > 0 && copyRules(spans, mark, inForce)),
    };
  });
  // An address that another program added to this host may also carry that program's ports.
  const address = isOwn ? { vips: [vip] } : { sharedVips: [vip] };
  // A VIP stays open until it is released.
  const openVips = desired.vips.length === 0 ? inForce.openVips : [];
  return joinAddressRules([desired, { ...address, openVips }, ...parts]);
}

/** Where the rules in effect are unknown, every source is admitted: the servers have weight 0, and get no new clients. */
function copyRules(
  spans: readonly PortSpan[],
  mark: number | undefined,
  inForce: AddressRules,
): Partial<AddressRules> {
  const known = clipToSpans(inForce.claims, spans).filter((claim) => claim.mark === mark);
  return {
    claims: [...known, ...admitAll(subtractSpans(spans, known), mark)],
    mssClamps: clipToSpans(
      inForce.mssClamps.map((clamp) => ({ ...clamp, protocol: 'TCP' as const })),
      spans,
    ),
    direct: clipToSpans(inForce.direct, spans),
    ftp: clipToSpans(inForce.ftp, spans),
    sourceVips: inForce.sourceVips,
  };
}

function admitAll(spans: readonly PortSpan[], mark: number | undefined): readonly VipClaim[] {
  return spans.map((span) => ({ ...span, sourceRanges: [], mark }));
}
