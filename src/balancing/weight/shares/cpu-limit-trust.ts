import { crossZoneDelayMs, type PoolResponseTimes, type ResponseTime } from './confirm-shares.ts';
import type { Pool } from '../member/member.ts';

/**
 * How well CPU limits predict the capacity of the servers of a pool, from 0 (not at all) to 1 (fully). A server's start
 * share is its weight relative to the mean before any load is known, and normally follows its CPU limit. A server is
 * large if that share is above 1.
 *
 * A server with more cores responds at least as fast as a small one, if it can use them. If the large servers respond
 * more slowly, the program is single-threaded, or the nodes have no room. That is a property of the whole pool: it
 * shows sooner than on any one server, needs no metrics, and holds for the next pod too.
 */
export class CpuLimitTrust {
  #trust = 1;

  /** Returns the fraction of each server's start share that counts; 1 for the smallest server. */
  usableFractions({ shares: { start, origin } }: Pool): readonly number[] {
    const smallest = Math.min(...start);
    return start.map((share) => (origin === 'CpuLimits' ? (share / smallest) ** (this.#trust - 1) : 1));
  }

  /**
   * Adjusts the trust from the response times of connections. If connections are long (`areLong`), those of health
   * checks (`probes`) count too.
   * @param steps the time since the last call, in units of the usual period of 5 s
   */
  learn(pool: Pool, { connections = [], probes, areLong }: PoolResponseTimes, steps: number): void {
    const { start } = pool.shares;
    const logShareSpread = Math.log(Math.max(...start) / Math.min(...start));
    if (logShareSpread < minSpread) return;
    const slownessOfLarge =
      measureSlownessOfLarge(pool, connections) +
      (areLong ? probeGain * measureSlownessOfLarge(pool, probes) : 0);
    const excessSlowness = Math.max(
      -maxRise,
      Math.min(maxFall, slownessOfLarge + lostShareGain * measureLostShare(pool) - recoveryPerStep),
    );
    this.#trust = Math.max(0, Math.min(1, this.#trust - (gain * steps * excessSlowness) / logShareSpread));
  }
}

/** The log ratio of the response times of a typical large and a typical small server, beyond what chance explains. */
function measureSlownessOfLarge(
  { members, shares: { start } }: Pool,
  times: readonly ResponseTime[],
): number {
  // `active` is the mean number of open connections of a server.
  const measuredServers = times.flatMap(({ ms, sampleCount, active = Infinity }, index) => {
    if (ms === undefined) return [];
    const isLarge = isLargeAt(start, index);
    // `speed` is that of the server's CPU, relative to a typical one. On a slow CPU each request takes longer, which
    // the server's capacity estimate already reflects.
    const speed = isLarge ? Math.min(1, members[index]?.weightTrace.speed ?? 1) : 1;
    return [{ isLarge, ms: ms * speed + crossZoneDelayMs, sampleCount, active }];
  });
  const [large, small] = [true, false].map((isLarge) => {
    const sorted = measuredServers
      .filter((server) => server.isLarge === isLarge)
      .toSorted((a, b) => a.ms - b.ms);
    return sorted[Math.floor((sorted.length - 1) / 2)];
  });
  if (large === undefined || small === undefined) return 0;
  const logRatio = Math.log(large.ms / small.ms);
  const logRatioByChance = 1 / Math.sqrt(large.sampleCount + 1);
  if (logRatio <= 0) return Math.min(0, logRatio + logRatioByChance);
  // Requests that do not overlap need no second core.
  return Math.max(0, Math.min(logRatio - logRatioByChance, Math.log(large.active)));
}

/**
 * Large servers may each have lost a part of their share for slow responses; `confirmedFraction` is the part that is
 * left. This returns the log ratio of what a typical small and a typical large server have left. The loss makes large
 * servers respond faster, and so would hide the slowness that `measureSlownessOfLarge` looks for.
 */
function measureLostShare({ members, shares: { start } }: Pool): number {
  const [large = 1, small = 1] = [true, false].map((isLarge) => {
    const group = members.filter((_, index) => isLargeAt(start, index) === isLarge);
    return group.map(({ confirmedFraction }) => confirmedFraction).toSorted((a, b) => a - b)[
      Math.floor(group.length / 2)
    ];
  });
  return Math.max(0, Math.log(small / large));
}

function isLargeAt(start: readonly number[], index: number): boolean {
  return (start[index] ?? 1) > 1;
}

/** The trust stays unchanged if the log ratio of the largest and the smallest start share is below this. */
const minSpread = 0.1;
/**
 * If large servers take twice as long as small ones, the largest server loses a tenth of its share against the smallest
 * in each step.
 */
const gain = 0.15;
/**
 * How much the response times of health checks count if connections are long. Such connections send their requests
 * later, so the checks are an early signal.
 */
const probeGain = 2;
/** How much the result of `measureLostShare` counts beside the slowness. */
const lostShareGain = 0.5;
/**
 * `maxFall` and `maxRise` limit the log ratio by which one step lowers or raises the trust, before `gain` is applied.
 */
const maxFall = 3;
const maxRise = 1;
/** Unless response times speak against them, CPU limits count fully again within half an hour. */
const recoveryPerStep = 0.03;
