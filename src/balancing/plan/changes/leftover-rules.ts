import { keepIfEqual, type IpAddress } from '#base';
import {
  clipToSpans,
  joinAddressRules,
  subtractSpans,
  type AddressRules,
  type PortSpan,
  type VipClaim,
} from '#host-network/pure';
import { markOf, listClientPortSpans, type ServicePair } from '../host/service-pairs.ts';
import { hasOwnerFlag } from '../types.ts';

/**
 * What the iptables rules must know of a kernel service, besides what its VirtualService asks for. Services and real
 * servers stay in the kernel while they drain, and need their rules for that long.
 */
export interface ServiceRuleNeeds {
  /** A `Draining` service is ours, and no longer desired. */
  readonly kind: 'Desired' | 'Draining' | 'Foreign';
  /**
   * Whether it is `Draining`, but still takes new clients, because a change of several objects has only partly arrived,
   * and the old service is kept until the rest does (`bridgeEdits`).
   */
  readonly isBridged: boolean;
  /** The VIPs and ports that clients connect to. */
  readonly spans: readonly PortSpan[];
  readonly mark: number | undefined;
  /** Whether it has NAT real servers in the kernel, and none is desired. */
  readonly hasLeavingNat: boolean;
  /** Whether it has DR or TUN real servers, desired or in the kernel. */
  readonly hasDirectReturn: boolean;
}

/** Returns undefined for a service that needs no rules besides the desired ones. */
export function findServiceRuleNeeds(
  pair: ServicePair,
  _key: string,
  _inputs: object,
  last: ServiceRuleNeeds | undefined,
): ServiceRuleNeeds | undefined {
  const { observed } = pair;
  // `bridged` is set while `bridgeEdits` keeps some servers, or the `Whole` service, although the objects no longer
  // have them.
  const isBridged = pair.desired?.bridged === 'Whole';
  const desired = isBridged ? undefined : pair.desired;
  const [desiredMethods, observedMethods] = [listMethods(desired), listMethods(observed)];
  const hasLeavingNat =
    observedMethods.includes('NAT') &&
    (!desiredMethods.includes('NAT') || desired?.bridged !== undefined || hasOnlySorryServersLeft(pair));
  const hasDirectReturn = [...desiredMethods, ...observedMethods].some((method) => method !== 'NAT');
  const kind =
    desired !== undefined
      ? 'Desired'
      : observed !== undefined && hasOwnerFlag(observed.config)
        ? 'Draining'
        : 'Foreign';
  const mark = markOf(pair);
  if (kind === 'Desired' && !hasLeavingNat && !hasDirectReturn) return undefined;
  if (kind === 'Foreign' && mark !== undefined) return undefined;
  return keepIfEqual<ServiceRuleNeeds>(last, {
    kind,
    isBridged,
    spans: listClientPortSpans(pair),
    mark,
    hasLeavingNat,
    hasDirectReturn,
  });
}

/**
 * Whether only sorry servers are desired, while other servers still drain. The service may have had SNAT only because
 * of those servers (pods get it by default), and their connections still need it.
 */
function hasOnlySorryServersLeft({ desired, observed }: ServicePair): boolean {
  if (desired === undefined || observed === undefined) return false;
  for (const { isSorry } of desired.realServers.values()) if (!isSorry) return false;
  return [...observed.realServers.keys()].some((key) => !desired.realServers.has(key));
}

function listMethods(service: ServicePair['desired' | 'observed']): readonly string[] {
  return [...(service?.realServers.values() ?? [])].map(({ config }) => config.forwarding);
}

interface LeftoverInput {
  readonly vip: IpAddress;
  readonly leftovers: readonly ServiceRuleNeeds[];
  /** Whether the VIP is bound where it is not wanted. */
  readonly isObsoleteVip: boolean;
  /** The rules that the kernel has for this VIP now. */
  readonly rulesInForce: AddressRules;
}

/**
 * Adds to the desired rules of a VIP those of services and real servers that stay in the kernel while their connections
 * drain. If two services have rules for a port, the desired one wins: the port is open either way, and the mark of the
 * old service must not capture its packets. Services of other programs on our addresses stay open as well.
 */
export function withLeftoverRules(
  desired: AddressRules,
  { vip, leftovers, isObsoleteVip, rulesInForce }: LeftoverInput,
): AddressRules {
  if (leftovers.length === 0 && !isObsoleteVip) return desired;
  const isOwnVip = desired.vips.length > 0 || isObsoleteVip;
  const bridgedSpans = leftovers.flatMap(({ isBridged, spans }) => (isBridged ? spans : []));
  const leftoverRules = leftovers.flatMap(
    ({ kind, isBridged, mark, hasLeavingNat, hasDirectReturn, ...service }) => {
      if (kind === 'Foreign' && !isOwnVip) return [];
      const spansOnVip = service.spans.filter((span) => span.vip === vip);
      const spans =
        kind === 'Desired'
          ? spansOnVip
          : subtractSpans(spansOnVip, [...desired.claims, ...(isBridged ? [] : bridgedSpans)]);
      // SNAT and connection tracking stay until the last NAT server is gone. Without them, its replies would bypass the
      // director.
      const keepsSourceNat = kind === 'Draining' || (kind === 'Desired' && hasLeavingNat);
      // `tracked` ports must stay in conntrack. `podSourceNat` is SNAT for clients that are pods, and `routed` lists the
      // ports whose connections directors relay to each other.
      return {
        tracked: hasLeavingNat ? (kind === 'Foreign' ? spansOnVip : spans) : [],
        // Ports with DR or TUN servers, whose packets must not be relayed.
        mixed: hasDirectReturn ? spansOnVip : [],
        sourceNat: keepsSourceNat ? clipToSpans(rulesInForce.sourceNat, spans) : [],
        podSourceNat: keepsSourceNat ? clipToSpans(rulesInForce.podSourceNat, spans) : [],
        routed: keepsSourceNat ? clipToSpans(rulesInForce.routed, spans) : [],
        ...(kind === 'Foreign' && { claims: admitAll(spans, mark) }),
        ...(kind === 'Draining' && spans.length > 0 && copyRules(spans, mark, rulesInForce)),
      };
    },
  );
  // If the address is not ours, it may also carry the ports of the program that added it, so no port on it is rejected.
  const address = isOwnVip ? { vips: [vip] } : { sharedVips: [vip] };
  // A VIP that leaves its unclaimed ports to the host (`openVips`) goes on doing so until it is released.
  const openVips = desired.vips.length === 0 ? rulesInForce.openVips : [];
  return joinAddressRules([desired, { ...address, openVips }, ...leftoverRules]);
}

/**
 * Copies the kernel's present rules for the ports of a draining service. For a port whose rules are unknown, every
 * source is admitted. That is safe, because the servers have weight 0 and get no new clients. `direct` lists the ports
 * with only DR and TUN servers, and `sourceVips` the VIPs that are themselves the SNAT address.
 */
function copyRules(
  spans: readonly PortSpan[],
  mark: number | undefined,
  rulesInForce: AddressRules,
): Partial<AddressRules> {
  const knownClaims = clipToSpans(rulesInForce.claims, spans).filter((claim) => claim.mark === mark);
  return {
    claims: [...knownClaims, ...admitAll(subtractSpans(spans, knownClaims), mark)],
    mssClamps: clipToSpans(
      rulesInForce.mssClamps.map((clamp) => ({ ...clamp, protocol: 'TCP' as const })),
      spans,
    ),
    direct: clipToSpans(rulesInForce.direct, spans),
    ftp: clipToSpans(rulesInForce.ftp, spans),
    sourceVips: rulesInForce.sourceVips,
  };
}

/** Returns claims that open these ports to every source address. */
function admitAll(spans: readonly PortSpan[], mark: number | undefined): readonly VipClaim[] {
  return spans.map((span) => ({ ...span, sourceRanges: [], mark }));
}
