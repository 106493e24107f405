import { Agenda } from './agenda.ts';
import { Departures } from './departures.ts';
import { Latencies } from './latencies.ts';
import { createBoundedPareto, createRandom, exponential, normal, type Random } from './random.ts';
import type { PoolEvent, Scenario } from './scenario.ts';
import { createSchedulerModel, type ScheduledServer } from './scheduler-model.ts';
import { ServerModel } from './server-model.ts';

/** What a contender sees once a second, as a director and a metrics API would show it. */
export interface View {
  readonly nowMs: number;
  readonly servers: readonly ViewedServer[];
  readonly samples: readonly ViewedSample[];
}

export interface ViewedServer {
  readonly index: number;
  readonly cores: number;
  readonly joinedMs: number | undefined;
  readonly weight: number;
  /** Moves every 2 s, as in the kernel. */
  readonly totalConnections: number;
  readonly activeConnections: number;
  /** How long its last health check took. */
  readonly probeSeconds: number;
  /** What it can really do now. Only an oracle may look. */
  readonly trueCapacity: number;
}

export interface ViewedSample {
  readonly index: number;
  readonly timestampMs: number;
  readonly windowMs: number;
  readonly cpuCores: number;
}

/** Sets weights; what it does not name stays. */
export interface Contender {
  readonly name: string;
  decide(view: View): ReadonlyMap<number, number>;
}

export interface Outcome {
  readonly p50: number;
  readonly p99: number;
  readonly requests: number;
  /** The part of all requests that failed. */
  readonly failed: number;
  readonly writesPerMinute: number;
  /** Mean over time of the largest minus the smallest utilisation. */
  readonly spread: number;
  /** Weights of each server, once every 5 s. */
  readonly weights: readonly (readonly number[])[];
  readonly utilisations: readonly (readonly number[])[];
}

export function simulate(scenario: Scenario, contender: Contender): Outcome {
  return new Simulation(scenario, contender).run();
}

class Simulation {
  readonly #scenario: Scenario;
  readonly #contender: Contender;
  readonly #departures: Departures;
  readonly #servers: ServerModel[];
  readonly #latencies = new Latencies();
  readonly #scheduler;
  #entries: ScheduledServer<ServerModel>[] = [];
  readonly #closed: number[][];
  readonly #shownTotals: number[];
  readonly #meters: Meter[];
  readonly #seen: { at: number; sample: ViewedSample }[] = [];
  readonly #agenda = new Agenda();
  readonly #probeSeconds: number[];
  readonly #arrivalRandom;
  readonly #workRandom;
  readonly #metricRandom;
  readonly #clientRandom;
  #failures = 0;
  #writes = 0;
  readonly #weights: number[][] = [];
  readonly #utilisations: number[][] = [];
  #lastWork: number[];

  constructor(scenario: Scenario, contender: Contender) {
    this.#scenario = scenario;
    this.#contender = contender;
    this.#departures = new Departures(scenario.pool.length);
    this.#servers = scenario.pool.map(
      ({ cores, speed, threads = cores }, index) =>
        new ServerModel(index, { limit: Math.min(cores, threads), speed }, this.#departures),
    );
    this.#probeSeconds = scenario.pool.map(() => 0);
    this.#scheduler = createSchedulerModel<ServerModel>(scenario.scheduler);
    this.#closed = this.#servers.map(() => []);
    this.#shownTotals = this.#servers.map(() => 0);
    this.#lastWork = this.#servers.map(() => 0);
    this.#arrivalRandom = createRandom(scenario.seed);
    this.#workRandom = createRandom(scenario.seed + 1_000_003);
    this.#metricRandom = createRandom(scenario.seed + 2_000_003);
    this.#clientRandom = createRandom(scenario.seed + 3_000_017);
    this.#meters = this.#servers.map(() => ({
      next: this.#metricRandom() * scenario.metrics.windowSeconds,
      at: 0,
      cpu: 0,
    }));
  }

  run(): Outcome {
    const { seconds, warmUpSeconds } = this.#scenario;
    for (let second = 0; second < seconds; second++) {
      this.#applyEvents(second);
      this.#joinAndLeave(second);
      this.#expireClosed(second);
      this.#readMeters(second);
      if (second % probeInterval === 0) this.#probe();
      this.#control(second);
      this.#serve(second, second + 1);
    }
    return {
      p50: this.#latencies.quantile(0.5),
      p99: this.#latencies.quantile(0.99),
      requests: this.#latencies.count,
      failed: this.#failures / Math.max(1, this.#latencies.count + this.#failures),
      writesPerMinute: (this.#writes * 60) / (seconds - warmUpSeconds),
      spread: mean(this.#utilisations.map((row) => Math.max(...row) - Math.min(...row))),
      weights: this.#weights,
      utilisations: this.#utilisations,
    };
  }

  #serve(from: number, to: number): void {
    const { load, requestSeconds, keepAlive, quiet = [] } = this.#scenario;
    const capacity = this.#entries.reduce((sum, { server }) => sum + server.capacity, 0);
    const part = quiet.reduce(
      (product, one) => (from >= one.from && from < one.to ? one.factor : 1) * product,
      1,
    );
    const rate = (load * part * capacity) / (requestSeconds * (keepAlive?.requests ?? 1));
    let arrival = from + exponential(this.#arrivalRandom) / rate;
    for (;;) {
      const at = Math.min(arrival, this.#agenda.nextAt, to);
      const answersAt = this.#departures.firstAt;
      const first = this.#servers[this.#departures.first];
      if (answersAt < at && first !== undefined) this.#answer(first, answersAt);
      else if (at === to) return;
      else if (at === arrival) {
        this.#connect(arrival);
        arrival += exponential(this.#arrivalRandom) / rate;
      } else this.#keepAppointment();
    }
  }

  #connect(now: number): void {
    const { keepAlive } = this.#scenario;
    const requests = keepAlive === undefined ? 1 : countRequests(keepAlive.requests, this.#clientRandom);
    const server = this.#scheduler.pick()?.server;
    if (server === undefined) return;
    server.total++;
    server.open++;
    this.#request(server, now, requests);
  }

  /** @param requests on this connection from now on */
  #request(server: ServerModel, now: number, requests: number): void {
    const { distribution, requestSeconds, warmUpSeconds } = this.#scenario;
    const work = distribution === 'pareto' ? boundedPareto(this.#workRandom) : exponential(this.#workRandom);
    if (server.failing > 0 && this.#clientRandom() < server.failing) {
      if (now >= warmUpSeconds) this.#failures++;
      // A refusal takes no time worth counting, and clients then open another connection.
      server.cpuSeconds += requestSeconds * workOfFailure;
      this.#close(server, now);
    } else server.arrive(now, work * requestSeconds, requests - 1);
  }

  #answer(server: ServerModel, now: number): void {
    const { keepAlive, warmUpSeconds } = this.#scenario;
    const [start, left] = server.depart(now);
    const { waitSeconds = 0 } = this.#scenario.pool[server.index] ?? {};
    const waits = waitSeconds === 0 ? 0 : exponential(this.#clientRandom) * waitSeconds;
    if (start >= warmUpSeconds) this.#latencies.add(now + waits - start);
    if (keepAlive === undefined && waits === 0) return this.#close(server, now);
    const { pauseSeconds, idleSeconds } = keepAlive ?? neverIdle;
    const after = left > 0 ? exponential(this.#clientRandom) * pauseSeconds : idleSeconds;
    this.#agenda.add({ at: now + waits + after, server, requests: left });
  }

  #keepAppointment(): void {
    const next = this.#agenda.take();
    if (next === undefined) return;
    if (next.requests > 0) this.#request(next.server, next.at, next.requests);
    else this.#close(next.server, next.at);
  }

  #close(server: ServerModel, now: number): void {
    server.open--;
    server.inactive++;
    const closed = this.#closed[server.index];
    const second = Math.floor(now);
    if (closed !== undefined) closed[second] = (closed[second] ?? 0) + 1;
  }

  #probe(): void {
    for (const [index, server] of this.#servers.entries())
      this.#probeSeconds[index] =
        networkSeconds + server.answerSeconds(this.#scenario.requestSeconds * workOfProbe);
  }

  #applyEvents(now: number): void {
    for (const [index, server] of this.#servers.entries()) {
      const events = this.#scenario.events.filter((event) => event.server === index);
      if (events.length === 0) continue;
      server.advance(now);
      server.speed = (this.#scenario.pool[index]?.speed ?? 1) * factorOf(events, 'Slow', now);
      server.stolen = 1 - factorOf(events, 'Steal', now);
      server.failing = 1 - factorOf(events, 'Fail', now);
      server.schedule();
    }
  }

  #joinAndLeave(now: number): void {
    for (const [index, { joinsAt = 0, leavesAt }] of this.#scenario.pool.entries()) {
      const server = this.#servers[index];
      if (leavesAt === now) {
        this.#entries = this.#entries.filter((entry) => entry.server !== server);
        this.#scheduler.changed(this.#entries);
      }
      if (joinsAt !== now || server === undefined) continue;
      server.advance(now);
      // It gets no connections before the contender has set its weight.
      this.#entries = [{ server, weight: 0 }, ...this.#entries];
    }
  }

  #expireClosed(now: number): void {
    for (const [index, server] of this.#servers.entries())
      server.inactive -= this.#closed[index]?.[now - this.#scenario.closedSeconds] ?? 0;
  }

  #readMeters(now: number): void {
    const { windowSeconds, delaySeconds, spreadSeconds, noise, loss, quantum = 0 } = this.#scenario.metrics;
    for (const [index, meter] of this.#meters.entries()) {
      const server = this.#servers[index];
      if (server === undefined || now < meter.next) continue;
      server.advance(now);
      const windowMs = (now - meter.at) * 1000;
      const shown = factorOf(
        this.#scenario.events.filter((event) => event.server === index),
        'Hide',
        now,
      );
      const { sideCores = 0 } = this.#scenario.pool[index] ?? {};
      const exact =
        ((server.cpuSeconds - meter.cpu) / (now - meter.at) + sideCores) *
        (1 + noise * normal(this.#metricRandom)) *
        shown;
      const cpuCores = quantum > 0 ? Math.round(exact / quantum) * quantum : exact;
      const isJoined = now >= (this.#scenario.pool[index]?.joinsAt ?? 0) + windowSeconds;
      const delay = delaySeconds + spreadSeconds * this.#metricRandom();
      const isLost = this.#metricRandom() < loss;
      if (isJoined && meter.at > 0 && !isLost)
        this.#seen.push({ at: now + delay, sample: { index, timestampMs: now * 1000, windowMs, cpuCores } });
      Object.assign(meter, { at: now, cpu: server.cpuSeconds, next: meter.next + windowSeconds });
    }
  }

  #control(now: number): void {
    const samples = this.#seen.filter(({ at }) => at <= now).map(({ sample }) => sample);
    for (let i = this.#seen.length - 1; i >= 0; i--)
      if ((this.#seen[i]?.at ?? 0) <= now) this.#seen.splice(i, 1);
    if (now % 2 === 0)
      for (const [index, server] of this.#servers.entries()) this.#shownTotals[index] = server.total;
    const weights = this.#contender.decide({ nowMs: now * 1000, servers: this.#view(), samples });
    const changed = this.#entries.filter((entry) => {
      const weight = weights.get(entry.server.index);
      if (weight === undefined || weight === entry.weight) return false;
      entry.weight = weight;
      return true;
    });
    if (changed.length > 0) this.#scheduler.changed(this.#entries);
    if (now >= this.#scenario.warmUpSeconds) this.#writes += changed.length;
    if (now % 5 === 0) this.#record(now);
  }

  #view(): ViewedServer[] {
    return this.#entries.map(({ server, weight }) => {
      const index = server.index;
      const { cores = 1, joinsAt } = this.#scenario.pool[index] ?? {};
      return {
        index,
        cores,
        joinedMs: joinsAt === undefined ? undefined : joinsAt * 1000,
        weight,
        totalConnections: this.#shownTotals[index] ?? 0,
        activeConnections: server.open,
        probeSeconds: this.#probeSeconds[index] ?? 0,
        trueCapacity: server.capacity * (1 - server.failing),
      };
    });
  }

  #record(now: number): void {
    this.#weights.push(
      this.#servers.map((server) => this.#entries.find((entry) => entry.server === server)?.weight ?? 0),
    );
    for (const server of this.#servers) server.advance(now);
    const joined = this.#entries.map(({ server }) => server.index);
    if (now >= this.#scenario.warmUpSeconds)
      this.#utilisations.push(
        joined.map((index) => {
          const server = this.#servers[index];
          if (server === undefined) return 0;
          return (server.workDone - (this.#lastWork[index] ?? 0)) / (5 * server.capacity);
        }),
      );
    this.#lastWork = this.#servers.map((server) => server.workDone);
  }
}

interface Meter {
  next: number;
  at: number;
  cpu: number;
}

const boundedPareto = createBoundedPareto();

const probeInterval = 5;
/** Of the work of a usual request. */
const workOfProbe = 0.2;
const workOfFailure = 0.1;
const networkSeconds = 0.0005;
const neverIdle = { pauseSeconds: 0, idleSeconds: 0 };

/** With a geometric distribution. */
function countRequests(mean: number, random: Random): number {
  return mean <= 1 ? 1 : 1 + Math.floor(Math.log(1 - random()) / Math.log(1 - 1 / mean));
}

function factorOf(events: readonly PoolEvent[], kind: PoolEvent['kind'], now: number): number {
  let factor = 1;
  for (const event of events) {
    if (event.kind !== kind || now < event.from || now >= event.to) continue;
    const part = event.isGradual === true ? (now - event.from) / (event.to - event.from) : 1;
    factor *= 1 + (event.factor - 1) * part;
  }
  return factor;
}

function mean(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0) / Math.max(1, values.length);
}
