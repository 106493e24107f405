import { readHashBits, readTotalConnections } from '#ipvs';
import type { ConntrackReading } from '#runtime';
import type { ConnectionFiles } from '../host/connection-files.ts';
import type { ConntrackLimit } from '../host/conntrack-limit.ts';
import type { HostTraffic } from '../host/host-traffic.ts';
import { fewConnections, findBusiestSourcePorts, findShortages, type TableUse } from './capacity.ts';
import type { Evidence } from './evidence.ts';
import type { ServiceIndex } from './service-index.ts';

export interface CapacityWatchOptions {
  readonly traffic: Pick<HostTraffic, 'observeRealServerStats' | 'readConnections'>;
  readonly files: Pick<ConnectionFiles, 'readStats'>;
  readonly conntrackLimit: Pick<ConntrackLimit, 'keep'>;
}

/** Counting connections reads all real servers. */
const countMs = 30_000;

/** Follows how full the kernel's tables are, and has the conntrack limit raised before that is needed. */
export class CapacityWatch {
  readonly #options: CapacityWatchOptions;
  #counted: Pick<TableUse, 'connections' | 'hashBits' | 'sourcePorts'> = {
    connections: 0,
    hashBits: undefined,
    sourcePorts: undefined,
  };
  #countedMs = -Infinity;

  constructor(options: CapacityWatchOptions) {
    this.#options = options;
  }

  /** @throws LvsError when the kernel cannot be read */
  read(index: ServiceIndex, conntrack: ConntrackReading | undefined, nowMs: number): Evidence['capacity'] {
    const { traffic, files, conntrackLimit } = this.#options;
    const missedLimit =
      conntrack !== undefined && index.desired.services.size > 0 ? conntrackLimit.keep() : undefined;
    const most = Math.max(this.#counted.connections, readTotalConnections(files.readStats() ?? ''));
    if (most >= fewConnections && nowMs - this.#countedMs >= countMs) {
      this.#countedMs = nowMs;
      const counts = traffic.readConnections() ?? new Map<string, never>();
      this.#counted = {
        connections: [...counts.values()].reduce((sum, { active, inactive }) => sum + active + inactive, 0),
        hashBits: readHashBits(),
        sourcePorts: findBusiestSourcePorts(index, counts, traffic),
      };
    }
    return {
      shortages: findShortages({ ...this.#counted, conntrack, missedLimit }),
      sourcePortShare: this.#counted.sourcePorts?.share ?? 0,
    };
  }
}
