/**
 * How many cores a server really uses, and with how many requests in work.
 *
 * A limit of four cores says nothing if the program has one thread, or if the node has no room. Requests then wait while the
 * CPU metric shows cores to spare.
 */
export class CoreUse {
  #samples = 0;
  #used = 0;
  #active = 0;
  #perSecond = 0;
  #looks = 0;

  learn({ used, active, perSecond, looks }: Sample): void {
    if (used < leastUsed) return;
    const part = Math.max(slowGain, 1 / ++this.#samples);
    this.#used += part * (used - this.#used);
    this.#active += part * (active - this.#active);
    this.#perSecond += part * (perSecond - this.#perSecond);
    this.#looks = looks / part;
  }

  reset(): void {
    this.#samples = 0;
  }

  /** How long a request waits for something other than a core, if all cores can be used; undefined: not known. */
  waitSeconds(cores: number, hidden: number): number | undefined {
    if (this.#samples === 0 || this.#used === 0 || this.#perSecond === 0) return undefined;
    return Math.max(0, this.#active - expectedActive(this.#used * hidden, cores)) / this.#perSecond;
  }

  /**
   * The number of cores with which so many requests would be in work, up to a limit.
   *
   * @param hidden how much more CPU it uses than its metric shows, as a factor
   * @param usualWait seconds that requests wait for other reasons
   */
  usableCores(limit: number, hidden: number, usualWait: number): number {
    if (this.#samples === 0 || this.#used === 0) return limit;
    // With little load, hardly any request waits, and a few that meet by chance would look like missing cores.
    const byChance = 0.5 * Math.sqrt(this.#active / this.#looks);
    return findCores(this.#used * hidden, this.#active - usualWait * this.#perSecond - byChance, limit);
  }
}

interface Sample {
  /** Busy cores. */
  readonly used: number;
  /** Mean number of requests in work. */
  readonly active: number;
  /** How many are done in a second, in any unit that all servers share. */
  readonly perSecond: number;
  /** How often requests in work were counted; Infinity: their number follows from health checks. */
  readonly looks: number;
}

function findCores(used: number, active: number, limit: number): number {
  if (active <= expectedActive(used, limit)) return limit;
  let [low, high] = [used, limit];
  for (let step = 0; step < 12; step++) {
    const middle = (low + high) / 2;
    if (expectedActive(used, middle) > active) low = middle;
    else high = middle;
  }
  return high;
}

/** Requests in work while so many of the cores are busy, if they come at random: Sakasegawa's approximation. */
function expectedActive(used: number, cores: number): number {
  const part = used / cores;
  if (part >= 1) return Infinity;
  if (cores <= 1) return part / (1 - part);
  return used + part ** Math.sqrt(2 * (cores + 1)) / (1 - part);
}

const slowGain = 0.2;
/** With less work, requests do not meet, and one core is as good as four. */
const leastUsed = 0.3;
