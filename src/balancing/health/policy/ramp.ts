/**
 * The default ramp of `wlc` and `twos`.
 *
 * They choose the server with the lowest count for its weight. That count includes idle connections, and closed ones
 * for two minutes. A server that lacks either would get every new connection until it has caught up. While one does,
 * each weight therefore follows the count that its server should have a second later.
 */
import { closedPerOpen, harmless, keptReadings, RampServer, type RampReading } from './ramp-server.ts';
import { RampTraffic } from './ramp-traffic.ts';

export type Weights = ReadonlyMap<string, number>;

export interface RampSettings {
  /** How long the kernel counts a closed connection. */
  readonly countedMs: number;
  /** Returning clients bypass the scheduler, so uneven arrivals mean nothing. */
  readonly isPersistent: boolean;
  /** The lowest fraction of its weight with which a server can still get its share. */
  readonly leastFactor: number;
}

export interface RampedWeights {
  readonly weights: Weights;
  /** The factor that makes the weights fine enough. */
  readonly scale: number;
}

/** A new server may hold this part of its share of long-lived connections at first, and all after `warmUpMs`. */
const firstOpen = 0.4;
const warmUpMs = 60_000;
/** The part of its owed connections that a server gets in each step. They are known late, so more would overshoot. */
const repaid = 0.45;
/** Differences that outlast the closed connections are real, and are left to the scheduler within this time. */
const fadeMs = 30_000;
/** Short connections fill the room that is made for reconnecting clients, so it is limited to this much traffic. */
const roomSeconds = 0.1;
/** A server may get its connections of so many seconds in a row. */
const burstSeconds = 2;
const highestWeight = 65_535;

/** The ramp of one service: a state machine that takes a reading about once a second. */
export class Ramp {
  readonly #traffic: RampTraffic;
  #servers = new Map<string, RampServer>();
  #all: readonly RampServer[] = [];
  #written: Weights;
  /** The last time that a weight changed or a server lacked idle connections; undefined while no ramp runs. */
  #causedMs: number | undefined;
  #unsettledReadings = 0;
  #scale = 1;

  /**
   * @param written the weights above 0 so far
   * @param rate the kernel's estimate of the new connections a second
   */
  constructor(written: Weights, rate: number, nowMs: number) {
    this.#written = written;
    this.#traffic = new RampTraffic(rate, nowMs);
  }

  /** Whether it needs a reading each second. */
  get isRunning(): boolean {
    return this.#causedMs !== undefined;
  }

  /**
   * @param readings of the servers with a weight above 0
   * @returns undefined if the written weights apply
   */
  step(
    readings: ReadonlyMap<string, RampReading>,
    settings: RampSettings,
    nowMs: number,
  ): RampedWeights | undefined {
    const isEdited =
      readings.size !== this.#written.size ||
      [...readings].some(([name, { weight }]) => this.#written.get(name) !== weight);
    const influx = this.#read(readings, nowMs);
    const closedPerSecond = (1000 * this.#sum(({ reading }) => reading.closed)) / settings.countedMs;
    const isLongLived =
      settings.isPersistent ||
      this.#traffic.isLongLived(
        this.#sum(({ restingOpen }) => restingOpen),
        closedPerSecond,
      );
    const isIdle = this.#traffic.isIdle(nowMs);
    const isFirstEdit = isEdited && !this.isRunning;
    if (isEdited || (!isLongLived && !isIdle && this.#isUneven())) this.#begin(nowMs);
    if (this.#causedMs === undefined) return undefined;
    this.#limitServers(isEdited, influx);
    const rate = Math.max(this.#traffic.meanRate, closedPerSecond);
    const targets = this.#computeTargets(isLongLived || influx > rate, influx, nowMs);
    const level = this.#highest((server) => targets.get(server) ?? 0);
    const faded = Math.max(0, nowMs - this.#causedMs - settings.countedMs) / fadeMs;
    const isEven = [...targets].every(
      ([{ reading, share }, target]) =>
        level * reading.weight - target <= harmless + Math.min(closedPerOpen / 2, share * rate),
    );
    const isQuiet = this.#all.every(
      ({ reading }) => reading.closed + (isIdle ? 0 : reading.open) <= harmless,
    );
    // Counts that have become even can part again, as the connections of an uneven past expire.
    if (faded >= 1 || (isEven && (isFirstEdit || faded > 0)) || isQuiet) this.#causedMs = undefined;
    if (isIdle || !this.isRunning) return undefined;
    const burst = Math.min(
      closedPerOpen / 2,
      isLongLived
        ? Infinity
        : harmless + burstSeconds * rate * Math.min(...this.#all.map(({ share }) => share)),
    );
    return this.#toWeights(level / burst, (server) => {
      const factor = (targets.get(server) ?? 0) / (level * server.reading.weight);
      return Math.max(settings.leastFactor, faded + (1 - faded) * factor);
    });
  }

  /** @returns by how many the open connections have jumped, as when clients reconnect */
  #read(readings: ReadonlyMap<string, RampReading>, nowMs: number): number {
    const known = this.#servers;
    let [rise, fall] = [0, 0];
    this.#servers = new Map();
    for (const [name, reading] of readings) {
      const server = known.get(name) ?? new RampServer(reading, this.#written.has(name) ? -Infinity : nowMs);
      const { open, closed, total } = server.reading;
      if (reading.total > total || reading.open + reading.closed > open + closed)
        this.#traffic.noteConnection(nowMs);
      rise += reading.open - Math.max(open, server.mostOpen);
      fall = Math.max(fall, Math.min(open, server.leastOpen) - reading.open);
      server.read(reading);
      this.#servers.set(name, server);
    }
    this.#all = [...this.#servers.values()];
    this.#written = new Map([...readings].map(([name, { weight }]) => [name, weight]));
    if (rise > harmless) this.#unsettledReadings = keptReadings;
    else this.#unsettledReadings = Math.max(this.#unsettledReadings - 1, Number(fall > harmless));
    this.#correctServers(nowMs);
    return rise > harmless ? rise : 0;
  }

  #correctServers(nowMs: number): void {
    const arrivals = this.#sum((server) => server.arrivals);
    const highestOpen = this.#highest(({ restingOpen }) => restingOpen);
    if (this.#traffic.countArrivals(arrivals, nowMs))
      for (const server of this.#all) server.correct(arrivals, highestOpen);
    const weights = this.#sum(({ reading }) => reading.weight);
    for (const server of this.#all) server.share = server.reading.weight / weights;
  }

  /** Whether a server lacks connections. Without a ramp, the scheduler soon hides a small lack by flooding it. */
  #isUneven(): boolean {
    const all = this.#all;
    const idle = this.#highest(({ leastOpen }) => leastOpen);
    const typical = all.toSorted((a, b) => a.received - b.received)[Math.floor(all.length / 2)];
    if (idle > 0 && typical !== undefined && all.some((server) => server.isAheadOf(typical))) return true;
    if (this.isRunning)
      return all.some(
        ({ leastOpen, mostOpen, reading }) => (leastOpen + mostOpen) / 2 < idle * reading.weight - 0.1,
      );
    const allOpen = this.#sum(({ leastOpen }) => leastOpen);
    // One with many open connections may hang.
    if (
      idle > 0 &&
      all.some(({ isStarved, mostOpen, share }) => isStarved && mostOpen <= share * allOpen + 1)
    )
      return true;
    const countOf = ({ leastOpen, reading }: RampServer): number =>
      leastOpen + reading.closed / closedPerOpen;
    const count = this.#sum(countOf);
    return all.some((server) => server.share * count - countOf(server) > harmless);
  }

  #begin(nowMs: number): void {
    if (!this.isRunning) {
      for (const server of this.#all) server.beginRamp();
      this.#scale = 1;
    }
    this.#causedMs = nowMs;
  }

  #limitServers(isEdited: boolean, influx: number): void {
    const isSettled = this.#unsettledReadings === 0;
    const allOpen = this.#sum(({ leastOpen }) => leastOpen);
    for (const server of this.#all) {
      if (isEdited || !isSettled) server.forgetSurplus();
      server.followCount();
      if (isSettled) server.limitSurplus(allOpen);
      if (influx > 0) server.overlooked = server.reading.open;
    }
  }

  /** @param evensOpen whether the open connections are the load, which the scheduler is right to even out */
  #computeTargets(evensOpen: boolean, influx: number, nowMs: number): ReadonlyMap<RampServer, number> {
    const { rate } = this.#traffic;
    const highestOpen = this.#highest(({ restingOpen }) => restingOpen);
    return new Map(
      this.#all.map((server) => {
        const { reading, share, owed, overlooked, joinedMs } = server;
        const warmth = Math.min(1, Math.max(firstOpen, (nowMs - joinedMs) / warmUpMs));
        const room = Math.floor(
          Math.max(0, Math.min(share * influx, share * rate * roomSeconds + Math.min(0, repaid * owed))),
        );
        const open = evensOpen ? warmth * highestOpen * reading.weight : overlooked + room;
        return [server, Math.max(1, closedPerOpen * open + reading.closed + share * rate + repaid * owed)];
      }),
    );
  }

  #toWeights(leastScale: number, factorOf: (server: RampServer) => number): RampedWeights {
    const mostScale = highestWeight / Math.max(...this.#written.values());
    const wanted = 10 ** Math.ceil(Math.log10(Math.max(this.#scale, leastScale)));
    const scale = (this.#scale = Math.max(1, Math.min(wanted, Math.floor(mostScale))));
    const weightOf = (server: RampServer): number => {
      // Rounding must not cancel what a server is owed, or its weight would never rise.
      const round = server.owed > server.share * this.#traffic.rate ? Math.ceil : Math.round;
      return Math.max(1, round(scale * server.reading.weight * Math.min(1, factorOf(server))));
    };
    return { scale, weights: new Map([...this.#servers].map(([name, server]) => [name, weightOf(server)])) };
  }

  #sum(valueOf: (server: RampServer) => number): number {
    return this.#all.reduce((sum, server) => sum + valueOf(server), 0);
  }

  /** The highest value for each unit of weight. */
  #highest(valueOf: (server: RampServer) => number): number {
    return this.#all.reduce((most, server) => Math.max(most, valueOf(server) / server.reading.weight), 0);
  }
}
