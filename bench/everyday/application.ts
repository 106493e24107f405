import { createRandom, exponential, normal, type Random } from '../weights/random.ts';
import { Pod, timeoutMs, usualCpuMs, type PodTraits, type Work } from './pod.ts';

export interface Connection {
  /** The index of the pod that has accepted it. */
  readonly pod: number;
  close(isReset: boolean): void;
}

export interface Handshake {
  /** Undefined while the client waits for an answer to its SYN. */
  readonly outcome: Connection | 'Refused' | undefined;
  giveUp?(): void;
}

export interface Balancer {
  connect(application: Application): Handshake;
  /** Called after the events of each second. */
  follow(application: Application, second: number): void;
}

export interface Situation {
  readonly pods: readonly PodTraits[];
  readonly perSecond: number;
  /** How long requests are counted. */
  readonly seconds: number;
  /** The mean CPU time of a request. @default 20 */
  readonly requestMs?: number;
  /** The mean time for which a request waits for I/O. @default half of its CPU time */
  readonly ioMs?: number;
  /** The idle connections of mixed traffic. If it is set, no other traffic runs. @default 90 */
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

interface Waiting {
  readonly handshake: Handshake;
  readonly startMs: number;
  readonly isLasting: boolean;
  proceed(connection: Connection | undefined): void;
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
  #waiting: Waiting[] = [];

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
      if (this.#waiting.length > 0) this.#waiting = this.#waiting.filter((one) => !this.#settle(one));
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
    const missing = idle - this.#lasting.length - this.#waiting.filter((one) => one.isLasting).length;
    for (let left = Math.min(idle / 9, missing); left > 0; left--)
      this.#connect((connection) => connection && this.#lasting.push(connection), true);
  }

  #connect(proceed: Waiting['proceed'], isLasting = false): void {
    const waiting = { handshake: this.#balancer.connect(this), startMs: this.nowMs, isLasting, proceed };
    if (!this.#settle(waiting)) this.#waiting.push(waiting);
  }

  /** @returns false if the client goes on waiting */
  #settle(waiting: Waiting): boolean {
    const { outcome } = waiting.handshake;
    if (outcome === undefined && this.nowMs - waiting.startMs < timeoutMs) return false;
    if (outcome === undefined) waiting.handshake.giveUp?.();
    waiting.proceed(outcome === 'Refused' ? undefined : outcome);
    return true;
  }

  /** Closes the connection unless both sides want to keep it. */
  #keep(connection: Connection, isWanted: boolean): boolean {
    const { state, isTerminating } = this.pods[connection.pod] ?? {};
    if (isWanted && state !== 'Crashed' && state !== 'Closing' && isTerminating === false) return true;
    connection.close(state === 'Crashed');
    return false;
  }

  #send(): void {
    const startMs = this.nowMs;
    const cpuMs = this.#requestMs * Math.exp(0.6 * normal(this.#random) - 0.6 ** 2 / 2);
    const ioMs = (this.situation.ioMs ?? this.#requestMs / 2) * (0.5 + this.#random());
    const client = Math.floor(this.#random() * this.#clients.count);
    const work = { startMs, cpuMs, ioMs };
    const kept = this.#idle[client]?.pop();
    if (kept === undefined) this.#connect((connection) => this.#request(client, work, connection, 0));
    else this.#request(client, work, kept.connection, kept.requests);
  }

  /** @param requests those that the connection has carried before */
  #request(
    client: number,
    { startMs, cpuMs, ioMs }: Omit<Work, 'finish'>,
    connection: Connection | undefined,
    requests: number,
  ): void {
    const { requestsPerConnection } = this.#clients;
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
