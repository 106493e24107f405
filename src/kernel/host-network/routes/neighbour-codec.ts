import { ipFamily, ipFromBytes, ipToBytes, type IpAddress, type IpFamily } from '#base';
import {
  AF_INET,
  AF_INET6,
  AF_UNSPEC,
  NLM_F_CREATE,
  NLM_F_REPLACE,
  isLittleEndianHost,
  type MessageReader,
  type MessageWriter,
} from '#netlink/pure';
import type { RouteRequest } from './rtnetlink-codec.ts';
import {
  NDA_DST,
  NDA_LLADDR,
  NDMSG_LENGTH,
  NTF_USE,
  NUD_FAILED,
  NUD_INCOMPLETE,
  NUD_NOARP,
  NUD_PROBE,
  RTA_DST,
  RTA_GATEWAY,
  RTA_MULTIPATH,
  RTA_OIF,
  RTA_PRIORITY,
  RTMSG_LENGTH,
  RTM_DELNEIGH,
  RTM_GETNEIGH,
  RTM_GETROUTE,
  RTM_NEWNEIGH,
  RTM_NEWROUTE,
  RTNEXTHOP_LENGTH,
  RTN_UNICAST,
  RT_TABLE_MAIN,
} from './rtnetlink-uapi.ts';
import { vipAddressProtocol, type ObservedLink } from '../types.ts';

/**
 * The kernel's own address resolution, as rtnetlink messages. The kernel sends ARP requests or neighbour solicitations,
 * retransmits them, and stores the reply in its neighbour table. So a director can find the owner of an address without
 * sending packets itself.
 */

export interface Neighbour {
  readonly ip: IpAddress;
  readonly linkIndex: number;
  /** `02:00:5e:10:00:01` */
  readonly hardwareAddress: string;
}

type NeighbourLink = Pick<ObservedLink, 'index' | 'name'>;

/** Starts a resolution, as the first packet to that address would (`neigh_add` in net/core/neighbour.c). */
export function resolveNeighbourRequest(ip: IpAddress, link: NeighbourLink): RouteRequest {
  return {
    ...neighbourRequest(ip, link, { flags: NTF_USE }),
    operation: 'RTM_NEWNEIGH',
    type: RTM_NEWNEIGH,
    flags: NLM_F_CREATE,
  };
}

/** Makes the kernel probe a known neighbour now. Packets are still sent to it until the probe has failed. */
export function probeNeighbourRequest(ip: IpAddress, link: NeighbourLink): RouteRequest {
  return {
    ...neighbourRequest(ip, link, { flags: 0, state: NUD_PROBE }),
    operation: 'RTM_NEWNEIGH',
    type: RTM_NEWNEIGH,
    flags: NLM_F_REPLACE,
  };
}

export function deleteNeighbourRequest(ip: IpAddress, link: NeighbourLink): RouteRequest {
  return {
    ...neighbourRequest(ip, link, { flags: 0 }),
    operation: 'RTM_DELNEIGH',
    type: RTM_DELNEIGH,
  };
}

function neighbourRequest(
  ip: IpAddress,
  link: NeighbourLink,
  header: { readonly flags: number; readonly state?: number },
): Pick<RouteRequest, 'subject' | 'encode'> {
  return {
    subject: `${ip} on ${link.name}`,
    encode: (writer) => writeNeighbour(writer, ip, { linkIndex: link.index, ...header }),
  };
}

export const listNeighboursRequest: RouteRequest = {
  operation: 'RTM_GETNEIGH',
  subject: 'all neighbours',
  type: RTM_GETNEIGH,
  encode: (writer) => writeNeighbourHeader(writer, { family: AF_UNSPEC, linkIndex: 0, flags: 0 }),
};

export const listRoutesRequest: RouteRequest = {
  operation: 'RTM_GETROUTE',
  subject: 'all routes',
  type: RTM_GETROUTE,
  encode: (writer) => writer.zeros(RTMSG_LENGTH),
};

/**
 * Lists the routes that have our protocol number, which is the same as that of our VIPs. The kernel applies this filter
 * only on a socket with strict checking (NETLINK_GET_STRICT_CHK).
 */
export const listOwnRoutesRequest: RouteRequest = {
  ...listRoutesRequest,
  encode: (writer) => {
    writer.zeros(5);
    writer.u8(vipAddressProtocol);
    writer.zeros(RTMSG_LENGTH - 6);
  },
};

/** Asks which route a packet of this host would take, as `ip route get` does. */
export function findRouteRequest(ip: IpAddress): RouteRequest {
  const bytes = ipToBytes(ip);
  return {
    ...listRoutesRequest,
    subject: `the route to ${ip}`,
    encode: (writer) => {
      writer.raw(Uint8Array.of(ipFamily(ip) === 'IPv4' ? AF_INET : AF_INET6, 8 * bytes.length, 0, 0));
      writer.zeros(RTMSG_LENGTH - 4);
      writer.attributeBytes(RTA_DST, bytes);
    },
  };
}

/** @returns undefined for a neighbour that has not replied */
export function decodeNeighbour(message: MessageReader): Neighbour | undefined {
  const family = message.type === RTM_NEWNEIGH ? message.u8(0) : AF_UNSPEC;
  const state = family === AF_UNSPEC ? NUD_FAILED : message.u16(8);
  if (family !== AF_INET && family !== AF_INET6) return undefined;
  if (state === 0 || (state & (NUD_INCOMPLETE | NUD_FAILED | NUD_NOARP)) !== 0) return undefined;
  let ip: IpAddress | undefined;
  let hardwareAddress = '';
  const attributes = message.attributes(NDMSG_LENGTH, 'RTM_NEWNEIGH');
  while (attributes.next()) {
    if (attributes.type === NDA_DST) ip = ipFromBytes(attributes.bytes('NDA_DST'));
    else if (attributes.type === NDA_LLADDR)
      hardwareAddress = formatHardwareAddress(attributes.bytes('NDA_LLADDR'));
  }
  return ip === undefined || hardwareAddress === ''
    ? undefined
    : { ip, linkIndex: message.i32(4), hardwareAddress };
}

/**
 * @param onlyPending whether to leave out the neighbours that the kernel has given up on
 * @returns the address of a neighbour that has not replied
 */
export function decodeUnresolvedNeighbour(
  message: MessageReader,
  onlyPending: boolean,
): IpAddress | undefined {
  const states = onlyPending ? NUD_INCOMPLETE : NUD_INCOMPLETE | NUD_FAILED;
  const isIp = message.type === RTM_NEWNEIGH && [AF_INET, AF_INET6].includes(message.u8(0));
  if (!isIp || (message.u16(8) & states) === 0) return undefined;
  const attributes = message.attributes(NDMSG_LENGTH, 'RTM_NEWNEIGH');
  while (attributes.next()) if (attributes.type === NDA_DST) return ipFromBytes(attributes.bytes('NDA_DST'));
  return undefined;
}

interface Paths {
  /** The next hops that are addresses of the route's own family. */
  readonly hops: IpAddress[];
  readonly linkIndexes: number[];
}

export interface Route extends Paths {
  readonly family: IpFamily;
  /** Whether it is a default route of the main table. */
  readonly isDefault: boolean;
  readonly metric: number;
}

/** @returns undefined for a route that has no next hop and is no default route */
export function decodeRoute(message: MessageReader): Route | undefined {
  const family = message.type === RTM_NEWROUTE ? message.u8(0) : AF_UNSPEC;
  if (family !== AF_INET && family !== AF_INET6) return undefined;
  // struct rtmsg: the length of the destination, the table and the type.
  const isDefault = message.u8(1) === 0 && message.u8(4) === RT_TABLE_MAIN && message.u8(7) === RTN_UNICAST;
  const paths: Paths = { hops: [], linkIndexes: [] };
  let metric = 0;
  const attributes = message.attributes(RTMSG_LENGTH, 'RTM_NEWROUTE');
  while (attributes.next()) {
    if (attributes.type === RTA_GATEWAY) paths.hops.push(ipFromBytes(attributes.bytes('RTA_GATEWAY')));
    else if (attributes.type === RTA_OIF) paths.linkIndexes.push(attributes.u32('RTA_OIF'));
    else if (attributes.type === RTA_PRIORITY) metric = attributes.u32('RTA_PRIORITY');
    else if (attributes.type === RTA_MULTIPATH) readMultipath(attributes.bytes('RTA_MULTIPATH'), paths);
  }
  if (!isDefault && paths.hops.length === 0) return undefined;
  return { ...paths, family: family === AF_INET ? 'IPv4' : 'IPv6', isDefault, metric };
}

/** Formats a MAC address as `02:00:5e:10:00:01`. */
export function formatHardwareAddress(bytes: Uint8Array): string {
  return [...bytes].map((byte) => byte.toString(16).padStart(2, '0')).join(':');
}

/** A list of struct rtnexthop, each with attributes of its own behind it. */
function readMultipath(bytes: Uint8Array, { hops, linkIndexes }: Paths): void {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  for (let start = 0; start + RTNEXTHOP_LENGTH <= bytes.length;) {
    const length = view.getUint16(start, isLittleEndianHost);
    if (length < RTNEXTHOP_LENGTH || start + length > bytes.length) break;
    linkIndexes.push(view.getInt32(start + 4, isLittleEndianHost));
    for (let at = start + RTNEXTHOP_LENGTH; at + 4 <= start + length;) {
      const size = view.getUint16(at, isLittleEndianHost);
      if (size < 4 || at + size > start + length) break;
      if (view.getUint16(at + 2, isLittleEndianHost) === RTA_GATEWAY)
        hops.push(ipFromBytes(bytes.subarray(at + 4, at + size)));
      at += (size + 3) & ~3;
    }
    start += (length + 3) & ~3;
  }
}

function writeNeighbour(
  writer: MessageWriter,
  ip: IpAddress,
  header: { readonly linkIndex: number; readonly flags: number; readonly state?: number },
): void {
  writeNeighbourHeader(writer, { ...header, family: ipFamily(ip) === 'IPv4' ? AF_INET : AF_INET6 });
  writer.attributeBytes(NDA_DST, ipToBytes(ip));
}

/** struct ndmsg. */
function writeNeighbourHeader(
  writer: MessageWriter,
  header: {
    readonly family: number;
    readonly linkIndex: number;
    readonly flags: number;
    readonly state?: number;
  },
): void {
  writer.u8(header.family);
  writer.u8(0);
  writer.u16(0);
  writer.i32(header.linkIndex);
  writer.u16(header.state ?? 0);
  writer.u8(header.flags);
  writer.u8(0);
}
