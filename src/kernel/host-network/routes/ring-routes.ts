import { createHash } from 'node:crypto';
import { ipFamily, type IpAddress, type IpFamily } from '#base';
import { errno } from '#netlink';
import { ringMarks } from '../marks.ts';
import { ringGateways } from '../rules/ring-rules.ts';
import { ringTunnel, type ObservedLink, type RingRoute } from '../types.ts';
import { deleteNeighbourRequest, formatHardwareAddress } from './neighbour-codec.ts';
import { addLinkAddressRequest, setNeighbourRequest, setRouteRequest } from './node-path-codec.ts';
import {
  keepRulesBeforeLocal,
  linkDownErrors,
  removeAllRules,
  sendRequests,
  type RoutingHost,
} from './vrrp-relay-routes.ts';
import { deleteRouteRequest, replaceRouteRequest } from './policy-codec.ts';
import {
  addVxlanRequest,
  deleteHostRouteRequest,
  setVxlanRemoteRequest,
  withLockedMtu,
} from './ring-codec.ts';
import { deleteLinkRequest, setLinkUpRequest, type RouteRequest } from './rtnetlink-codec.ts';
import { setReversePathFilterRequest } from './tunnel-codec.ts';

/** The routing table for relayed packets: "LY" in ASCII. */
const table = 0x4c59;
const families = ['IPv4', 'IPv6'] as const;
/** Returns the placeholder gateway, whose permanent neighbour entry has the hardware address of the next director. */
const gatewayOf = (family: IpFamily): IpAddress => ringGateways[family] as IpAddress;
/**
 * The address of the tunnel device. It needs one, because even a loose reverse path filter drops all packets on a
 * device without an address (__fib_validate_source).
 */
const tunnelAddress = '169.254.76.90' as IpAddress;
const looseRpFilter = 2;
/**
 * Any packet fits into the tunnel, and the kernel fragments the outer one. An ICMP error would make each client lower
 * its path MTU.
 */
const tunnelMtu = 65_000;

/** Derives the hardware address of a director's tunnel device, so that the tunnel needs no ARP. */
export function tunnelHardwareAddress(director: IpAddress): string {
  return formatHardwareAddress(
    Uint8Array.of(2, ...createHash('sha256').update(director).digest().subarray(0, 5)),
  );
}

/**
 * Reconciles the route to the next director, for the packets that `ring-rules.ts` marks. Directors form a ring, and
 * each relays to the next one the packets of routed VIPs whose connections it does not know. If the directors are in
 * several subnets, the route leads through a VXLAN tunnel. Idempotent.
 * @param route undefined removes it
 * @throws LvsError LVS_KERNEL_REFUSED
 */
export function keepRingRoutes(route: RingRoute | undefined, host: RoutingHost): void {
  const tunnel = keepTunnel(route?.tunnelSource, host);
  if (route === undefined) return removeRoutes(host);
  const { next, devices, copies } = route;
  const link = tunnel ?? host.listLinks().find(({ name }) => name === route.device);
  const withTunnelMtu = (request: RouteRequest) =>
    tunnel === undefined ? request : withLockedMtu(request, tunnelMtu);
  const inputDevices = tunnel === undefined ? devices : [...devices, tunnel.name];
  if (tunnel !== undefined && next !== undefined) sendRequests(host, [setVxlanRemoteRequest(next, tunnel)]);
  for (const family of route.families) {
    const gateway = gatewayOf(family);
    if (link?.isUp === true && next !== undefined)
      sendRequests(
        host,
        [
          setNeighbourRequest(gateway, next.hardwareAddress, link),
          // A host that does not forward this family (`copies`) relays copies of the packets by the iptables target
          // TEE. TEE looks its gateway up without the mark, so the gateway needs a route outside our table.
          ...(copies.includes(family) ? [withTunnelMtu(setRouteRequest(gateway, link))] : []),
          withTunnelMtu(replaceRouteRequest(family, { table, link, gateway })),
        ],
        linkDownErrors,
      );
    const desired = inputDevices.map((device) => ({ mark: ringMarks.onward, table, device }));
    keepRulesBeforeLocal(family, { tables: [table], desired }, host);
  }
}

function keepTunnel(source: IpAddress | undefined, host: RoutingHost): ObservedLink | undefined {
  const find = () =>
    host.listLinks().find(({ name, kind }) => name === ringTunnel.device && kind === 'vxlan');
  const old = find();
  const hardwareAddress = source && tunnelHardwareAddress(source);
  const isAsDesired = old !== undefined && formatHardwareAddress(old.hardwareAddress) === hardwareAddress;
  if (old !== undefined && !isAsDesired) sendRequests(host, [deleteLinkRequest(old)], [errno.ENODEV]);
  if (source === undefined || hardwareAddress === undefined) return undefined;
  if (!isAsDesired) sendRequests(host, [addVxlanRequest({ ip: source, hardwareAddress }, tunnelMtu)]);
  const link = find();
  if (link === undefined) return undefined;
  if (!link.isUp)
    sendRequests(host, [setReversePathFilterRequest(link, looseRpFilter), setLinkUpRequest(link)]);
  sendRequests(host, [addLinkAddressRequest(tunnelAddress, link)]);
  return { ...link, isUp: true };
}

function removeRoutes(host: RoutingHost): void {
  if (!removeAllRules([table], host)) return;
  const links = host.listLinks();
  const requests = families
    .map(gatewayOf)
    .flatMap((gateway) => [
      deleteRouteRequest(ipFamily(gateway), table),
      deleteHostRouteRequest(gateway),
      ...links.map((link) => deleteNeighbourRequest(gateway, link)),
    ]);
  sendRequests(host, requests, [errno.ESRCH, errno.ENOENT, errno.ENODEV]);
}
