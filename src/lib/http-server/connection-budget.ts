import type { Socket } from 'node:net';
import { formatCidr, ipFamily, maskAddress, tryParseIpAddress } from '#base';

/** The connection limits per client and in total. */
const maxPerClient = 16;
const maxConnections = 128;

/**
 * Limits the number of connections. A new connection is always accepted; above the limit, the oldest one of the
 * client with the most connections is closed. So other clients cannot block the probes of the kubelet, which would
 * restart this process.
 */
export class ConnectionBudget {
  readonly #socketsByClient = new Map<string, Set<Socket>>();
  #count = 0;

  admit(socket: Socket): void {
    const client = clientOf(socket.remoteAddress);
    const sockets = this.#socketsByClient.get(client) ?? new Set();
    if (sockets.size >= maxPerClient) this.#endOldest(client);
    else if (this.#count >= maxConnections) this.#endOldest(this.#findBusiestClient());
    // Closing the last connection of a client removes that client from the map, so the new socket is added afterwards.
    this.#socketsByClient.set(client, sockets.add(socket));
    this.#count++;
    socket.once('close', () => this.#forget(client, socket));
  }

  #findBusiestClient(): string {
    let busiest = '';
    let maxCount = 0;
    for (const [client, { size }] of this.#socketsByClient)
      if (size > maxCount) [busiest, maxCount] = [client, size];
    return busiest;
  }

  #endOldest(client: string): void {
    const [oldest] = this.#socketsByClient.get(client) ?? [];
    if (oldest === undefined) return;
    this.#forget(client, oldest);
    oldest.destroy();
  }

  #forget(client: string, socket: Socket): void {
    const sockets = this.#socketsByClient.get(client);
    if (sockets?.delete(socket) !== true) return;
    this.#count--;
    if (sockets.size === 0) this.#socketsByClient.delete(client);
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
