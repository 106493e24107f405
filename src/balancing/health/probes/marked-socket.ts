import { ipFamily, type IpFamily } from '#base';
import {
  SOCK_CLOEXEC,
  SOCK_DGRAM,
  SOCK_NONBLOCK,
  SOCK_STREAM,
  SOL_SOCKET,
  encodeSocketAddress,
  isLittleEndianHost,
  socketDomains,
  type Libc,
} from '#netlink';
import type { MarkedRoute } from '../probe-spec.ts';

// include/uapi/asm-generic/socket.h
const SO_MARK = 36;
const SO_BINDTOIFINDEX = 62;

// The level and name of the option that reports all ICMP errors to a socket (include/uapi/linux/in.h, in6.h).
const receiveErrors = { IPv4: [0, 11], IPv6: [41, 25] } as const;

/**
 * Opens a UDP socket that is notified of unreachable hosts. Ordinary sockets are notified only of closed ports, because
 * the kernel treats every other ICMP error as transient (__udp4_lib_err).
 * @returns a descriptor that the caller owns, or the negated errno
 */
export function openIcmpErrorSocket(libc: Libc, family: IpFamily): number {
  const fd = libc.socket(socketDomains[family], SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (fd < 0) return -libc.errno();
  const [level, option] = receiveErrors[family];
  const on = new Uint8Array(4);
  new DataView(on.buffer).setUint32(0, 1, isLittleEndianHost);
  if (libc.setsockopt(fd, level, option, on, on.length) === 0) return fd;
  const errno = libc.errno();
  libc.close(fd);
  return -errno;
}

/**
 * Opens a socket with a firewall mark (SO_MARK) and a source address. Node can adopt such a socket but cannot open one.
 * IPVS forwards packets with the mark to one real server. The source must be the director's own address. By default, it
 * would be the VIP that the probe is sent to, because the VIP is local too.
 * @returns a descriptor that the caller owns, or the negated errno
 */
export function openMarkedSocket(
  libc: Libc,
  type: 'stream' | 'datagram',
  { mark, source, linkIndex }: MarkedRoute,
): number {
  const kind = type === 'stream' ? SOCK_STREAM : SOCK_DGRAM;
  const fd = libc.socket(socketDomains[ipFamily(source)], kind | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (fd < 0) return -libc.errno();
  const set = (option: number, value: number): boolean =>
    libc.setsockopt(fd, SOL_SOCKET, option, new Uint8Array(Uint32Array.of(value).buffer), 4) === 0;
  const address = encodeSocketAddress(source, 0);
  const isReady =
    set(SO_MARK, mark) &&
    (linkIndex === undefined || set(SO_BINDTOIFINDEX, linkIndex)) &&
    libc.bind(fd, address, address.length) === 0;
  if (isReady) return fd;
  const errno = libc.errno();
  libc.close(fd);
  return -errno;
}
