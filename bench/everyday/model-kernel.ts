import type { DesiredState } from '#plan';
import { Ramps, type RampHost } from '../../src/director/loop/ramps.ts';
import {
  createSchedulerModel,
  type ModelledScheduler,
  type ScheduledServer,
  type SchedulerModel,
} from '../weights/scheduler-model.ts';

export interface ModelServer {
  readonly address: string;
  open: number;
  inactive: number;
  total: number;
  /** The kernel publishes `total` every 2 s. */
  shownTotal: number;
  perSecond: number;
}

/** One IPVS service, whose weights pass through the director's ramp. */
export class ModelKernel {
  readonly entries = new Map<string, ScheduledServer<ModelServer>>();
  /** How long a closed connection is counted. */
  closedSeconds = 120;
  reads = 0;
  readonly #scheduler: SchedulerModel<ModelServer>;
  readonly #expiring = new Map<number, (() => void)[]>();
  readonly #table = new Map<string, object>();
  #ramps = this.#createRamps();
  #second = 0;

  constructor(scheduler: ModelledScheduler) {
    this.#scheduler = createSchedulerModel(scheduler);
  }

  restartDirector(): void {
    this.#ramps = this.#createRamps();
  }

  #createRamps(): Ramps {
    const host = {
      state: { table: this.#table },
      readTimeouts: () => ({ udp: 300 }),
      traffic: {
        observeRealServerStats: () => {
          this.reads++;
          return this.#observe();
        },
      },
    };
    return new Ramps(host as unknown as RampHost);
  }

  /** Begins the next second with a round of the director. */
  async step(desired: DesiredState): Promise<void> {
    for (const expire of this.#expiring.get(++this.#second) ?? []) expire();
    this.#expiring.delete(this.#second);
    if (this.#second % 2 === 0)
      for (const { server } of this.entries.values()) {
        server.perSecond += ((server.total - server.shownTotal) / 2 - server.perSecond) / 4;
        server.shownTotal = server.total;
      }
    for (const [name, { key }] of desired.services)
      this.#table.set(name, { key, realServers: this.#observe() });
    const [service] = (await this.#ramps.apply(desired, 1000 * this.#second)).services.values();
    const before = this.weights.join();
    for (const entry of this.entries.values()) entry.weight = 0;
    for (const [name, { key, config }] of service?.realServers ?? []) {
      const server = { address: key.rip, open: 0, inactive: 0, total: 0, shownTotal: 0, perSecond: 0 };
      this.entries.set(name, Object.assign(this.entries.get(name) ?? { server }, { weight: config.weight }));
    }
    if (this.weights.join() !== before) this.#scheduler.changed([...this.entries.values()].toReversed());
  }

  get weights(): readonly number[] {
    return [...this.entries.values()].map(({ weight }) => weight);
  }

  /** Gives a server weight 0 until the next round. */
  takeOut(address: string): void {
    const entry = this.entries.values().find(({ server }) => server.address === address);
    if (entry === undefined || entry.weight === 0) return;
    entry.weight = 0;
    this.#scheduler.changed([...this.entries.values()].toReversed());
  }

  connect(): ModelServer | undefined {
    const server = this.#scheduler.pick()?.server;
    if (server === undefined) return undefined;
    server.open++;
    server.total++;
    return server;
  }

  close(server: ModelServer, isReset = false): void {
    server.open--;
    server.inactive++;
    this.#expireAfter(isReset ? 10 : this.closedSeconds, () => server.inactive--);
  }

  /** The kernel counts a SYN without an answer as an open connection, for a minute after its last repetition. */
  leaveUnanswered(server: ModelServer): void {
    this.#expireAfter(63, () => server.open--);
  }

  #expireAfter(seconds: number, expire: () => void): void {
    this.#expiring.getOrInsert(this.#second + seconds, []).push(expire);
  }

  #observe(): ReadonlyMap<string, object> {
    return new Map(
      [...this.entries].map(
        ([
          name,
          {
            weight,
            server: { open, inactive, shownTotal, perSecond },
          },
        ]) => [
          name,
          {
            config: { weight },
            connections: { active: open, inactive, persistent: 0 },
            stats: { connections: BigInt(shownTotal), connectionsPerSecond: BigInt(Math.round(perSecond)) },
          },
        ],
      ),
    );
  }
}
