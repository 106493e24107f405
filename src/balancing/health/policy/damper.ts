import { isSameMap } from '#base';
import type { RampReading } from './ramp-server.ts';
import type { RampedWeights, Weights } from './ramp.ts';

/** A weight is lowered in tenths. Finer steps would make the round of `wrr` long, and its turns bursty. */
const fullLevel = 10;
/** A new server first fills up with its usual requests, and a few readings do not show how far a count swings. */
const [keptReadings, skippedReadings, fewReadings] = [20, 2, 5];
/** So many connections are no backlog, nor is this part of the fullest server's idle ones, which may move to another. */
const [minTolerance, idleDrift] = [3.5, 0.05];
/** A server keeps at least this part of its weight once its backlog is gone, and regains so much in each step. */
const [minFactor, recovery] = [0.2, 0.01];
/** No server gets more than this multiple of its share, because counts cannot tell a quick one from a failing one. */
const maxGain = 1.5;

/**
 * The damper of a service under `wrr`, which takes a reading about once a second. Among servers of equal weight, one
 * with a backlog gets fewer turns. Its backlog is the number of open connections above its own recent minimum, so idle
 * ones do not count. A server that fails every request at once has no backlog either. It must not gain from that, so
 * the others are damped only for a backlog that chance does not explain.
 */
export class Damper {
  /** Whether it lowers a weight, and so needs a reading each second. */
  isRunning = false;
  #opens = new Map<string, readonly number[]>();
  /** Each server's part of its weight while it has no backlog. With all of it, a slow one would be overloaded again. */
  #factors: ReadonlyMap<string, number>;
  #levels: Weights = new Map();
  #readingsSinceJoin = 0;
  #totalAtChange = 0;

  /** @param inherited the weights that an earlier process has left in the kernel */
  constructor(inherited: Weights = new Map()) {
    const highest = Math.max(...inherited.values());
    this.#factors = mapValues(inherited, (weight) => weight / highest);
  }

  /** Takes the servers with a weight above 0. @returns undefined if the written weights apply */
  step(readings: ReadonlyMap<string, RampReading>): RampedWeights | undefined {
    const all = [...readings.values()];
    const written = all[0]?.weight ?? 0;
    if (all.some(({ weight }) => weight !== written)) return undefined;
    const sum = (key: keyof RampReading): number => all.reduce((sum, reading) => sum + reading[key], 0);
    const hasNewServer = [...readings.keys()].some((name) => !this.#levels.has(name));
    this.#readingsSinceJoin = hasNewServer ? 1 : this.#readingsSinceJoin + 1;
    // The kernel counts a closed connection for two minutes. Where most last far longer, a rising count is no backlog.
    const isLongLived = sum('open') >= 2 * sum('closed');
    const tolerable = mapValues(this.#measure(readings), (part) => (isLongLived ? 1 : part));
    this.#factors = mapValues(tolerable, (part, name) => {
      const factor = isLongLived ? 1 : (this.#factors.get(name) ?? 1);
      return Math.min(1, Math.max(minFactor, factor * Math.sqrt(part) + recovery));
    });
    const levels = toLevels(mapValues(tolerable, (part, name) => part * (this.#factors.get(name) ?? 1)));
    // Each change restarts the round of `wrr`, so the last servers would get nothing if changes came sooner.
    const hasHadRound = Math.abs(sum('total') - this.#totalAtChange) >= all.length;
    const mayChange = hasHadRound || hasNewServer || levels.size < this.#levels.size || !isLowered(levels);
    if (mayChange && !isSameMap(levels, this.#levels))
      [this.#levels, this.#totalAtChange] = [levels, sum('total')];
    this.isRunning = isLowered(this.#levels);
    if (!this.isRunning) return undefined;
    const unit = Math.ceil(written / fullLevel);
    return { scale: (unit * fullLevel) / written, weights: mapValues(this.#levels, (level) => unit * level) };
  }

  /** @returns for each server 1, or the part of its backlog that is tolerable */
  #measure(readings: ReadonlyMap<string, RampReading>): ReadonlyMap<string, number> {
    if (this.#readingsSinceJoin <= skippedReadings) this.#opens.clear();
    const servers = mapValues(readings, ({ open }, name) => {
      const opens = [...(this.#opens.get(name) ?? []), open].slice(-keptReadings);
      const floor = Math.min(...opens);
      return { opens, floor, fall: deepestFall(opens), backlog: open - floor };
    });
    this.#opens = mapValues(servers, ({ opens }) => opens);
    const sort = (key: 'fall' | 'backlog' | 'floor'): readonly number[] =>
      [...servers.values()].map((server) => server[key]).sort((a, b) => a - b);
    const [backlogs, lower, upper] = [sort('backlog'), (servers.size - 1) >> 1, servers.size >> 1];
    const usualBacklog = ((backlogs[lower] ?? 0) + (backlogs[upper] ?? 0)) / 2;
    const floors = sort('floor');
    const [lowestFloor, drift] = [floors[0] ?? 0, idleDrift * (floors.at(-1) ?? 0)];
    const tolerance = Math.max(minTolerance, drift, 1.25 * usualBacklog + (sort('fall')[lower] ?? 0) / 2);
    return mapValues(servers, ({ floor, fall, backlog }) => {
      // n requests in flight swing by about 3√n. The usual fall does not show that if most servers fail fast.
      const seenSwing = Math.min(fall, 3 * Math.sqrt(floor - lowestFloor));
      const swing = this.#readingsSinceJoin > fewReadings ? seenSwing : 3 * Math.sqrt(floor);
      return Math.min(1, (tolerance + swing) / (backlog + 1));
    });
  }
}

/** A count that swings by chance falls as far as it rises, and that of a hung server only rises. */
function deepestFall(counts: readonly number[]): number {
  let [peak, fall] = [0, 0];
  for (const count of counts) [peak, fall] = [Math.max(peak, count), Math.max(fall, peak - count)];
  return fall;
}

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
