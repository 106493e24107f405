import { ipFamily, parseIpAddress } from '#base';
import { SOCK_STREAM, SOL_SOCKET, encodeSocketAddress, loadLibc, socketDomains } from '#netlink';

// include/uapi/asm-generic/socket.h
const SO_REUSEADDR = 2;

/**
 * Finds the addresses and ports that HAProxy could not bind. A single one would make it reject its whole configuration,
 * so the running process would miss all later changes, and the next start would serve no client.
 * @param binds sockets such as `198.51.100.1:8080` that HAProxy has not already bound
 */
export function findTakenPorts(binds: readonly string[]): ReadonlySet<string> {
  return new Set(binds.filter((bind) => !canBind(bind)));
}

/**
 * Binds without listening, which `node:net` cannot do. Otherwise, a director's health check could pass at that moment
 * and send clients before HAProxy is there.
 */
function canBind(bind: string): boolean {
  const portSeparator = bind.lastIndexOf(':');
  const ip = parseIpAddress(bind.slice(0, portSeparator).replace(/^\[|\]$/g, ''));
  const address = encodeSocketAddress(ip, Number(bind.slice(portSeparator + 1)));
  const libc = loadLibc();
  const fd = libc.socket(socketDomains[ipFamily(ip)], SOCK_STREAM, 0);
  if (fd < 0) return false;
  // HAProxy sets this too, so that the connections of an earlier process do not block the port.
  libc.setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, new Uint8Array(Int32Array.of(1).buffer), 4);
  const isBound = libc.bind(fd, address, address.length) === 0;
  libc.close(fd);
  return isBound;
}
