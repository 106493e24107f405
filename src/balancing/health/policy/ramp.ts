/**
 * The ramp, the default slow start under `wlc` and `twos`.
 *
 * These schedulers choose the server with the lowest connection count for its weight. That count includes idle
 * connections, and closed ones for two minutes. A server that has fewer of either than the others, such as a new one,
 * would get every new connection until it has caught up. While there is such a server, each weight is therefore set in
 * proportion to the count that its server should have a second later.
 */
import {
  closedPerOpen,
  negligibleConnections,
  keptReadings,
  RampServer,
  type RampReading,
} from './ramp-server.ts';
import { RampTraffic } from './ramp-traffic.ts';

export type Weights = ReadonlyMap<string, number>;

export interface RampSettings {
  /** How long the kernel counts a closed connection. */
  readonly closedCountedForMs: number;
  /**
   * Whether the service has persistence. Returning clients then bypass the scheduler, so uneven arrivals mean nothing.
   */
  readonly isPersistent: boolean;
  /** The lowest fraction of its weight with which a server can still get its share. */
  readonly minFactor: number;
}

export interface RampedWeights {
  readonly weights: Weights;
  /** The factor by which all weights were multiplied, so that integers can express their fine differences. */
  readonly scale: number;
}

/**
 * A new server may hold this fraction of its share of long-lived connections at first, and all of it after `warmUpMs`.
 */
const initialOpenFraction = 0.4;
const warmUpMs = 60_000;
/**
 * A server's `deficit` is how many connections it has lately got less than its share. Each step makes up for this
 * fraction of it. The kernel reports new connections late, so more would overshoot.
 */
const deficitGain = 0.45;
/**
 * Once the closed connections from before the ramp have expired, any remaining differences are real. The weights then
 * return to normal within this time.
 */
const fadeMs = 30_000;
/**
 * When clients reconnect in a burst, each server is allowed extra open connections. Short connections would use that
 * allowance too, so it is limited to this many seconds of traffic.
 */
const allowanceSeconds = 0.1;
/** The weights are made fine enough that a server gets at most this many seconds' worth of its connections in a row. */
const burstSeconds = 2;
const maxWeight = 65_535;

/** The ramp of one service: a state machine that takes a reading about once a second. */
export class Ramp {
  readonly #traffic: RampTraffic;
  #servers = new Map<string, RampServer>();
  #serverList: readonly RampServer[] = [];
  #baseWeights: Weights;
  /** The last time that a weight changed or a server lacked idle connections; undefined while no ramp runs. */
  #lastTriggerMs: number | undefined;
  /** For how many more readings the open connections count as unsettled after a jump. */
  #unsettledReadings = 0;
  #scale = 1;

  /**
   * @param baseWeights the servers' weights so far, without the ramp and without those of 0
   * @param rate the kernel's estimate of the new connections a second
   */
  constructor(baseWeights: Weights, rate: number, nowMs: number) {
    this.#baseWeights = baseWeights;
    this.#traffic = new RampTraffic(rate, nowMs);
  }

  /** Whether it needs a reading each second. */
  get isDamping(): boolean {
    return this.#lastTriggerMs !== undefined;
  }

  /**
   * Takes a reading, begins or ends the ramp if needed, and returns the weights for the next second.
   * @param readings the counts of the servers with a weight above 0
   * @returns undefined if their weights apply unchanged
   */
  step(
    readings: ReadonlyMap<string, RampReading>,
    settings: RampSettings,
    nowMs: number,
  ): RampedWeights | undefined {
    const isEdited =
      readings.size !== this.#baseWeights.size ||
      [...readings].some(([name, { weight }]) => this.#baseWeights.get(name) !== weight);
    const openJump = this.#read(readings, nowMs);
    const closedPerSecond = (1000 * this.#sum(({ reading }) => reading.closed)) / settings.closedCountedForMs;
    const isLongLived =
      settings.isPersistent ||
      this.#traffic.isLongLived(
        this.#sum(({ recentMinOpen }) => recentMinOpen),
        closedPerSecond,
      );
    const isIdle = this.#traffic.isIdle(nowMs);
    const isFirstEdit = isEdited && !this.isDamping;
    if (isEdited || (!isLongLived && !isIdle && this.#isUneven())) this.#begin(nowMs);
    if (this.#lastTriggerMs === undefined) return undefined;
    this.#limitServers(isEdited, openJump);
    const rate = Math.max(this.#traffic.meanRate, closedPerSecond);
    const targets = this.#computeTargets(isLongLived || openJump > rate, openJump, nowMs);
    const highestTarget = this.#highestPerWeight((server) => targets.get(server) ?? 0);
    const fadeProgress = Math.max(0, nowMs - this.#lastTriggerMs - settings.closedCountedForMs) / fadeMs;
    const isEven = [...targets].every(
      ([{ reading, share }, target]) =>
        highestTarget * reading.weight - target <=
        negligibleConnections + Math.min(closedPerOpen / 2, share * rate),
    );
    const isQuiet = this.#serverList.every(
      ({ reading }) => reading.closed + (isIdle ? 0 : reading.open) <= negligibleConnections,
    );
    // Even counts end the ramp only at its start or while it fades. In between, they can diverge again as older closed
    // connections expire.
    if (fadeProgress >= 1 || (isEven && (isFirstEdit || fadeProgress > 0)) || isQuiet)
      this.#lastTriggerMs = undefined;
    if (isIdle || !this.isDamping) return undefined;
    const burst = Math.min(
      closedPerOpen / 2,
      isLongLived
        ? Infinity
        : negligibleConnections +
            burstSeconds * rate * Math.min(...this.#serverList.map(({ share }) => share)),
    );
    return this.#toWeights(highestTarget / burst, (server) => {
      const factor = (targets.get(server) ?? 0) / (highestTarget * server.reading.weight);
      return Math.max(settings.minFactor, fadeProgress + (1 - fadeProgress) * factor);
    });
  }

  /** @returns by how many the open connections have jumped, as when clients reconnect */
  #read(readings: ReadonlyMap<string, RampReading>, nowMs: number): number {
    const previousServers = this.#servers;
    let [rise, fall] = [0, 0];
    this.#servers = new Map();
    for (const [name, reading] of readings) {
      const server =
        previousServers.get(name) ?? new RampServer(reading, this.#baseWeights.has(name) ? -Infinity : nowMs);
      const { open, closed, total } = server.reading;
      if (reading.total > total || reading.open + reading.closed > open + closed)
        this.#traffic.noteConnection(nowMs);
      rise += reading.open - Math.max(open, server.maxOpen);
      fall = Math.max(fall, Math.min(open, server.minOpen) - reading.open);
      server.recordReading(reading);
      this.#servers.set(name, server);
    }
    this.#serverList = [...this.#servers.values()];
    this.#baseWeights = new Map([...readings].map(([name, { weight }]) => [name, weight]));
    if (rise > negligibleConnections) this.#unsettledReadings = keptReadings;
    else
      this.#unsettledReadings = Math.max(this.#unsettledReadings - 1, Number(fall > negligibleConnections));
    this.#correctServers(nowMs);
    return rise > negligibleConnections ? rise : 0;
  }

  #correctServers(nowMs: number): void {
    const arrivals = this.#sum((server) => server.arrivals);
    const highestOpen = this.#highestPerWeight(({ recentMinOpen }) => recentMinOpen);
    if (this.#traffic.countArrivals(arrivals, nowMs))
      for (const server of this.#serverList) server.adjustEstimate(arrivals, highestOpen);
    const totalWeight = this.#sum(({ reading }) => reading.weight);
    for (const server of this.#serverList) server.share = server.reading.weight / totalWeight;
  }

  /**
   * Whether a server has fewer idle or closed connections than its share. It also looks at who gets the new
   * connections, because without a ramp the scheduler soon hides a small gap by flooding that server. The recent
   * minimum of a server's open connections (`minOpen`) stands for its idle ones.
   */
  #isUneven(): boolean {
    const servers = this.#serverList;
    const highestIdle = this.#highestPerWeight(({ minOpen }) => minOpen);
    const typical = servers.toSorted((a, b) => a.receivedRatio - b.receivedRatio)[
      Math.floor(servers.length / 2)
    ];
    if (highestIdle > 0 && typical !== undefined && servers.some((server) => server.isAheadOf(typical)))
      return true;
    if (this.isDamping)
      return servers.some(
        ({ minOpen, maxOpen, reading }) => (minOpen + maxOpen) / 2 < highestIdle * reading.weight - 0.1,
      );
    const allOpen = this.#sum(({ minOpen }) => minOpen);
    // A server that gets almost no new connections (`isStarved`) does not count if it has many open ones, because it
    // may hang.
    if (
      highestIdle > 0 &&
      servers.some(({ isStarved, maxOpen, share }) => isStarved && maxOpen <= share * allOpen + 1)
    )
      return true;
    const countOf = ({ minOpen, reading }: RampServer): number => minOpen + reading.closed / closedPerOpen;
    const count = this.#sum(countOf);
    return servers.some((server) => server.share * count - countOf(server) > negligibleConnections);
  }

  #begin(nowMs: number): void {
    if (!this.isDamping) {
      for (const server of this.#serverList) server.beginRamp();
      this.#scale = 1;
    }
    this.#lastTriggerMs = nowMs;
  }

  /**
   * Bounds each server's `idleEstimate`, which is the number of its open connections that are taken to be idle and so
   * must not cost it new ones. A server's surplus is the number of open connections that it has beyond its share. While
   * the counts are settled, the surplus may only shrink.
   */
  #limitServers(isEdited: boolean, openJump: number): void {
    const isSettled = this.#unsettledReadings === 0;
    const allOpen = this.#sum(({ minOpen }) => minOpen);
    for (const server of this.#serverList) {
      if (isEdited || !isSettled) server.forgetSurplus();
      server.followOpenCount();
      if (isSettled) server.limitSurplus(allOpen);
      if (openJump > 0) server.idleEstimate = server.reading.open;
    }
  }

  /**
   * Returns the count that each server should have a second later, in the scheduler's unit of closed connections.
   * @param shouldEvenOutOpen whether the open connections are the load, which the scheduler is right to even out
   */
  #computeTargets(
    shouldEvenOutOpen: boolean,
    openJump: number,
    nowMs: number,
  ): ReadonlyMap<RampServer, number> {
    const { rate } = this.#traffic;
    const highestOpen = this.#highestPerWeight(({ recentMinOpen }) => recentMinOpen);
    return new Map(
      this.#serverList.map((server) => {
        const { reading, share, deficit, idleEstimate, joinedMs } = server;
        const warmUpFraction = Math.min(1, Math.max(initialOpenFraction, (nowMs - joinedMs) / warmUpMs));
        const reconnectAllowance = Math.floor(
          Math.max(
            0,
            Math.min(share * openJump, share * rate * allowanceSeconds + Math.min(0, deficitGain * deficit)),
          ),
        );
        const open = shouldEvenOutOpen
          ? warmUpFraction * highestOpen * reading.weight
          : idleEstimate + reconnectAllowance;
        return [
          server,
          Math.max(1, closedPerOpen * open + reading.closed + share * rate + deficitGain * deficit),
        ];
      }),
    );
  }

  /**
   * Multiplies each weight by its server's factor, which is at most 1. All weights are also scaled by a power of ten of
   * at least `minScale`, as far as `maxWeight` allows, so that integers can express small differences.
   */
  #toWeights(minScale: number, factorOf: (server: RampServer) => number): RampedWeights {
    const maxScale = maxWeight / Math.max(...this.#baseWeights.values());
    const desiredScale = 10 ** Math.ceil(Math.log10(Math.max(this.#scale, minScale)));
    const scale = (this.#scale = Math.max(1, Math.min(desiredScale, Math.floor(maxScale))));
    const weightOf = (server: RampServer): number => {
      // A server with a large deficit is rounded up, or its weight might never rise.
      const round = server.deficit > server.share * this.#traffic.rate ? Math.ceil : Math.round;
      return Math.max(1, round(scale * server.reading.weight * Math.min(1, factorOf(server))));
    };
    return { scale, weights: new Map([...this.#servers].map(([name, server]) => [name, weightOf(server)])) };
  }

  #sum(valueOf: (server: RampServer) => number): number {
    return this.#serverList.reduce((sum, server) => sum + valueOf(server), 0);
  }

  /** The highest value for each unit of weight. */
  #highestPerWeight(valueOf: (server: RampServer) => number): number {
    return this.#serverList.reduce(
      (highest, server) => Math.max(highest, valueOf(server) / server.reading.weight),
      0,
    );
  }
}
