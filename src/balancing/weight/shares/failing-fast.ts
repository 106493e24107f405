import type { PoolMember } from '../member/member.ts';
import { toResponseTimes, summarizeConnectionTimes, type ConnectionStats } from './connection-stats.ts';

/**
 * Finds servers that are probably failing, because they respond too fast. The baseline is the time that the fastest
 * quarter of the pool needs, and a server below a fifth of it counts as failing. The baseline is remembered, because
 * half of the pool may fail at once. If all servers are that fast, their time becomes the new baseline.
 */
export class FastFailureDetector {
  #baselineMs = 0;
  #samples = 0;

  /**
   * Sets `isFailingFast` of each member.
   *
   * @param steps the time since the last call, in units of the usual period of 5 s
   * @returns the statistics, with an ordinary connection time for failing servers, which would otherwise make the
   * others look slow
   */
  evaluate(
    members: readonly PoolMember[],
    connectionStats: readonly ConnectionStats[],
    steps: number,
  ): readonly ConnectionStats[] {
    const times = toResponseTimes(connectionStats);
    // The connection time of the fastest quarter of the servers.
    const shortMs = summarizeConnectionTimes(connectionStats)?.shortMs;
    const slowestMs = Math.max(...times.map(({ ms = 0 }) => ms));
    const baselineMs = Math.min(Math.max(this.#baselineMs, shortMs ?? 0), slowestMs);
    for (const [index, member] of members.entries()) {
      const { ms = Infinity, completions = 0, active = 0 } = times[index] ?? {};
      // Directors sample once a second. If only a few open connections are expected, seeing none may be chance.
      const hasEnoughSamples = (completions * baselineMs) / 1000 > minExpectedOpen;
      // Next to servers with a backlog, a healthy one looks fast too.
      const hasNoQueue = active < maxActiveWithoutQueue || ms < 2 * networkNoiseMs;
      member.isFailingFast =
        hasEnoughSamples && hasNoQueue && failFastRatio * (ms + networkNoiseMs) < baselineMs;
    }
    if (shortMs !== undefined && !members.some(({ isFailingFast }) => isFailingFast))
      this.#remember(shortMs, steps);
    const connectionTimeMs = Math.min(healthyRatio * baselineMs, slowestMs);
    return connectionStats.map((stats, index) =>
      members[index]?.isFailingFast === true ? { ...stats, connectionTimeMs } : stats,
    );
  }

  #remember(shortMs: number, steps: number): void {
    const change = shortMs - this.#baselineMs;
    if (++this.#samples <= firstSamples) this.#baselineMs += change / this.#samples;
    // An overload must not become the baseline at once.
    else this.#baselineMs += gain * steps * Math.min(change, this.#baselineMs + networkNoiseMs);
  }
}

/** A server counts as failing if it responds this many times faster than the baseline. */
const failFastRatio = 5;
/**
 * A failing server is given this multiple of the baseline as its connection time, which is that of a server that is not
 * overloaded.
 */
const healthyRatio = 2;
/** A server is evaluated only if it would have more connections open than this, on average, at the baseline's time. */
const minExpectedOpen = 3;
/** Differences below this are network noise. */
const networkNoiseMs = 1;
/** A server with a lower mean of open connections has no queue. */
const maxActiveWithoutQueue = 0.5;
/** The baseline is the plain mean of this many first samples, and then a moving average with `gain`. */
const firstSamples = 6;
/** The baseline adapts within four minutes. */
const gain = 0.02;
