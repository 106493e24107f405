import { AF_INET, AF_UNSPEC, NLM_F_CREATE, NLM_F_EXCL } from '#netlink/pure';
import type { RouteRequest } from './rtnetlink-codec.ts';
import {
  IFLA_AF_SPEC,
  IFLA_IFNAME,
  IFLA_INET_CONF,
  IFLA_INFO_KIND,
  IFLA_LINKINFO,
  IPV4_DEVCONF_RP_FILTER,
  RTM_NEWLINK,
} from './rtnetlink-uapi.ts';
import type { ObservedLink } from '../types.ts';

/** The rtnetlink messages for the devices on which a node receives tunnelled (TUN) packets (`tunnel-ends.ts`). */

/** Creates a tunnel device that accepts packets from any host, such as `tunl0` of the kind `ipip`. */
export function addTunnelRequest(name: string, kind: string): RouteRequest {
  return {
    operation: 'RTM_NEWLINK',
    subject: name,
    type: RTM_NEWLINK,
    flags: NLM_F_CREATE | NLM_F_EXCL,
    encode: (writer) => {
      // struct ifinfomsg
      writer.u8(AF_UNSPEC);
      writer.zeros(15);
      writer.attributeString(IFLA_IFNAME, name);
      const info = writer.beginNested(IFLA_LINKINFO);
      writer.attributeString(IFLA_INFO_KIND, kind);
      writer.endNested(info);
    },
  };
}

/** Sets `rp_filter` of one device by netlink, which also works in a container with a read-only /proc/sys. */
export function setReversePathFilterRequest(
  link: Pick<ObservedLink, 'index' | 'name'>,
  value: number,
): RouteRequest {
  return {
    operation: 'RTM_NEWLINK',
    subject: `rp_filter of ${link.name}`,
    type: RTM_NEWLINK,
    encode: (writer) => {
      // struct ifinfomsg
      writer.u8(AF_UNSPEC);
      writer.zeros(3);
      writer.i32(link.index);
      writer.zeros(8);
      const families = writer.beginNested(IFLA_AF_SPEC);
      const family = writer.beginNested(AF_INET);
      const settings = writer.beginNested(IFLA_INET_CONF);
      writer.attributeU32(IPV4_DEVCONF_RP_FILTER, value);
      writer.endNested(settings);
      writer.endNested(family);
      writer.endNested(families);
    },
  };
}
