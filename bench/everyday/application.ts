import { createRandom, exponential, normal, type Random } from '../weights/random.ts';
import { Pod, timeoutMs, usualCpuMs, type PodTraits } from './pod.ts';

export interface Connection {
  /** The index of the pod that has accepted it. */
  readonly pod: number;
  close(isReset: boolean): void;
}

export interface Balancer {
  /** @returns undefined if no pod gets the connection */
  connect(application: Application): Connection | undefined;
  /** Called after the events of each second. */
  follow(application: Application, second: number): void;
}

export interface Situation {
  readonly pods: readonly PodTraits[];
  readonly perSecond: number;
  /** How long requests are counted. */
  readonly seconds: number;
  /** The mean CPU time of a request. It waits half as long for I/O. @default 20 */
  readonly requestMs?: number;
  /** The idle connections of mixed traffic. @default 90 */
  readonly idle?: number;
  /** The weight of each RealServer at first. @default [100] */
  readonly weights?: readonly number[];
  readonly weightOf?: 'Group';
  /** The seconds in which the master fails. It returns as a backup. */
  readonly failovers?: readonly number[];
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
}

/** A pod in one second. */
export interface PodRecord {
  readonly weight: number;
  readonly isReady: boolean;
  readonly isSound: boolean;
  readonly advisedWeight: number | undefined;
}

export interface Clients {
  readonly count: number;
  readonly requestsPerConnection: number;
  readonly idleMs: number;
  /** Whether other connections stay open without requests, as WebSockets do. */
  readonly hasIdle?: boolean;
}

export const clientKinds = {
  short: { count: 1, requestsPerConnection: 1, idleMs: 0 },
  mixed: { count: 1, requestsPerConnection: 1, idleMs: 0, hasIdle: true },
  kept: { count: 100, requestsPerConnection: 100, idleMs: 5000 },
} satisfies Record<string, Clients>;

interface IdleConnection {
  readonly connection: Connection;
  readonly requests: number;
  readonly sinceMs: number;
}

/** The kernel's count of closed connections is steady after two minutes. */
export const leadMs = 125_000;
const meanIdleSeconds = 600;

/** Modelled pods and their clients. The same seed gives every balancer the same requests. */
export class Application {
  readonly pods: Pod[] = [];
  readonly requests: Request[] = [];
  /** By second and pod. */
  readonly history: (readonly PodRecord[])[] = [];
  /** The computed weights by pod, which the balancer reports. */
  readonly advisedWeights = new Map<number, number | undefined>();
  weights: readonly number[];
  nowMs = -leadMs;
  perSecond: number;
  readonly situation: Situation;
  readonly #clients: Clients;
  readonly #balancer: Balancer;
  readonly #random: Random;
  #idle: IdleConnection[][];
  #arrivalMs = -leadMs;
  readonly #churn: Random;
  #lasting: Connection[] = [];

  constructor(situation: Situation, clients: Clients, balancer: Balancer, seed = 1) {
    this.situation = situation;
    this.perSecond = situation.perSecond;
    this.#clients = clients;
    this.#balancer = balancer;
    this.weights = situation.weights ?? [100];
    this.#random = createRandom(seed);
    this.#churn = createRandom(2000 + seed);
    this.#idle = Array.from({ length: clients.count }, () => []);
    for (const traits of situation.pods) this.addPod(traits);
  }

  get isOver(): boolean {
    return this.nowMs > this.situation.seconds * 1000 + timeoutMs;
  }

  addPod(traits: PodTraits = {}): void {
    this.pods.push(new Pod(this.pods.length, traits, this.nowMs, this.#requestMs));
  }

  /** Its part of the written weight of its RealServer. */
  weightOf(pod: Pod): number {
    const group = this.pods.filter((one) => one === pod || (one.group === pod.group && one.isReady));
    return (this.weights[pod.group] ?? 0) / (this.situation.weightOf === 'Group' ? group.length : 1);
  }

  get #requestMs(): number {
    return this.situation.requestMs ?? usualCpuMs;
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
    for (const pod of this.pods) pod.probeReadiness(second);
    this.#balancer.follow(this, second);
    if (second >= 0) this.history.push(this.pods.map((pod) => this.#record(pod)));
    // Connections with SNAT end with their director.
    const survives = this.situation.failovers?.includes(second) !== true;
    this.#idle = this.#idle.map((own) =>
      own.filter(({ connection, sinceMs }) =>
        this.#keep(connection, survives && this.nowMs - sinceMs < this.#clients.idleMs),
      ),
    );
    this.#lasting = this.#lasting.filter((one) =>
      this.#keep(one, survives && this.#churn() > 1 / meanIdleSeconds),
    );
    if (this.#clients.hasIdle === true) this.#openLasting();
  }

  #record(pod: Pod): PodRecord {
    return {
      weight: this.weightOf(pod),
      isReady: pod.isReady,
      isSound: pod.isSound(this.nowMs),
      advisedWeight: this.advisedWeights.get(pod.index),
    };
  }

  /** At most a ninth of them connect in one second. */
  #openLasting(): void {
    const { idle = 90 } = this.situation;
    for (let left = Math.min(idle / 9, idle - this.#lasting.length); left > 0; left--) {
      const connection = this.#balancer.connect(this);
      if (connection !== undefined) this.#lasting.push(connection);
    }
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
    const startMs = this.nowMs;
    const cpuMs = this.#requestMs * Math.exp(0.6 * normal(this.#random) - 0.6 ** 2 / 2);
    const ioMs = this.#requestMs * (0.25 + this.#random() / 2);
    const client = Math.floor(this.#random() * count);
    const { connection = this.#balancer.connect(this), requests = 0 } = this.#idle[client]?.pop() ?? {};
    const finish = (isServed: boolean): void => {
      const ms = this.nowMs + 1 - startMs;
      if (startMs >= 0 && startMs < this.situation.seconds * 1000)
        this.requests.push({
          startMs,
          ms,
          pod: connection?.pod,
          isServed,
          isFirstOfConnection: requests === 0,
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
