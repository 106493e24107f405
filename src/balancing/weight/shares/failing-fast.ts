import type { Member } from '../member/member.ts';
import { toResponseTimes, comparePool, type Residence } from './residence.ts';

/**
 * Finds servers that are probably failing because they respond in a fifth of the time of the fastest quarter. That time
 * is remembered, because half of the pool may fail. If all servers are that fast, it becomes the new baseline.
 */
export class FailingFast {
  #baselineMs = 0;
  #samples = 0;

  /**
   * Sets `isFailingFast` of each member.
   *
   * @param steps the time since the last call, in units of the usual period
   * @returns the residences, with an ordinary time for failing servers, which would otherwise make the others look slow
   */
  evaluate(
    members: readonly Member[],
    residences: readonly Residence[],
    steps: number,
  ): readonly Residence[] {
    const times = toResponseTimes(residences);
    const shortMs = comparePool(residences)?.shortMs;
    const slowestMs = Math.max(...times.map(({ ms = 0 }) => ms));
    const baselineMs = Math.min(Math.max(this.#baselineMs, shortMs ?? 0), slowestMs);
    for (const [index, member] of members.entries()) {
      const { ms = Infinity, completions = 0, active = 0 } = times[index] ?? {};
      // Directors sample once a second. If only a few open connections are expected, seeing none may be chance.
      const hasEnoughSamples = (completions * baselineMs) / 1000 > minExpectedOpen;
      // Next to servers with a backlog, a healthy one looks fast too.
      const hasNoQueue = active < maxActive || ms < 2 * networkMs;
      member.isFailingFast = hasEnoughSamples && hasNoQueue && failFastRatio * (ms + networkMs) < baselineMs;
    }
    if (shortMs !== undefined && !members.some(({ isFailingFast }) => isFailingFast))
      this.#remember(shortMs, steps);
    const residenceMs = Math.min(healthyRatio * baselineMs, slowestMs);
    return residences.map((one, index) =>
      members[index]?.isFailingFast === true ? { ...one, residenceMs } : one,
    );
  }

  #remember(shortMs: number, steps: number): void {
    const change = shortMs - this.#baselineMs;
    if (++this.#samples <= firstSamples) this.#baselineMs += change / this.#samples;
    // An overload must not become the baseline at once.
    else this.#baselineMs += gain * steps * Math.min(change, this.#baselineMs + networkMs);
  }
}

const failFastRatio = 5;
/** A server that takes twice as long as the faster quarter is not overloaded. */
const healthyRatio = 2;
const minExpectedOpen = 3;
const networkMs = 1;
const maxActive = 0.5;
const firstSamples = 6;
/** The baseline adapts within four minutes. */
const gain = 0.02;
