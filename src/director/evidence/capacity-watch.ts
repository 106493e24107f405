import { readHashBits, readTotalConnections } from '#ipvs';
import type { ConntrackReading } from '#runtime';
import type { ConnectionFiles } from '../host/connection-files.ts';
import type { ConntrackLimit } from '../host/conntrack-limit.ts';
import type { HostTraffic } from '../host/host-traffic.ts';
import { minConnectionsToCount, findBusiestSourcePorts, findShortages, type TableUse } from './capacity.ts';
import type { Evidence } from './evidence.ts';
import type { ServiceIndex } from './service-index.ts';

export interface CapacityWatchOptions {
  readonly traffic: Pick<HostTraffic, 'observeRealServerStats' | 'readConnections'>;
  readonly files: Pick<ConnectionFiles, 'readStats'>;
  readonly conntrackLimit: Pick<ConntrackLimit, 'raiseIfLow'>;
}

/** How often connections are counted. It is done rarely, because it reads all real servers. */
const countIntervalMs = 30_000;

/**
 * Tracks how full the kernel's tables are (conntrack, the IPVS hash table, SNAT source ports), and raises the conntrack
 * limit before it is reached.
 */
export class CapacityWatch {
  readonly #options: CapacityWatchOptions;
  #lastCount: Pick<TableUse, 'connections' | 'hashBits' | 'sourcePorts'> = {
    connections: 0,
    hashBits: undefined,
    sourcePorts: undefined,
  };
  #countedMs = -Infinity;

  constructor(options: CapacityWatchOptions) {
    this.#options = options;
  }

  /**
   * Returns the tables that are running short, and the share of SNAT source ports in use where it is highest.
   * @throws LvsError when the kernel cannot be read
   */
  read(index: ServiceIndex, conntrack: ConntrackReading | undefined, nowMs: number): Evidence['capacity'] {
    const { traffic, files, conntrackLimit } = this.#options;
    const recommendedLimit =
      conntrack !== undefined && index.desired.services.size > 0 ? conntrackLimit.raiseIfLow() : undefined;
    // There cannot be more open connections than IPVS has accepted in total.
    const connectionsUpperBound = Math.max(
      this.#lastCount.connections,
      readTotalConnections(files.readStats() ?? ''),
    );
    if (connectionsUpperBound >= minConnectionsToCount && nowMs - this.#countedMs >= countIntervalMs) {
      this.#countedMs = nowMs;
      const counts = traffic.readConnections() ?? new Map<string, never>();
      this.#lastCount = {
        connections: [...counts.values()].reduce((sum, { active, inactive }) => sum + active + inactive, 0),
        hashBits: readHashBits(),
        sourcePorts: findBusiestSourcePorts(index, counts, traffic),
      };
    }
    return {
      shortages: findShortages({ ...this.#lastCount, conntrack, recommendedLimit }),
      sourcePortShare: this.#lastCount.sourcePorts?.share ?? 0,
    };
  }
}
