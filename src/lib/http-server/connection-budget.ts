import type { Socket } from 'node:net';
import { formatCidr, ipFamily, maskAddress, tryParseIpAddress } from '#base';

/** The connection limits per client and in total. */
const mostPerClient = 16;
const mostTogether = 128;

/**
 * Limits the number of connections. A new connection is always accepted; above the limit, the oldest one of the
 * client with the most connections is closed. So other clients cannot block the probes of the kubelet, which would
 * restart this process.
 */
export class ConnectionBudget {
  readonly #open = new Map<string, Set<Socket>>();
  #count = 0;

  take(socket: Socket): void {
    const client = clientOf(socket.remoteAddress);
    const own = this.#open.get(client) ?? new Set();
    if (own.size >= mostPerClient) this.#endOldest(client);
    else if (this.#count >= mostTogether) this.#endOldest(this.#busiest());
    // An eviction removes a client that has no other connection, so it is entered afterwards.
    this.#open.set(client, own.add(socket));
    this.#count++;
    socket.once('close', () => this.#forget(client, socket));
  }

  #busiest(): string {
    let busiest = '';
    let most = 0;
    for (const [client, { size }] of this.#open) if (size > most) [busiest, most] = [client, size];
    return busiest;
  }

  #endOldest(client: string): void {
    const [oldest] = this.#open.get(client) ?? [];
    if (oldest === undefined) return;
    this.#forget(client, oldest);
    oldest.destroy();
  }

  #forget(client: string, socket: Socket): void {
    const own = this.#open.get(client);
    if (own?.delete(socket) !== true) return;
    this.#count--;
    if (own.size === 0) this.#open.delete(client);
  }
}

/** A client is an IPv4 address or an IPv6 /64, since one host can use all addresses of a /64. */
export function clientOf(remoteAddress: string | undefined): string {
  const address = tryParseIpAddress((remoteAddress ?? '').replace(/^::ffff:/, ''));
  if (address === undefined) return '';
  return ipFamily(address) === 'IPv4'
    ? address
    : formatCidr({ address: maskAddress(address, 64), prefixLength: 64 });
}
