import { createSocket, type Socket } from 'node:dgram';
import { networkInterfaces } from 'node:os';
import { getSystemErrorName } from 'node:util';
import {
  ipFamily,
  isInCidr,
  isSameList,
  maskAddress,
  tryParseIpAddress,
  type Cidr,
  type IpAddress,
} from '#base';
import { syncGroup } from '#host-network';
import {
  SOCK_CLOEXEC,
  SOCK_DGRAM,
  SOCK_NONBLOCK,
  encodeSocketAddress,
  loadLibc,
  socketDomains,
} from '#netlink';
import { compileTtlFilter, fullTtl } from './ttl-filter.ts';

/**
 * The UDP port for messages between directors. The host's firewall is open for it, together with the next port, on
 * which the kernel's connection sync uses a multicast address.
 */
const port = syncGroup.directorPort;
const socketType = SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC;
/** The level and name of IP_TTL and IPV6_UNICAST_HOPS. */
const ttlOptions = { IPv4: [0, 2], IPv6: [41, 16] } as const;

export interface OwnAddress {
  readonly ip: IpAddress;
  /** The addresses that are reached without a router. Undefined for an address on `lo`. */
  readonly subnet: Cidr | undefined;
}

/**
 * Finds one of these addresses on the host. That is expensive with thousands of VIPs.
 * @returns undefined if the host has none of them
 */
export function findOwnAddress(candidates: readonly IpAddress[]): OwnAddress | undefined {
  for (const { address, cidr, internal } of Object.values(networkInterfaces()).flatMap((all = []) => all)) {
    const ip = tryParseIpAddress(address);
    if (ip === undefined || !candidates.includes(ip)) continue;
    if (internal || cidr === null) return { ip, subnet: undefined };
    const prefixLength = Number(cidr.split('/')[1]);
    return { ip, subnet: { address: maskAddress(ip, prefixLength), prefixLength } };
  }
  return undefined;
}

/** A socket on this director's own address. It never keeps the process alive. */
export class UnicastSocket {
  readonly ownAddress: OwnAddress;
  readonly #fd: number;
  readonly #sendErrors = new Map<IpAddress, string>();
  #socket: Socket | undefined;
  #closeReason: string | undefined;
  #filteredSenders: readonly IpAddress[] = [];
  #filterError: string | undefined;

  /** @param fullTtlSenders the directors whose datagrams must arrive with a TTL of 255; see `requireFullTtl` */
  constructor(
    ownAddress: OwnAddress,
    fullTtlSenders: readonly IpAddress[],
    receive: (bytes: Buffer, from: IpAddress) => void,
  ) {
    const libc = loadLibc();
    const family = ipFamily(ownAddress.ip);
    const [level, option] = ttlOptions[family];
    const ttl = new Uint8Array(Int32Array.of(fullTtl).buffer);
    const address = encodeSocketAddress(ownAddress.ip, port);
    this.ownAddress = ownAddress;
    const fd = (this.#fd = libc.socket(socketDomains[family], socketType, 0));
    if (fd >= 0) this.requireFullTtl(fullTtlSenders);
    if (
      fd < 0 ||
      libc.setsockopt(fd, level, option, ttl, 4) < 0 ||
      libc.bind(fd, address, address.length) < 0
    ) {
      this.#closeReason = getSystemErrorName(-libc.errno());
      if (fd >= 0) libc.close(fd);
      return;
    }
    this.#socket = createSocket(family === 'IPv4' ? 'udp4' : 'udp6').unref();
    this.#socket.on('message', (bytes, sender) => {
      const from = tryParseIpAddress(sender.address);
      if (from !== undefined) receive(bytes, from);
    });
    this.#socket.on('error', ({ message }) => this.close(message)).bind({ fd });
  }

  get isClosed(): boolean {
    return this.#closeReason !== undefined;
  }

  /**
   * Returns the error that has closed the socket, or else that of the TTL filter, or else that of the last datagram to
   * one of these directors.
   */
  findError(directors: readonly IpAddress[]): string | undefined {
    return (
      this.#closeReason ?? this.#filterError ?? directors.flatMap((ip) => this.#sendErrors.get(ip) ?? [])[0]
    );
  }

  /**
   * Makes the kernel drop datagrams with the source address of one of these directors unless their TTL is 255.
   * Directors send with that TTL and each router lowers it, so a sender beyond the link cannot forge their datagrams.
   * It applies only to directors on this host's link, whose datagrams pass no router.
   */
  requireFullTtl(directors: readonly IpAddress[]): void {
    const { ip: ownIp, subnet } = this.ownAddress;
    const onLink = directors.filter((ip) => subnet !== undefined && isInCidr(ip, subnet));
    if (this.isClosed || isSameList(onLink, this.#filteredSenders)) return;
    const libc = loadLibc();
    const isAttached = libc.attachFilter(this.#fd, compileTtlFilter(ipFamily(ownIp), onLink)) === 0;
    this.#filterError = isAttached
      ? undefined
      : `the TTL cannot be checked (${getSystemErrorName(-libc.errno())})`;
    if (isAttached) this.#filteredSenders = onLink;
  }

  send(bytes: Uint8Array, to: IpAddress): void {
    if (this.isClosed || ipFamily(to) !== ipFamily(this.ownAddress.ip)) return;
    this.#socket?.send(bytes, port, to, (error) => {
      if (error === null) this.#sendErrors.delete(to);
      else this.#sendErrors.set(to, error.message);
    });
  }

  /** Idempotent. */
  close(reason = 'closed'): void {
    if (!this.isClosed) this.#socket?.close();
    this.#closeReason ??= reason;
  }
}
