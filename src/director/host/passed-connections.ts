import type { IpAddress } from '#base';
import type { ConntrackTable } from '#host-network';

/** While connections are left, the scans take at most a fifth of a core. */
const pausePerScan = 4;

export interface MovedPort {
  readonly vip: IpAddress;
  readonly port: number;
  readonly endPort: number;
}

/**
 * Counts the open connections that this host has accepted on VIPs that have moved. IPVS counts them
 * together with those of the new master, and /proc/net/ip_vs_conn_sync, which tells them apart, takes quadratic time on
 * Linux 6.1. So they are counted in the conntrack table, which has only this host's.
 */
export class PassedConnections {
  readonly #read: ConntrackTable['listServed'];
  readonly #nowMs: () => number;
  #counting: Counting | undefined;

  /** @param nowMs monotonic */
  constructor(read: ConntrackTable['listServed'], nowMs: () => number) {
    this.#read = read;
    this.#nowMs = nowMs;
  }

  /** Returns the last count, and starts the next. Undefined means unknown: a scan is pending or has failed. */
  count(ports: readonly MovedPort[]): number | undefined {
    const key = JSON.stringify(ports);
    if (this.#counting?.key !== key)
      this.#counting = { key, count: undefined, wasEmpty: false, nextScanAtMs: -Infinity };
    const counting = this.#counting;
    if (counting.count !== 0 && this.#nowMs() >= counting.nextScanAtMs) void this.#update(counting, ports);
    return counting.count;
  }

  /** Drops the count and ends a running scan. */
  forget(): void {
    this.#counting = undefined;
  }

  async #update(counting: Counting, ports: readonly MovedPort[]): Promise<void> {
    const startMs = this.#nowMs();
    counting.nextScanAtMs = Infinity;
    const count = await this.#scan(counting, ports).catch(() => undefined);
    // A scan misses connections that are still in their handshake, so only the second empty one in a row counts.
    if (count !== 0 || counting.wasEmpty) counting.count = count;
    counting.wasEmpty = count === 0;
    const endMs = this.#nowMs();
    counting.nextScanAtMs = count === 0 ? endMs : endMs + pausePerScan * (endMs - startMs);
  }

  async #scan(counting: Counting, ports: readonly MovedPort[]): Promise<number | undefined> {
    const byVip = Map.groupBy(ports, ({ vip }) => vip);
    const isMoved = (vip: IpAddress, at: number): boolean =>
      byVip.get(vip)?.some(({ port, endPort }) => port <= at && at <= endPort) === true;
    let count = 0;
    for await (const part of this.#read()) {
      if (this.#counting !== counting) return undefined;
      for (const { destination, destinationPort } of part) if (isMoved(destination, destinationPort)) count++;
    }
    return count;
  }
}

/** The state for one set of ports. */
interface Counting {
  readonly key: string;
  count: number | undefined;
  wasEmpty: boolean;
  nextScanAtMs: number;
}
