import { isSameMap } from '#base';
import type { RampReading } from './ramp-server.ts';
import type { RampedWeights, Weights } from './ramp.ts';

/**
 * The level of a server that has its full weight. A level is a weight in tenths, because finer steps would make the
 * cycle of `wrr` long, and a server would get its connections in bursts.
 */
const fullLevel = 10;
/**
 * A backlog is measured over the last `keptReadings` of the connection counts. After a server joins, the first
 * `skippedReadings` are dropped, because it is still filling up with its usual requests. Up to `fewReadings`, the
 * history is too short to show how far a count swings by chance.
 */
const [keptReadings, skippedReadings, fewReadings] = [20, 2, 5];
/**
 * A backlog of up to `minTolerance` connections is always tolerated. So is the fraction `idleDrift` of the highest
 * number of idle connections on a server, because those may move to another server.
 */
const [minTolerance, idleDrift] = [3.5, 0.05];
/** Once its backlog is gone, a server has at least `minFactor` of its weight, and regains `recovery` in each step. */
const [minFactor, recovery] = [0.2, 0.01];
/**
 * No server gets more than this multiple of an equal share, because connection counts cannot tell a quick server from
 * one that fails at once.
 */
const maxGain = 1.5;

/**
 * The damper of a service under `wrr`: among servers of equal weight, it lowers the weight of one with a backlog. It
 * takes a reading of the connection counts about once a second. A server's backlog is the number of open connections
 * above its own recent minimum, so idle ones do not count.
 *
 * A server that fails every request at once has no backlog either. It must not gain from that, so the others are damped
 * only for a backlog that chance does not explain.
 */
export class Damper {
  /** Whether it lowers a weight, and so needs a reading each second. */
  isDamping = false;
  /** The last `keptReadings` counts of open connections, by server. */
  #openHistory = new Map<string, readonly number[]>();
  /**
   * The fraction of its weight that each server gets while it has no backlog. With its full weight, a slow server would
   * be overloaded again.
   */
  #factors: ReadonlyMap<string, number>;
  /** Each server's current weight, in tenths of its full weight. */
  #levels: Weights = new Map();
  #readingsSinceJoin = 0;
  /** The sum of all connections that the servers had ever got when the levels last changed. */
  #totalAtChange = 0;

  /** @param inherited the weights that an earlier process has left in the kernel */
  constructor(inherited: Weights = new Map()) {
    const highest = Math.max(...inherited.values());
    this.#factors = mapValues(inherited, (weight) => weight / highest);
  }

  /**
   * Takes a reading of the servers with a weight above 0. It has the kernel's active (`open`) and inactive (`closed`)
   * connections of each, and the `total` that it has ever got.
   * @returns the new weights, which are all multiplied by `scale`, or undefined if the configured weights apply
   * unchanged
   */
  step(readings: ReadonlyMap<string, RampReading>): RampedWeights | undefined {
    const allReadings = [...readings.values()];
    const commonWeight = allReadings[0]?.weight ?? 0;
    if (allReadings.some(({ weight }) => weight !== commonWeight)) return undefined;
    const sum = (key: keyof RampReading): number =>
      allReadings.reduce((sum, reading) => sum + reading[key], 0);
    const hasNewServer = [...readings.keys()].some((name) => !this.#levels.has(name));
    this.#readingsSinceJoin = hasNewServer ? 1 : this.#readingsSinceJoin + 1;
    // The kernel counts a closed connection for two minutes. So if twice as many are open as closed, most connections
    // last far longer than that, and a rising count is no backlog.
    const isLongLived = sum('open') >= 2 * sum('closed');
    const tolerableFractions = mapValues(this.#measureTolerableFractions(readings), (fraction) =>
      isLongLived ? 1 : fraction,
    );
    this.#factors = mapValues(tolerableFractions, (fraction, name) => {
      const factor = isLongLived ? 1 : (this.#factors.get(name) ?? 1);
      return Math.min(1, Math.max(minFactor, factor * Math.sqrt(fraction) + recovery));
    });
    const levels = toLevels(
      mapValues(tolerableFractions, (fraction, name) => fraction * (this.#factors.get(name) ?? 1)),
    );
    // Each change of a weight restarts the cycle of `wrr`. So weights change only after a full cycle, or the last
    // servers would get no connections.
    const hasCompletedCycle = Math.abs(sum('total') - this.#totalAtChange) >= allReadings.length;
    const mayChange =
      hasCompletedCycle || hasNewServer || levels.size < this.#levels.size || !isLowered(levels);
    if (mayChange && !isSameMap(levels, this.#levels))
      [this.#levels, this.#totalAtChange] = [levels, sum('total')];
    this.isDamping = isLowered(this.#levels);
    if (!this.isDamping) return undefined;
    const unit = Math.ceil(commonWeight / fullLevel);
    return {
      scale: (unit * fullLevel) / commonWeight,
      weights: mapValues(this.#levels, (level) => unit * level),
    };
  }

  /** @returns for each server, the fraction of its backlog that is tolerable, at most 1 */
  #measureTolerableFractions(readings: ReadonlyMap<string, RampReading>): ReadonlyMap<string, number> {
    if (this.#readingsSinceJoin <= skippedReadings) this.#openHistory.clear();
    const servers = mapValues(readings, ({ open }, name) => {
      const openHistory = [...(this.#openHistory.get(name) ?? []), open].slice(-keptReadings);
      const floor = Math.min(...openHistory);
      return { openHistory, floor, fall: deepestFall(openHistory), backlog: open - floor };
    });
    this.#openHistory = mapValues(servers, ({ openHistory }) => openHistory);
    const sortedValues = (key: 'fall' | 'backlog' | 'floor'): readonly number[] =>
      [...servers.values()].map((server) => server[key]).sort((a, b) => a - b);
    const [backlogs, lowerMiddle, upperMiddle] = [
      sortedValues('backlog'),
      (servers.size - 1) >> 1,
      servers.size >> 1,
    ];
    const usualBacklog = ((backlogs[lowerMiddle] ?? 0) + (backlogs[upperMiddle] ?? 0)) / 2;
    const floors = sortedValues('floor');
    const [lowestFloor, drift] = [floors[0] ?? 0, idleDrift * (floors.at(-1) ?? 0)];
    const tolerance = Math.max(
      minTolerance,
      drift,
      1.25 * usualBacklog + (sortedValues('fall')[lowerMiddle] ?? 0) / 2,
    );
    return mapValues(servers, ({ floor, fall, backlog }) => {
      // With n requests in flight, a count swings by about 3√n. `tolerance` allows for the median fall of the counts,
      // but that is too small if most servers fail each request at once. So each server also gets an allowance for its
      // own swing.
      const seenSwing = Math.min(fall, 3 * Math.sqrt(floor - lowestFloor));
      const swing = this.#readingsSinceJoin > fewReadings ? seenSwing : 3 * Math.sqrt(floor);
      return Math.min(1, (tolerance + swing) / (backlog + 1));
    });
  }
}

/**
 * Returns the largest drop from a peak, which measures how far a count swings by chance. Such a count falls as far as
 * it rises, whereas that of a hung server only rises.
 */
function deepestFall(counts: readonly number[]): number {
  let [peak, fall] = [0, 0];
  for (const count of counts) [peak, fall] = [Math.max(peak, count), Math.max(fall, peak - count)];
  return fall;
}

/**
 * Rounds shares to tenths of the highest. The lowest level is raised until no server gets more than `maxGain` times an
 * equal share.
 */
function toLevels(shares: ReadonlyMap<string, number>): Weights {
  const highest = Math.max(...shares.values());
  for (let lowest = 1; ; lowest++) {
    const levels = mapValues(shares, (share) => Math.max(lowest, Math.round((fullLevel * share) / highest)));
    const sum = [...levels.values()].reduce((sum, level) => sum + level, 0);
    if (lowest === fullLevel || fullLevel * levels.size <= maxGain * sum) return levels;
  }
}

function isLowered(levels: Weights): boolean {
  return [...levels.values()].some((level) => level < fullLevel);
}

function mapValues<From, To>(
  map: ReadonlyMap<string, From>,
  convert: (value: From, name: string) => To,
): Map<string, To> {
  return new Map([...map].map(([name, value]) => [name, convert(value, name)]));
}
