import type { ObservedRealServer, TrafficStats } from '#ipvs';
import type { DesiredVirtualService } from '#plan';
import type { HostTraffic } from '../host/host-traffic.ts';

/** The growth of the IPVS counters between two readings. */
export type CounterGrowth = Readonly<
  Record<'connections' | 'packetsIn' | 'packetsOut' | 'bytesIn' | 'bytesOut', number>
>;

interface Reading {
  readonly atMs: number;
  readonly servers: ReadonlyMap<string, ObservedRealServer>;
  readonly growth: ReadonlyMap<string, CounterGrowth>;
}

/** Reading a service costs about as much as this many of its real servers. */
const serviceCost = 3;
/**
 * The number of real servers that one reading may cover, which bounds its CPU time. Further services wait for their
 * turn.
 */
const maxReadingCost = 1000;

/** Follows the counters of the real servers of some services. */
export class ServerCounters {
  readonly #traffic: Pick<HostTraffic, 'observeRealServerStats'>;
  readonly #readings = new Map<string, Reading>();

  constructor(traffic: Pick<HostTraffic, 'observeRealServerStats'>) {
    this.#traffic = traffic;
  }

  /**
   * Returns how much the counters of each server of a service grew between its last two readings, by
   * `formatRealServerKey`.
   */
  growthOf(service: string): ReadonlyMap<string, CounterGrowth> {
    return this.#readings.get(service)?.growth ?? new Map<string, never>();
  }

  /**
   * Reads the counters of as many services as `maxReadingCost` allows, beginning with those that were read longest ago.
   * Services that are not passed are forgotten.
   * @returns the services that were read
   * @throws LvsError when the kernel cannot be read
   */
  read(
    services: ReadonlyMap<string, DesiredVirtualService>,
    nowMs: number,
  ): readonly (readonly [string, DesiredVirtualService])[] {
    for (const key of this.#readings.keys()) if (!services.has(key)) this.#readings.delete(key);
    const readMs = (key: string): number => this.#readings.get(key)?.atMs ?? -1;
    const due = [...services].toSorted(([a], [b]) => readMs(a) - readMs(b));
    let cost = 0;
    for (const [at, [key, service]] of due.entries()) {
      if (cost >= maxReadingCost) return due.slice(0, at);
      cost += serviceCost + service.realServers.size;
      const servers = this.#traffic.observeRealServerStats(service.key);
      const growth = new Map<string, CounterGrowth>();
      for (const [name, { stats }] of servers) {
        const before = this.#readings.get(key)?.servers.get(name)?.stats;
        // The counters can be reset.
        if (before && stats && stats.bytesIn >= before.bytesIn) growth.set(name, subtract(stats, before));
      }
      this.#readings.set(key, { atMs: nowMs, servers, growth });
    }
    return due;
  }
}

function subtract(after: TrafficStats, before: TrafficStats): CounterGrowth {
  const grown = (name: keyof CounterGrowth): number => Number(after[name] - before[name]);
  return {
    connections: grown('connections'),
    packetsIn: grown('packetsIn'),
    packetsOut: grown('packetsOut'),
    bytesIn: grown('bytesIn'),
    bytesOut: grown('bytesOut'),
  };
}
