import { ipFamily, isInCidr, parseCidr, type IpAddress, type Problem } from '#base';
import { findUplink } from '#host-network/pure';
import type { RealServerContext } from '../real-servers/server-maker.ts';
import type { RejectionList } from '../rejections.ts';
import type { Uplink, VirtualServicePlan } from '../types.ts';

type ReturnPathContext = Pick<RealServerContext, 'pools' | 'ownAddresses' | 'failover'>;

const linkLocal = parseCidr('fe80::/10');
const otherMethods = 'sourceNAT: true, DR or TUN';
const podsNeedSourceNat: Problem = {
  reason: 'PodsNeedSourceNAT',
  message:
    'Without SNAT, a pod responds through its own node, so only the clients of pods on the director get a response. ' +
    'Write forwarding: { method: NAT, sourceNAT: true }. To keep the client address, use a Service of type ' +
    'LoadBalancer with externalTrafficPolicy: Local.',
};

/**
 * Without SNAT, a NAT response reaches its client only through the director that translated the request. Real servers
 * have one gateway, so this warns wherever a request can arrive at another director. Call it for services without SNAT.
 */
export function warnOfReturnPath(
  plan: VirtualServicePlan,
  context: ReturnPathContext,
  uplinks: readonly Uplink[],
  rejections: RejectionList,
): void {
  const servers = plan.services
    .flatMap(({ service }) => [...service.realServers.values()])
    .filter(({ key, config }) => config.forwarding === 'NAT' && !context.ownAddresses.has(key.rip));
  const rips = servers.map(({ key }) => key.rip);
  // If another program moves a VIP between hosts, it may move a gateway address with it, so there is no warning.
  const vips = plan.vips.filter((vip) => !context.pools.isManagedElsewhere(vip));
  if (rips.length === 0 || vips.length === 0) return;
  const finding =
    findSeparateElection(vips, context) ??
    findGatewayProblem(vips, rips, context, uplinks) ??
    findSeparateVrrpInstance(vips, context);
  if (finding === undefined) return;
  const problem = servers.some(({ isPod }) => isPod) ? podsNeedSourceNat : finding;
  rejections.warn({ object: plan.owner, path: ['spec', 'forwarding'], ...problem });
}

/**
 * Finds a VIP whose pool has its own VRRP election, so that it can be on another director than the servers' gateway.
 * `placementField` names the field of `announce.l2` that causes that election.
 */
function findSeparateElection(vips: readonly IpAddress[], { pools }: ReturnPathContext): Problem | undefined {
  for (const { name, placementField, addresses } of pools.list) {
    const vip = vips.find((ip) => addresses.has(ip));
    if (placementField === undefined || vip === undefined) continue;
    return {
      reason: 'GatewayElsewhere',
      message:
        `With announce.l2.${placementField} in the AddressPool ${name}, ${vip} can be on another director than the real ` +
        `servers' gateway, and NAT clients then get no response. Use ${otherMethods}, or a pool without ${placementField}.`,
    };
  }
  return undefined;
}

/**
 * Finds a VIP that is in another VRRP instance than the gateway addresses, so that the two can be on different
 * directors.
 */
function findSeparateVrrpInstance(
  vips: readonly IpAddress[],
  { failover }: ReturnPathContext,
): Problem | undefined {
  const { instances = [], gatewayAddresses = [] } = failover ?? {};
  const instanceOf = (ip: IpAddress): number => instances.findIndex((addresses) => addresses.includes(ip));
  const withGateway = new Set(gatewayAddresses.map(instanceOf));
  const vip = vips.find((ip) => withGateway.size > 0 && !withGateway.has(instanceOf(ip)));
  if (vip === undefined) return undefined;
  return {
    reason: 'GatewayElsewhere',
    message:
      `${vip} is in a VRRP instance without a gateway address, so NAT clients get no response while another director ` +
      `has the real servers' gateway. Put both into one of failover.instances, or use ${otherMethods}.`,
  };
}

/**
 * Finds a real server that can use none of `failover.gatewayAddresses`, so that its gateway does not fail over. It also
 * finds a routed VIP, whose clients arrive at every director and not only at the one with the gateway.
 */
function findGatewayProblem(
  vips: readonly IpAddress[],
  rips: readonly IpAddress[],
  { pools, failover }: ReturnPathContext,
  uplinks: readonly Uplink[],
): Problem | undefined {
  if (failover === undefined) return undefined;
  const { gatewayAddresses, isFromFiles } = failover;
  const routedVip = vips.find(
    (vip) =>
      pools.isRouted(vip) ||
      (!pools.isAnnouncedByL2(vip) && uplinks.length > 0 && findUplink(vip, uplinks) === undefined),
  );
  if (routedVip === undefined && !isFromFiles && !vips.some((vip) => pools.isAnnouncedByL2(vip)))
    return undefined;
  const serverWithoutGateway = rips.find(
    (rip) => !gatewayAddresses.some((gateway) => canUseGateway(rip, gateway, uplinks)),
  );
  if (serverWithoutGateway !== undefined)
    return {
      reason: 'NoMovingGateway',
      message:
        `failover.gatewayAddresses has no gateway for the real server ${serverWithoutGateway}, so NAT clients get a response ` +
        'only while they reach the director that it uses as gateway. List an unused address of its subnet there ' +
        `and make that its default gateway, or use ${otherMethods}.`,
    };
  // The real servers need only one gateway address of a family. If there is a second, routers can use it as their next
  // hop for the VIP.
  if (
    routedVip === undefined ||
    gatewayAddresses.filter((ip) => ipFamily(ip) === ipFamily(routedVip)).length > 1
  )
    return undefined;
  return {
    reason: 'GatewayElsewhere',
    message:
      `${routedVip} is routed to every director, but NAT clients get a response only from the one with the real ` +
      `servers' gateway. Route it to a second address of failover.gatewayAddresses, or use ${otherMethods}.`,
  };
}

/** Whether the responses of a real server can pass this gateway. Behind a router, any subnet of the host will do. */
function canUseGateway(rip: IpAddress, gateway: IpAddress, uplinks: readonly Uplink[]): boolean {
  if (ipFamily(gateway) !== ipFamily(rip)) return false;
  const uplink = findUplink(rip, uplinks);
  return uplink === undefined || isInCidr(gateway, linkLocal) || findUplink(gateway, uplinks) === uplink;
}
