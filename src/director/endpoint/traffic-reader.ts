import { randomUUID } from 'node:crypto';
import type { ObjectRef } from '#api';
import type { Clock } from '#base';
import type { IpvsTable, ObservedRealServer, TrafficStats, VirtualServiceKey } from '#ipvs';
import type { DesiredState } from '#plan';
import type { HostTraffic } from '../host/host-traffic.ts';
import { EventLoopYield } from '../host/event-loop-yield.ts';

/** One service of this director in the kernel, with its counters and those of its real servers. */
export interface ServiceTraffic {
  readonly owner: ObjectRef;
  readonly key: VirtualServiceKey;
  /** The key, as formatted by `formatVirtualServiceKey`. */
  readonly name: string;
  readonly stats: TrafficStats | undefined;
  /** The real servers, including draining ones, keyed by `formatRealServerKey`. */
  readonly realServers: ReadonlyMap<string, ObservedRealServer>;
}

export interface TrafficSnapshot {
  /** A random ID of this process. When it changes, all counters may have been reset to 0. */
  readonly bootId: string;
  readonly wallMs: number;
  readonly monotonicMs: number;
  readonly services: readonly ServiceTraffic[];
}

export interface TrafficReaderOptions {
  readonly host: Pick<HostTraffic, 'observeServiceStats' | 'observeRealServerStats'>;
  readonly clock: Clock;
  /** Returns the cached kernel table and the desired state, which names the owner of each service. */
  readonly current: () => { readonly table: IpvsTable; readonly desired: DesiredState | undefined };
}

/** Requests within this time share one reading. The kernel updates its counters only every two seconds. */
const maxSnapshotAgeMs = 500;

/**
 * Reads the traffic counters of this director's services from the kernel on request. A table of 10,000 real servers
 * takes hundreds of system calls, so it yields to the event loop in between: an edit must not wait for all of them.
 */
export class TrafficReader {
  readonly #options: TrafficReaderOptions;
  readonly #bootId = randomUUID();
  /** The owner of each IPVS service. A service that has left the desired state keeps its entry while it drains. */
  #owners = new Map<string, ObjectRef>();
  #last: TrafficSnapshot | undefined;
  #running: Promise<TrafficSnapshot> | undefined;

  constructor(options: TrafficReaderOptions) {
    this.#options = options;
  }

  /** @throws LvsError when the kernel cannot be read */
  read(): Promise<TrafficSnapshot> {
    const nowMs = this.#options.clock.monotonicMs();
    if (this.#last !== undefined && nowMs - this.#last.monotonicMs < maxSnapshotAgeMs)
      return Promise.resolve(this.#last);
    this.#running ??= this.#read().finally(() => {
      this.#running = undefined;
    });
    return this.#running;
  }

  async #read(): Promise<TrafficSnapshot> {
    const { host, clock } = this.#options;
    const { table } = this.#options.current();
    this.#learnOwners();
    const stats = host.observeServiceStats();
    const services: ServiceTraffic[] = [];
    // It yields only between services, not within one.
    const eventLoop = new EventLoopYield(clock);
    for (const [name, owner] of this.#owners) {
      const service = table.get(name);
      // A service that is not in the kernel has no counters.
      if (service === undefined || !stats.has(name)) continue;
      const realServers = host.observeRealServerStats(service.key);
      services.push({ owner, key: service.key, name, stats: stats.get(name), realServers });
      await eventLoop.yieldWhenDue();
    }
    const times = { wallMs: clock.wallMs(), monotonicMs: clock.monotonicMs() };
    this.#last = { bootId: this.#bootId, ...times, services };
    return this.#last;
  }

  #learnOwners(): void {
    const { table, desired } = this.#options.current();
    const owners = new Map([...this.#owners].filter(([name]) => table.has(name)));
    // An IPVS service with `isForProbes` only carries health checks, so its traffic is not reported.
    for (const [name, { owner, isForProbes }] of desired?.services ?? [])
      if (isForProbes !== true) owners.set(name, owner);
    this.#owners = owners;
  }
}
