import { createRandom, exponential, normal, type Random } from '../weights/random.ts';
import { Pod, timeoutMs, usualCpuMs, type PodTraits } from './pod.ts';

export interface Connection {
  /** The index of the pod that has accepted it. */
  readonly pod: number;
  close(isReset: boolean): void;
}

export interface Balancer {
  /** @returns undefined if no pod gets the connection */
  connect(pods: readonly Pod[]): Connection | undefined;
  /** Called after the events of each second. */
  follow(pods: readonly Pod[], second: number): void;
}

export interface Situation {
  readonly pods: readonly PodTraits[];
  readonly perSecond: number;
  /** How long requests are counted. */
  readonly seconds: number;
  /** @default [80] */
  readonly ports?: readonly number[];
  /** From this second on, the default health check has failed for every pod that fails requests. */
  readonly checksFailAt?: number;
  /** Called once a second, from 0, when the counting begins. */
  act?(second: number, application: Application): void;
}

export interface Request {
  /** Since the counting began. */
  readonly startMs: number;
  readonly ms: number;
  readonly pod: number | undefined;
  readonly isServed: boolean;
  readonly isFirstOfConnection: boolean;
  /** The pods that were ready at its start. */
  readonly ready: readonly Pod[];
}

export interface Clients {
  readonly count: number;
  readonly requestsPerConnection: number;
  readonly idleMs: number;
}

export const clientKinds = {
  short: { count: 1, requestsPerConnection: 1, idleMs: 0 },
  kept: { count: 100, requestsPerConnection: 100, idleMs: 5000 },
} satisfies Record<string, Clients>;

interface IdleConnection {
  readonly connection: Connection;
  readonly requests: number;
  readonly sinceMs: number;
}

/** The kernel's count of closed connections is steady after two minutes. */
export const leadMs = 125_000;

/** Modelled pods and their clients. The same seed gives every balancer the same requests. */
export class Application {
  readonly pods: Pod[] = [];
  readonly requests: Request[] = [];
  nowMs = -leadMs;
  perSecond: number;
  readonly situation: Situation;
  readonly #clients: Clients;
  readonly #balancer: Balancer;
  readonly #random: Random;
  #idle: IdleConnection[][];
  #arrivalMs = -leadMs;
  #ready: readonly Pod[] = [];

  constructor(situation: Situation, clients: Clients, balancer: Balancer, seed = 1) {
    this.situation = situation;
    this.perSecond = situation.perSecond;
    this.#clients = clients;
    this.#balancer = balancer;
    this.#random = createRandom(seed);
    this.#idle = Array.from({ length: clients.count }, () => []);
    for (const traits of situation.pods) this.addPod(traits);
  }

  get isOver(): boolean {
    return this.nowMs > this.situation.seconds * 1000 + timeoutMs;
  }

  addPod(traits: PodTraits = {}): void {
    this.pods.push(new Pod(this.pods.length, traits, this.nowMs));
  }

  change(index: number, fields: Partial<Pick<Pod, 'state' | 'isReady' | 'isTerminating'>>): void {
    Object.assign(this.pods[index] ?? {}, fields);
  }

  runUntil(endMs: number): void {
    for (; this.nowMs < endMs && !this.isOver; this.nowMs++) {
      if (this.nowMs % 1000 === 0) this.#beginSecond(this.nowMs / 1000);
      while (this.#arrivalMs <= this.nowMs) {
        this.#send();
        this.#arrivalMs += (1000 * exponential(this.#random)) / this.perSecond;
      }
      for (const pod of this.pods) pod.tick(this.nowMs);
    }
  }

  #beginSecond(second: number): void {
    if (second >= 0) this.situation.act?.(second, this);
    this.#ready = this.pods.filter(({ isReady }) => isReady);
    this.#balancer.follow(this.pods, second);
    this.#idle = this.#idle.map((own) =>
      own.filter(({ connection, sinceMs }) =>
        this.#keep(connection, this.nowMs - sinceMs < this.#clients.idleMs),
      ),
    );
  }

  /** Closes the connection unless both sides want to keep it. */
  #keep(connection: Connection, isWanted: boolean): boolean {
    const { state, isTerminating } = this.pods[connection.pod] ?? {};
    if (isWanted && state !== 'Crashed' && isTerminating === false) return true;
    connection.close(state === 'Crashed');
    return false;
  }

  #send(): void {
    const { count, requestsPerConnection } = this.#clients;
    const [startMs, ready] = [this.nowMs, this.#ready];
    const cpuMs = usualCpuMs * Math.exp(0.6 * normal(this.#random) - 0.6 ** 2 / 2);
    const ioMs = 5 + 10 * this.#random();
    const client = Math.floor(this.#random() * count);
    const { connection = this.#balancer.connect(this.pods), requests = 0 } = this.#idle[client]?.pop() ?? {};
    const finish = (isServed: boolean): void => {
      const ms = this.nowMs + 1 - startMs;
      if (startMs >= 0 && startMs < this.situation.seconds * 1000)
        this.requests.push({
          startMs,
          ms,
          pod: connection?.pod,
          isServed,
          isFirstOfConnection: requests === 0,
          ready,
        });
      if (
        connection !== undefined &&
        this.#keep(connection, requests + 1 < requestsPerConnection && ms < timeoutMs)
      )
        this.#idle[client]?.push({ connection, requests: requests + 1, sinceMs: this.nowMs });
    };
    if (connection === undefined) finish(false);
    else this.pods[connection.pod]?.accept({ startMs, cpuMs, ioMs, finish });
  }
}
