import { ipBits, ipFamily, ipFromBytes, ipToBytes, type IpAddress } from '#base';
import { NLM_F_CREATE, NLM_F_EXCL, type MessageReader, type NetlinkConnection } from '#netlink';
import { vipAddressProtocol } from '../types.ts';
import { listRoutesRequest } from './neighbour-codec.ts';
import { writeRouteHeader } from './policy-codec.ts';
import type { RouteRequest } from './rtnetlink-codec.ts';
import {
  RTA_DST,
  RTA_OIF,
  RTA_PRIORITY,
  RTA_TABLE,
  RTMSG_LENGTH,
  RTM_DELROUTE,
  RTM_NEWROUTE,
  RTN_LOCAL,
  RT_SCOPE_HOST,
  RT_TABLE_LOCAL,
} from './rtnetlink-uapi.ts';

/** The same in every network namespace (LOOPBACK_IFINDEX in include/net/flow.h). */
const loopbackIndex = 1;
/** Ranks our route after the one that the kernel creates for an address, which has metric 0. */
const metric = 1024;

/**
 * Keeps local routes for exactly these VIPs, so that the host accepts their packets even while no device has them. BGP
 * speakers do not announce the local table. Idempotent: the next call retries what the kernel rejected.
 */
export function keepLocalRoutes(
  vips: readonly IpAddress[],
  connection: Pick<NetlinkConnection, 'batch' | 'dump'>,
): void {
  const desired = new Set(vips);
  const observed = new Set(connection.dump(listRoutesRequest, decodeLocalRoute));
  connection.batch([
    ...vips.filter((vip) => !observed.has(vip)).map((vip) => localRouteRequest(vip, 'RTM_NEWROUTE')),
    ...[...observed].filter((vip) => !desired.has(vip)).map((vip) => localRouteRequest(vip, 'RTM_DELROUTE')),
  ]);
}

/** @returns undefined for a route that is not ours, or in another table */
function decodeLocalRoute(message: MessageReader): IpAddress | undefined {
  const isOwnRoute =
    message.type === RTM_NEWROUTE && message.u8(4) === RT_TABLE_LOCAL && message.u8(5) === vipAddressProtocol;
  if (!isOwnRoute) return undefined;
  const attributes = message.attributes(RTMSG_LENGTH, 'RTM_NEWROUTE');
  while (attributes.next()) if (attributes.type === RTA_DST) return ipFromBytes(attributes.bytes('RTA_DST'));
  return undefined;
}

function localRouteRequest(vip: IpAddress, operation: 'RTM_NEWROUTE' | 'RTM_DELROUTE'): RouteRequest {
  const family = ipFamily(vip);
  return {
    operation,
    subject: `local route to ${vip}`,
    ...(operation === 'RTM_NEWROUTE'
      ? { type: RTM_NEWROUTE, flags: NLM_F_CREATE | NLM_F_EXCL }
      : { type: RTM_DELROUTE }),
    encode: (writer) => {
      writeRouteHeader(writer, family, { scope: RT_SCOPE_HOST, type: RTN_LOCAL, flags: 0 }, ipBits(family));
      writer.attributeU32(RTA_TABLE, RT_TABLE_LOCAL);
      writer.attributeBytes(RTA_DST, ipToBytes(vip));
      writer.attributeU32(RTA_OIF, loopbackIndex);
      writer.attributeU32(RTA_PRIORITY, metric);
    },
  };
}
