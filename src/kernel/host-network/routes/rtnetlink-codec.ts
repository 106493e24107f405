import { ipBits, ipFamily, ipFromBytes, ipToBytes, type IpAddress, type IpFamily } from '#base';
import {
  AF_INET,
  AF_INET6,
  AF_UNSPEC,
  NLM_F_CREATE,
  NLM_F_EXCL,
  NLM_F_REPLACE,
  type AttributeReader,
  type MessageReader,
  type MessageWriter,
} from '#netlink/pure';
import {
  IFADDRMSG_LENGTH,
  IFA_ADDRESS,
  IFA_CACHEINFO,
  IFA_FLAGS,
  IFA_F_NODAD,
  IFA_F_NOPREFIXROUTE,
  IFA_F_TENTATIVE,
  IFA_LOCAL,
  IFA_PROTO,
  IFF_LOOPBACK,
  IFF_NOARP,
  IFF_RUNNING,
  IFF_UP,
  IFINFOMSG_LENGTH,
  IFLA_ADDRESS,
  IFLA_CARRIER_UP_COUNT,
  IFLA_IFNAME,
  IFLA_INFO_KIND,
  IFLA_LINK,
  IFLA_LINKINFO,
  IFLA_MASTER,
  IFLA_MTU,
  INFINITY_LIFE_TIME,
  RTM_DELADDR,
  RTM_DELLINK,
  RTM_GETADDR,
  RTM_GETLINK,
  RTM_NEWADDR,
  RTM_NEWLINK,
  RT_SCOPE_UNIVERSE,
} from './rtnetlink-uapi.ts';
import { routedVipDevice, vipAddressProtocol, type ObservedAddress, type ObservedLink } from '../types.ts';

/**
 * Links and addresses as rtnetlink messages. Requests are plain values. The connection adds sequence numbers, sends
 * them and passes the replies to the decoders here.
 */

/** A request for NetlinkConnection. The type is structural, so that this file does not import the socket. */
export interface RouteRequest {
  readonly operation: string;
  readonly subject: string;
  readonly type: number;
  readonly flags?: number;
  encode(writer: MessageWriter): void;
}

/** VIPs get no prefix route, and IPv6 VIPs skip duplicate address detection. */
const vipFlags = { IPv4: IFA_F_NOPREFIXROUTE, IPv6: IFA_F_NODAD | IFA_F_NOPREFIXROUTE };

/** Addresses carry the index of their link, not its name. */
export type IndexedAddress = Omit<ObservedAddress, 'device'> & {
  readonly linkIndex: number;
  /** Whether it is a host address with the flags that `addVipRequest` gives. */
  readonly hasVipFlags: boolean;
  /** Whether it is a host address of global scope without a peer, as the VIPs of any program are. */
  readonly isGlobalHost: boolean;
};

export const listLinksRequest: RouteRequest = {
  operation: 'RTM_GETLINK',
  subject: 'all links',
  type: RTM_GETLINK,
  encode: (writer) => writeLinkHeader(writer, { index: 0, flags: 0, change: 0 }),
};

export function listAddressesRequest(family: IpFamily): RouteRequest {
  const familyNumber = family === 'IPv4' ? AF_INET : AF_INET6;
  return {
    operation: 'RTM_GETADDR',
    subject: 'all addresses',
    type: RTM_GETADDR,
    encode: (writer) =>
      writeAddressHeader(writer, { family: familyNumber, prefixLength: 0, flags: 0, linkIndex: 0 }),
  };
}

export function addDummyLinkRequest(name: string): RouteRequest {
  return {
    operation: 'RTM_NEWLINK',
    subject: name,
    type: RTM_NEWLINK,
    flags: NLM_F_CREATE | NLM_F_EXCL,
    encode: (writer) => {
      // The device is created up, so that it takes one request and is never down.
      writeLinkHeader(writer, { index: 0, flags: IFF_UP, change: IFF_UP });
      writer.attributeString(IFLA_IFNAME, name);
      const info = writer.beginNested(IFLA_LINKINFO);
      writer.attributeString(IFLA_INFO_KIND, 'dummy');
      writer.endNested(info);
    },
  };
}

export function setLinkUpRequest(link: Pick<ObservedLink, 'index' | 'name'>): RouteRequest {
  return setLinkFlagsRequest(link, IFF_UP);
}

export function setLinkDownRequest(link: Pick<ObservedLink, 'index' | 'name'>): RouteRequest {
  return setLinkFlagsRequest(link, 0);
}

function setLinkFlagsRequest(link: Pick<ObservedLink, 'index' | 'name'>, flags: number): RouteRequest {
  return {
    operation: 'RTM_NEWLINK',
    subject: link.name,
    type: RTM_NEWLINK,
    encode: (writer) => writeLinkHeader(writer, { index: link.index, flags, change: IFF_UP }),
  };
}

export function deleteLinkRequest(link: Pick<ObservedLink, 'index' | 'name'>): RouteRequest {
  return {
    operation: 'RTM_DELLINK',
    subject: link.name,
    type: RTM_DELLINK,
    encode: (writer) => writeLinkHeader(writer, { index: link.index, flags: 0, change: 0 }),
  };
}

/**
 * Adds a VIP as a host address, marked as ours (IFA_PROTO, kept by Linux 5.18 and later, ignored before). An IPv6 VIP
 * skips duplicate address detection, which would keep it silent for two seconds. A VIP has the preferred lifetime 0,
 * for two reasons. IPv6 would otherwise choose it as the source of the host's own connections. And Flannel would take
 * it for the node's address, because it prefers a permanent address to one from DHCP.
 */
export function addVipRequest(vip: IpAddress, link: Pick<ObservedLink, 'index' | 'name'>): RouteRequest {
  return {
    operation: 'RTM_NEWADDR',
    subject: `${vip} on ${link.name}`,
    type: RTM_NEWADDR,
    flags: NLM_F_CREATE | NLM_F_EXCL,
    encode: (writer) => {
      writeHostAddress(writer, vip, link.index);
      writer.attributeU32(IFA_FLAGS, vipFlags[ipFamily(vip)]);
      writer.attributeU8(IFA_PROTO, vipAddressProtocol);
      writeLifetime(writer, { preferred: 0, valid: INFINITY_LIFE_TIME });
    },
  };
}

/**
 * Sets the lifetime after which the kernel removes the address unless it is renewed; undefined means forever. A missing
 * address is added. Addresses on `lvs0` are ours, and those on an uplink are keepalived's.
 */
export function setVipLifetimeRequest(
  vip: IpAddress,
  link: Pick<ObservedLink, 'index' | 'name'>,
  seconds = INFINITY_LIFE_TIME,
): RouteRequest {
  const isIpv6 = ipFamily(vip) === 'IPv6';
  const isOwnAddress = link.name === routedVipDevice;
  return {
    operation: 'RTM_NEWADDR',
    subject: `${vip} on ${link.name}`,
    type: RTM_NEWADDR,
    flags: NLM_F_REPLACE,
    encode: (writer) => {
      writeHostAddress(writer, vip, link.index);
      const flags = (isIpv6 ? IFA_F_NODAD : 0) | (isOwnAddress ? IFA_F_NOPREFIXROUTE : 0);
      if (flags !== 0) writer.attributeU32(IFA_FLAGS, flags);
      if (isOwnAddress) writer.attributeU8(IFA_PROTO, vipAddressProtocol);
      writeLifetime(writer, {
        preferred: isIpv6 || seconds === INFINITY_LIFE_TIME ? 0 : seconds,
        valid: seconds,
      });
    },
  };
}

/** @param prefixLength needed for the address of another program; ours are host addresses */
export function deleteVipRequest(
  vip: IpAddress,
  link: Pick<ObservedLink, 'index' | 'name'>,
  prefixLength?: number,
): RouteRequest {
  return {
    operation: 'RTM_DELADDR',
    subject: `${vip} on ${link.name}`,
    type: RTM_DELADDR,
    encode: (writer) => writeHostAddress(writer, vip, link.index, prefixLength),
  };
}

/** @returns undefined for a message that is not a link */
export function decodeLink(message: MessageReader): ObservedLink | undefined {
  if (message.type !== RTM_NEWLINK) return undefined;
  const index = message.i32(4);
  const flags = message.u32(8);
  let name = '';
  let kind: string | undefined;
  let mtu = 0;
  let carrierUps = 0;
  let parentIndex: number | undefined;
  let isPort = false;
  let hardwareAddress: Uint8Array = new Uint8Array(0);
  const attributes = message.attributes(IFINFOMSG_LENGTH, 'RTM_NEWLINK');
  while (attributes.next()) {
    if (attributes.type === IFLA_IFNAME) name = attributes.string('IFLA_IFNAME');
    else if (attributes.type === IFLA_MTU) mtu = attributes.u32('IFLA_MTU');
    else if (attributes.type === IFLA_CARRIER_UP_COUNT) carrierUps = attributes.u32('IFLA_CARRIER_UP_COUNT');
    else if (attributes.type === IFLA_LINK) parentIndex = attributes.u32('IFLA_LINK');
    else if (attributes.type === IFLA_MASTER) isPort = true;
    else if (attributes.type === IFLA_ADDRESS) hardwareAddress = attributes.bytes('IFLA_ADDRESS').slice();
    else if (attributes.type === IFLA_LINKINFO) kind = decodeKind(attributes.nested('IFLA_LINKINFO'));
  }
  return {
    index,
    name,
    kind,
    mtu,
    isUp: (flags & IFF_UP) !== 0,
    hasCarrier: (flags & IFF_RUNNING) !== 0,
    hadCarrier: carrierUps > 0,
    isLoopback: (flags & IFF_LOOPBACK) !== 0,
    hasArp: (flags & (IFF_NOARP | IFF_LOOPBACK)) === 0,
    hardwareAddress,
    ...(parentIndex === undefined ? {} : { parentIndex }),
    ...(isPort && { isPort }),
  };
}

function decodeKind(info: AttributeReader): string | undefined {
  while (info.next()) {
    if (info.type === IFLA_INFO_KIND) return info.string('IFLA_INFO_KIND');
  }
  return undefined;
}

/** @returns undefined for a message that is not an IPv4 or IPv6 address */
export function decodeAddress(message: MessageReader): IndexedAddress | undefined {
  return message.type === RTM_NEWADDR ? decodeAddressEvent(message) : undefined;
}

/** Decodes RTM_NEWADDR or RTM_DELADDR. */
export function decodeAddressEvent(message: MessageReader): IndexedAddress | undefined {
  const family = message.u8(0);
  if (family !== AF_INET && family !== AF_INET6) return undefined;
  const addressLength = family === AF_INET ? 4 : 16;
  const prefixLength = message.u8(1);
  let flags = message.u8(2);
  const linkIndex = message.u32(4);
  let local: IpAddress | undefined;
  let address: IpAddress | undefined;
  let protocol = 0;
  const attributes = message.attributes(IFADDRMSG_LENGTH, 'RTM_NEWADDR');
  while (attributes.next()) {
    if (attributes.type === IFA_LOCAL) local = ipFromBytes(attributes.bytes('IFA_LOCAL', addressLength));
    else if (attributes.type === IFA_ADDRESS) {
      address = ipFromBytes(attributes.bytes('IFA_ADDRESS', addressLength));
    } else if (attributes.type === IFA_FLAGS) flags = attributes.u32('IFA_FLAGS');
    else if (attributes.type === IFA_PROTO) protocol = attributes.u8('IFA_PROTO');
  }
  // On a point-to-point link IFA_ADDRESS is the peer and IFA_LOCAL is ours; IPv6 sends IFA_ADDRESS alone otherwise.
  const ip = local ?? address;
  if (ip === undefined) return undefined;
  return {
    ip,
    prefixLength,
    linkIndex,
    family: ipFamily(ip),
    protocol,
    isTentative: (flags & IFA_F_TENTATIVE) !== 0,
    isGlobalHost:
      prefixLength === addressLength * 8 && message.u8(3) === RT_SCOPE_UNIVERSE && ip === (address ?? ip),
    hasVipFlags:
      prefixLength === ipBits(ipFamily(ip)) && (flags & vipFlags[ipFamily(ip)]) === vipFlags[ipFamily(ip)],
  };
}

/** struct ifa_cacheinfo: preferred, valid, created, updated. */
function writeLifetime(
  writer: MessageWriter,
  { preferred, valid }: { readonly preferred: number; readonly valid: number },
): void {
  const start = writer.beginAttribute(IFA_CACHEINFO);
  for (const value of [preferred, valid, 0, 0]) writer.u32(value);
  writer.endAttribute(start);
}

function writeHostAddress(
  writer: MessageWriter,
  vip: IpAddress,
  linkIndex: number,
  prefixLength?: number,
): void {
  const family = ipFamily(vip);
  writeAddressHeader(writer, {
    family: family === 'IPv4' ? AF_INET : AF_INET6,
    prefixLength: prefixLength ?? ipBits(family),
    flags: 0,
    linkIndex,
  });
  writer.attributeBytes(IFA_LOCAL, ipToBytes(vip));
}

/** struct ifinfomsg. */
function writeLinkHeader(
  writer: MessageWriter,
  { index, flags, change }: { index: number; flags: number; change: number },
): void {
  writer.u8(AF_UNSPEC);
  writer.u8(0);
  writer.u16(0);
  writer.i32(index);
  writer.u32(flags);
  writer.u32(change);
}

/** struct ifaddrmsg. */
function writeAddressHeader(
  writer: MessageWriter,
  header: { family: number; prefixLength: number; flags: number; linkIndex: number },
): void {
  writer.u8(header.family);
  writer.u8(header.prefixLength);
  writer.u8(header.flags);
  writer.u8(RT_SCOPE_UNIVERSE);
  writer.u32(header.linkIndex);
}
