import { ipToBytes, LvsError, type IpAddress } from '#base';
import { syncGroup } from '#host-network';
import { AF_INET, encodeSocketAddress, loadLibc, SOCK_CLOEXEC, SOCK_DGRAM, SOCK_NONBLOCK } from '#netlink';

// include/uapi/linux/in.h
const IPPROTO_IP = 0;
const IP_TRANSPARENT = 19;
const IP_MULTICAST_IF = 32;
const IP_MULTICAST_TTL = 33;

/**
 * Gives a message to this host's own sync daemon, which is the only way to edit a connection of IPVS. With a TTL of 0,
 * it never leaves the host.
 * @param ownIp an IPv4 address, which selects the interface
 * @param source another director's address, because firewalls admit only those to the daemon
 * @throws LvsError
 */
export function sendToOwnSyncDaemon(message: Uint8Array, ownIp: IpAddress, source: IpAddress): void {
  const libc = loadLibc();
  const fd = libc.socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  const set = (option: number, value: Uint8Array): boolean =>
    libc.setsockopt(fd, IPPROTO_IP, option, value, value.length) === 0;
  const [from, to] = [
    encodeSocketAddress(source, 0),
    encodeSocketAddress(syncGroup.address, syncGroup.kernelPort),
  ];
  const isSent =
    fd >= 0 &&
    set(IP_TRANSPARENT, Uint8Array.of(1)) &&
    set(IP_MULTICAST_TTL, Uint8Array.of(0)) &&
    set(IP_MULTICAST_IF, ipToBytes(ownIp)) &&
    libc.bind(fd, from, from.length) === 0 &&
    libc.sendto(fd, message, message.length, 0, to, to.length) >= 0;
  const errno = libc.errno();
  if (fd >= 0) libc.close(fd);
  if (!isSent)
    throw new LvsError('LVS_SYNC_FAILED', `The sync daemon of this host cannot be reached (errno ${errno}).`);
}
