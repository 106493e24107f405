import type { IpAddress } from '#base';
import type { ConntrackTable } from '#host-network';

/** The pause after a scan, as a multiple of its duration. The scans thus take at most a fifth of a core. */
const pauseFactor = 4;

/** A port range of a VIP that has moved to another director. */
export interface MovedPort {
  readonly vip: IpAddress;
  readonly port: number;
  readonly endPort: number;
}

/**
 * Counts the open connections that this host has accepted on VIPs that have since moved to another director, which
 * relays their packets here. IPVS counts them together with those of the new master. /proc/net/ip_vs_conn_sync tells
 * them apart, but takes quadratic time on Linux 6.1. So they are counted in the conntrack table, which has only this
 * host's connections.
 */
export class RelayedConnections {
  readonly #readServedConnections: ConntrackTable['listOpenNatConnections'];
  readonly #nowMs: () => number;
  #scanState: ScanState | undefined;

  /** @param nowMs monotonic */
  constructor(read: ConntrackTable['listOpenNatConnections'], nowMs: () => number) {
    this.#readServedConnections = read;
    this.#nowMs = nowMs;
  }

  /** Returns the last count, and starts the next. Undefined means unknown: a scan is pending or has failed. */
  count(ports: readonly MovedPort[]): number | undefined {
    const key = JSON.stringify(ports);
    if (this.#scanState?.key !== key)
      this.#scanState = { key, count: undefined, wasEmpty: false, nextScanAtMs: -Infinity };
    const scanState = this.#scanState;
    if (scanState.count !== 0 && this.#nowMs() >= scanState.nextScanAtMs) void this.#update(scanState, ports);
    return scanState.count;
  }

  /** Drops the count and ends a running scan. */
  forget(): void {
    this.#scanState = undefined;
  }

  async #update(scanState: ScanState, ports: readonly MovedPort[]): Promise<void> {
    const startMs = this.#nowMs();
    scanState.nextScanAtMs = Infinity;
    const count = await this.#scan(scanState, ports).catch(() => undefined);
    // A scan misses connections that are still in their handshake, so only the second empty one in a row counts.
    if (count !== 0 || scanState.wasEmpty) scanState.count = count;
    scanState.wasEmpty = count === 0;
    const endMs = this.#nowMs();
    scanState.nextScanAtMs = count === 0 ? endMs : endMs + pauseFactor * (endMs - startMs);
  }

  async #scan(scanState: ScanState, ports: readonly MovedPort[]): Promise<number | undefined> {
    const byVip = Map.groupBy(ports, ({ vip }) => vip);
    const isMoved = (vip: IpAddress, destinationPort: number): boolean =>
      byVip.get(vip)?.some(({ port, endPort }) => port <= destinationPort && destinationPort <= endPort) ===
      true;
    let count = 0;
    for await (const batch of this.#readServedConnections()) {
      if (this.#scanState !== scanState) return undefined;
      for (const { destination, destinationPort } of batch)
        if (isMoved(destination, destinationPort)) count++;
    }
    return count;
  }
}

/** The state for one set of ports. */
interface ScanState {
  readonly key: string;
  count: number | undefined;
  wasEmpty: boolean;
  nextScanAtMs: number;
}
