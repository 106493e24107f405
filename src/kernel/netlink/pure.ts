/**
 * The pure half of netlink: the wire format, without a socket.
 *
 * Provides the constants of the netlink headers, the writer that builds messages in one reused buffer, bounds-checked
 * readers for messages and attributes, and errno names. Encoding allocates nothing, malformed bytes only ever cause an
 * LvsError, and unknown attributes are skipped. It knows no specific family: links, addresses and IPVS services belong
 * to the folders above.
 */
export { AttributeReader } from './attribute-reader.ts';
export { type AttributeNames, type NetlinkDebug, type NetlinkNames } from './debug.ts';
export { errno, formatErrno, kernelRejection } from './errno.ts';
export { encodeGenericHeader, genericCommand } from './generic.ts';
export { MessageReader } from './message-reader.ts';
export { MessageWriter, isLittleEndianHost } from './message-writer.ts';
export { encodeSocketAddress, socketDomains } from './socket-address.ts';
export {
  AF_INET,
  AF_INET6,
  AF_PACKET,
  AF_UNIX,
  AF_UNSPEC,
  CTRL_ATTR_FAMILY_ID,
  CTRL_ATTR_FAMILY_NAME,
  CTRL_CMD_GETFAMILY,
  CTRL_CMD_NEWFAMILY,
  GENL_HDRLEN,
  GENL_ID_CTRL,
  NETLINK_GENERIC,
  NETLINK_ROUTE,
  NLMSG_ERROR,
  NLMSG_NOOP,
  NLM_F_CREATE,
  NLM_F_EXCL,
  NLM_F_REPLACE,
  NLM_F_REQUEST,
  SOCK_CLOEXEC,
  SOCK_DGRAM,
  SOCK_NONBLOCK,
  SOCK_RAW,
  SOCK_STREAM,
  SOL_SOCKET,
} from './uapi.ts';
