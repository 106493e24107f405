import { createSocket, type Socket } from 'node:dgram';
import { networkInterfaces } from 'node:os';
import { ipFamily, tryParseIpAddress, type IpAddress } from '../../base/index.ts';
import { syncGroup } from '../../host-network/index.ts';

/** The host's firewall is open for this port. Connection sync uses it on a multicast address. */
const port = syncGroup.directorPort;

/** The first two bytes of a datagram say what it is: a digest of manifests or settings, counters or weights. */
export type DatagramKind = 'LM' | 'LS' | 'LC' | 'LW';

/**
 * UDP between standalone directors. As with VRRP, only the source address is checked. Datagrams may be lost, so senders
 * repeat them.
 */
export class PeerLink {
  readonly #directors: readonly IpAddress[];
  readonly #listeners = new Map<string, (bytes: Buffer, from: IpAddress) => void>();
  #socket: Socket | undefined;
  #own: IpAddress | undefined;

  /** @param directors all of them, this one included */
  constructor(directors: readonly IpAddress[]) {
    this.#directors = directors;
  }

  listen(kind: DatagramKind, listener: (bytes: Buffer, from: IpAddress) => void): void {
    this.#listeners.set(kind, listener);
  }

  /** Opens the socket unless it is open. Call this regularly, because the host's address may come later. */
  open(): void {
    if (this.#socket !== undefined) return;
    // Listing the host's addresses is expensive with thousands of VIPs, so it is done only here.
    this.#own = findOwnAddress(this.#directors);
    if (this.#own === undefined) return;
    const socket = createSocket(ipFamily(this.#own) === 'IPv4' ? 'udp4' : 'udp6').unref();
    socket.on('message', (bytes, { address }) => {
      const from = tryParseIpAddress(address);
      if (from !== undefined && this.#directors.includes(from))
        this.#listeners.get(bytes.toString('latin1', 0, 2))?.(bytes, from);
    });
    socket.on('error', () => {
      if (this.#socket === socket) this.close();
    });
    this.#socket = socket.bind(port, this.#own);
  }

  /** Sends to all other directors. One that cannot be reached is the election's concern. */
  send(bytes: Buffer): void {
    for (const ip of this.#directors) if (ip !== this.#own) this.#socket?.send(bytes, port, ip, () => {});
  }

  close(): void {
    this.#socket?.close();
    this.#socket = undefined;
  }
}

function findOwnAddress(directors: readonly IpAddress[]): IpAddress | undefined {
  const local = Object.values(networkInterfaces()).flatMap((addresses = []) => addresses);
  return directors.find((ip) => local.some(({ address }) => tryParseIpAddress(address) === ip));
}
