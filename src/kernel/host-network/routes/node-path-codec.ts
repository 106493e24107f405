import { ipBits, ipFamily, ipToBytes, type IpAddress } from '#base';
import { AF_INET, AF_INET6, AF_UNSPEC, NLM_F_CREATE, NLM_F_EXCL, NLM_F_REPLACE } from '#netlink/pure';
import type { RouteRequest } from './rtnetlink-codec.ts';
import {
  IFA_LOCAL,
  IFF_NOARP,
  IFLA_ADDRESS,
  IFLA_IFNAME,
  IFLA_INFO_DATA,
  IFLA_INFO_KIND,
  IFLA_LINK,
  IFLA_LINKINFO,
  IFLA_MACVLAN_MODE,
  MACVLAN_MODE_BRIDGE,
  NDA_DST,
  NDA_LLADDR,
  NDA_PROTOCOL,
  NUD_PERMANENT,
  RTA_DST,
  RTA_OIF,
  RTM_NEWADDR,
  RTM_NEWLINK,
  RTM_NEWNEIGH,
  RTM_NEWROUTE,
  RTN_UNICAST,
  RT_SCOPE_LINK,
  RT_TABLE_MAIN,
} from './rtnetlink-uapi.ts';
import { vipAddressProtocol, type ObservedLink } from '../types.ts';

/**
 * The rtnetlink messages for `lvs-in` and `lvs-out`, the interfaces through which directors reach each other's pods
 * past IPVS (`node-paths.ts`).
 */

type Link = Pick<ObservedLink, 'index' | 'name'>;

/**
 * Creates a macvlan interface on an uplink. It starts down, so that the kernel assigns it no address. ARP is off,
 * because it would otherwise reply for all addresses of the host.
 */
export function addMacvlanRequest(
  name: string,
  uplink: Link,
  hardwareAddress: string | undefined,
): RouteRequest {
  return {
    operation: 'RTM_NEWLINK',
    subject: `${name} on ${uplink.name}`,
    type: RTM_NEWLINK,
    flags: NLM_F_CREATE | NLM_F_EXCL,
    encode: (writer) => {
      // struct ifinfomsg
      writer.u8(AF_UNSPEC);
      writer.zeros(3);
      writer.i32(0);
      writer.u32(IFF_NOARP);
      writer.u32(IFF_NOARP);
      writer.attributeString(IFLA_IFNAME, name);
      writer.attributeU32(IFLA_LINK, uplink.index);
      if (hardwareAddress !== undefined)
        writer.attributeBytes(IFLA_ADDRESS, parseHardwareAddress(hardwareAddress));
      const info = writer.beginNested(IFLA_LINKINFO);
      writer.attributeString(IFLA_INFO_KIND, 'macvlan');
      const data = writer.beginNested(IFLA_INFO_DATA);
      writer.attributeU32(IFLA_MACVLAN_MODE, MACVLAN_MODE_BRIDGE);
      writer.endNested(data);
      writer.endNested(info);
    },
  };
}

/** Adds an address with link scope, which the host never chooses as the source beyond this device. */
export function addLinkAddressRequest(ip: IpAddress, link: Link): RouteRequest {
  return {
    operation: 'RTM_NEWADDR',
    subject: `${ip} on ${link.name}`,
    type: RTM_NEWADDR,
    flags: NLM_F_CREATE | NLM_F_REPLACE,
    encode: (writer) => {
      // struct ifaddrmsg
      writer.u8(familyOf(ip));
      writer.u8(ipBits(ipFamily(ip)));
      writer.u8(0);
      writer.u8(RT_SCOPE_LINK);
      writer.u32(link.index);
      writer.attributeBytes(IFA_LOCAL, ipToBytes(ip));
    },
  };
}

/** Sets a host route to `ip` through this device. */
export function setRouteRequest(ip: IpAddress, link: Link): RouteRequest {
  return {
    operation: 'RTM_NEWROUTE',
    subject: `${ip} by ${link.name}`,
    type: RTM_NEWROUTE,
    flags: NLM_F_CREATE | NLM_F_REPLACE,
    encode: (writer) => {
      // struct rtmsg
      writer.u8(familyOf(ip));
      writer.u8(ipBits(ipFamily(ip)));
      writer.zeros(2);
      writer.u8(RT_TABLE_MAIN);
      // Our own protocol number, which marks the route as ours.
      writer.u8(vipAddressProtocol);
      writer.u8(ipFamily(ip) === 'IPv4' ? RT_SCOPE_LINK : 0);
      writer.u8(RTN_UNICAST);
      writer.u32(0);
      writer.attributeBytes(RTA_DST, ipToBytes(ip));
      writer.attributeU32(RTA_OIF, link.index);
    },
  };
}

/** Sets a permanent neighbour entry, which the kernel never resolves or probes. */
export function setNeighbourRequest(ip: IpAddress, hardwareAddress: string, link: Link): RouteRequest {
  return {
    operation: 'RTM_NEWNEIGH',
    subject: `${ip} on ${link.name}`,
    type: RTM_NEWNEIGH,
    flags: NLM_F_CREATE | NLM_F_REPLACE,
    encode: (writer) => {
      // struct ndmsg
      writer.u8(familyOf(ip));
      writer.zeros(3);
      writer.i32(link.index);
      writer.u16(NUD_PERMANENT);
      writer.zeros(2);
      writer.attributeBytes(NDA_DST, ipToBytes(ip));
      writer.attributeBytes(NDA_LLADDR, parseHardwareAddress(hardwareAddress));
      writer.attributeU8(NDA_PROTOCOL, vipAddressProtocol);
    },
  };
}

function familyOf(ip: IpAddress): number {
  return ipFamily(ip) === 'IPv4' ? AF_INET : AF_INET6;
}

export function parseHardwareAddress(text: string): Uint8Array {
  return Uint8Array.from(text.split(':'), (part) => Number.parseInt(part, 16));
}
