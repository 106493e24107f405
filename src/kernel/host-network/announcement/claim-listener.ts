import { ipFromBytes, type IpAddress } from '#base';
import {
  AF_INET6,
  AF_PACKET,
  SOCK_CLOEXEC,
  SOCK_DGRAM,
  SOCK_NONBLOCK,
  SOCK_RAW,
  isLittleEndianHost,
  type Libc,
} from '#netlink';
import { formatHardwareAddress } from '../routes/neighbour-codec.ts';
import type { ObservedLink } from '../types.ts';

// include/uapi/linux/in.h, include/uapi/linux/if_ether.h, include/uapi/linux/icmpv6.h
const ETH_P_ARP = 0x0806;
const IPPROTO_ICMPV6 = 58;
const ICMPV6_FILTER = 1;
const ND_NEIGHBOR_ADVERT = 136;
const ND_OPT_TARGET_LL_ADDR = 2;

/**
 * The limit of frames per socket and read, which bounds the cost of an ARP flood. The kernel drops what does not fit
 * its queue.
 */
const maxFramesPerRead = 4096;

/**
 * Listens for hosts that say that they have an address: the senders of ARP packets, and the targets of neighbour
 * advertisements. This detects most duplicates, because a host announces an address when it binds it (RFC 5227, section
 * 2.4).
 */
export class AddressOwnerListener {
  readonly #libc: Libc;
  readonly #buffer = new Uint8Array(256);
  #sockets: readonly {
    readonly fd: number;
    readonly read: (frame: Uint8Array) => AddressOwnership | undefined;
  }[] = [];

  constructor(libc: Libc) {
    this.#libc = libc;
  }

  /**
   * Returns the addresses that hosts have announced since the last call. The first call opens the sockets and returns
   * none. Without CAP_NET_RAW nothing is received; the code that announces VIPs reports the missing capability.
   *
   * @param isOfInterest selects the addresses to keep
   * @returns the hardware address for each IP address
   */
  read(isOfInterest: (ip: IpAddress) => boolean): ReadonlyMap<IpAddress, string> {
    if (this.#sockets.length === 0) this.#open();
    const owners = new Map<IpAddress, string>();
    for (const { fd, read } of this.#sockets) {
      for (let frames = 0; frames < maxFramesPerRead; frames++) {
        const length = this.#libc.recv(fd, this.#buffer, this.#buffer.length, 0);
        if (length <= 0) break;
        const ownership = read(this.#buffer.subarray(0, length));
        if (ownership !== undefined && isOfInterest(ownership.ip))
          owners.set(ownership.ip, ownership.hardwareAddress);
      }
    }
    return owners;
  }

  /** Idempotent. */
  close(): void {
    for (const { fd } of this.#sockets) this.#libc.close(fd);
    this.#sockets = [];
  }

  #open(): void {
    const protocol = isLittleEndianHost ? ((ETH_P_ARP & 0xff) << 8) | (ETH_P_ARP >> 8) : ETH_P_ARP;
    const flags = SOCK_NONBLOCK | SOCK_CLOEXEC;
    const arp = this.#libc.socket(AF_PACKET, SOCK_DGRAM | flags, protocol);
    const icmp = this.#libc.socket(AF_INET6, SOCK_RAW | flags, IPPROTO_ICMPV6);
    // struct icmp6_filter: a bit that is set blocks the type of its number.
    const filter = new Uint32Array(8).fill(0xffffffff);
    filter[ND_NEIGHBOR_ADVERT >> 5] = ~(1 << (ND_NEIGHBOR_ADVERT & 31)) >>> 0;
    if (icmp >= 0)
      this.#libc.setsockopt(icmp, IPPROTO_ICMPV6, ICMPV6_FILTER, new Uint8Array(filter.buffer), 32);
    this.#sockets = [
      { fd: arp, read: readArpSender },
      { fd: icmp, read: readAdvertisedTarget },
    ].filter(({ fd }) => fd >= 0);
  }
}

/**
 * Filters out this host's own announcements. It receives them if two of its interfaces are in one network, or if VRRP
 * has its own interface.
 */
export function withoutOwnAnnouncements(
  owners: ReadonlyMap<IpAddress, string>,
  links: readonly Pick<ObservedLink, 'hardwareAddress'>[],
): ReadonlyMap<IpAddress, string> {
  const ownHardwareAddresses = new Set(
    links.map(({ hardwareAddress }) => formatHardwareAddress(hardwareAddress)),
  );
  return new Map([...owners].filter(([, hardwareAddress]) => !ownHardwareAddresses.has(hardwareAddress)));
}

export interface AddressOwnership {
  readonly ip: IpAddress;
  readonly hardwareAddress: string;
}

/**
 * Returns the sender of an ARP packet for Ethernet and IPv4 (RFC 826), or undefined for a probe, which has no sender
 * address.
 * @param packet without the Ethernet header
 */
export function readArpSender(packet: Uint8Array): AddressOwnership | undefined {
  if (packet.length < 28 || packet[4] !== 6 || packet[5] !== 4) return undefined;
  const ip = ipFromBytes(packet.subarray(14, 18));
  return ip === '0.0.0.0'
    ? undefined
    : { ip, hardwareAddress: formatHardwareAddress(packet.subarray(8, 14)) };
}

/** The target of a neighbour advertisement (RFC 4861, section 4.4). @param message begins with the ICMPv6 type */
export function readAdvertisedTarget(message: Uint8Array): AddressOwnership | undefined {
  if (message.length < 24 || message[0] !== ND_NEIGHBOR_ADVERT) return undefined;
  const ip = ipFromBytes(message.subarray(8, 24));
  const hasAddress = message.length >= 32 && message[24] === ND_OPT_TARGET_LL_ADDR && message[25] === 1;
  return { ip, hardwareAddress: hasAddress ? formatHardwareAddress(message.subarray(26, 32)) : 'unknown' };
}
