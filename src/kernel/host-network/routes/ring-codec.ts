import { ipBits, ipFamily, ipToBytes, type IpAddress } from '#base';
import { NLM_F_CREATE, NLM_F_EXCL, NLM_F_REPLACE } from '#netlink/pure';
import { ringTunnel, type ObservedLink, type RingHop } from '../types.ts';
import { parseHardwareAddress } from './node-path-codec.ts';
import { writeRouteHeader } from './policy-codec.ts';
import type { RouteRequest } from './rtnetlink-codec.ts';
import {
  IFF_NOARP,
  IFLA_ADDRESS,
  IFLA_IFNAME,
  IFLA_INFO_DATA,
  IFLA_INFO_KIND,
  IFLA_LINKINFO,
  IFLA_MTU,
  NDA_DST,
  NDA_LLADDR,
  NUD_PERMANENT,
  RTA_DST,
  RTM_DELROUTE,
  RTM_NEWLINK,
  RTM_NEWNEIGH,
  RT_SCOPE_NOWHERE,
} from './rtnetlink-uapi.ts';

/**
 * The rtnetlink messages for the tunnel and the routes by which directors relay the packets of routed VIPs to each
 * other (`ring-routes.ts`). The directors form a ring, and a `RingHop` has the addresses of one of them.
 */

// include/uapi/linux/if_link.h, neighbour.h and rtnetlink.h
const IFLA_VXLAN = { ID: 1, LOCAL: 4, LEARNING: 7, PORT_RANGE: 10, PORT: 15, LOCAL6: 17 } as const;
const AF_BRIDGE = 7;
const NTF_SELF = 2;
const RTA_METRICS = 8;
const RTAX_LOCK = 1;
const RTAX_MTU = 2;

/** The VXLAN network identifier: "LV" in ASCII. */
const networkId = 0x4c56;
/**
 * The range of UDP source ports. They are enough to spread packets over receive queues, and so few that they cannot
 * fill the conntrack table.
 */
const sourcePorts = [61_000, 61_256];

/** Creates the VXLAN device, which is down at first. */
export function addVxlanRequest({ ip, hardwareAddress }: RingHop, mtu: number): RouteRequest {
  return {
    operation: 'RTM_NEWLINK',
    subject: ringTunnel.device,
    type: RTM_NEWLINK,
    flags: NLM_F_CREATE | NLM_F_EXCL,
    encode: (writer) => {
      // struct ifinfomsg
      writer.zeros(8);
      writer.u32(IFF_NOARP);
      writer.u32(IFF_NOARP);
      writer.attributeString(IFLA_IFNAME, ringTunnel.device);
      writer.attributeBytes(IFLA_ADDRESS, parseHardwareAddress(hardwareAddress));
      writer.attributeU32(IFLA_MTU, mtu);
      const info = writer.beginNested(IFLA_LINKINFO);
      writer.attributeString(IFLA_INFO_KIND, 'vxlan');
      const data = writer.beginNested(IFLA_INFO_DATA);
      writer.attributeU32(IFLA_VXLAN.ID, networkId);
      writer.attributeBytes(ipFamily(ip) === 'IPv4' ? IFLA_VXLAN.LOCAL : IFLA_VXLAN.LOCAL6, ipToBytes(ip));
      writer.attributeU8(IFLA_VXLAN.LEARNING, 0);
      writer.attributeU16be(IFLA_VXLAN.PORT, ringTunnel.port);
      const range = writer.beginAttribute(IFLA_VXLAN.PORT_RANGE);
      for (const port of sourcePorts) writer.u16be(port);
      writer.endAttribute(range);
      writer.endNested(data);
      writer.endNested(info);
    },
  };
}

/** Tells a VXLAN device which host has a hardware address. */
export function setVxlanRemoteRequest({ ip, hardwareAddress }: RingHop, link: ObservedLink): RouteRequest {
  return {
    operation: 'RTM_NEWNEIGH',
    subject: `${ip} behind ${link.name}`,
    type: RTM_NEWNEIGH,
    flags: NLM_F_CREATE | NLM_F_REPLACE,
    encode: (writer) => {
      // struct ndmsg
      writer.u8(AF_BRIDGE);
      writer.zeros(3);
      writer.i32(link.index);
      writer.u16(NUD_PERMANENT);
      writer.u8(NTF_SELF);
      writer.u8(0);
      writer.attributeBytes(NDA_DST, ipToBytes(ip));
      writer.attributeBytes(NDA_LLADDR, parseHardwareAddress(hardwareAddress));
    },
  };
}

/**
 * Gives a route a locked MTU. Without the lock, a tunnel lowers the MTU of a route to that of its own path
 * (skb_tunnel_check_pmtu). IPv6 ignores the lock.
 */
export function withLockedMtu(route: RouteRequest, mtu: number): RouteRequest {
  return {
    ...route,
    encode: (writer) => {
      route.encode(writer);
      const metrics = writer.beginNested(RTA_METRICS);
      writer.attributeU32(RTAX_LOCK, 1 << RTAX_MTU);
      writer.attributeU32(RTAX_MTU, mtu);
      writer.endNested(metrics);
    },
  };
}

export function deleteHostRouteRequest(ip: IpAddress): RouteRequest {
  const family = ipFamily(ip);
  return {
    operation: 'RTM_DELROUTE',
    subject: ip,
    type: RTM_DELROUTE,
    encode: (writer) => {
      writeRouteHeader(writer, family, { scope: RT_SCOPE_NOWHERE, type: 0, flags: 0 }, ipBits(family));
      writer.attributeBytes(RTA_DST, ipToBytes(ip));
    },
  };
}
