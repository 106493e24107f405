import type { Member } from '../member/member.ts';

/**
 * Detects whether computed weights do harm, that is, whether clients wait longer than they would with the start
 * weights. Both are compared at the same moment, so a change in traffic does not matter. After a minute of harm, the
 * start weights are used for five minutes, and for twice as long on each recurrence.
 */
export class PoolGuard {
  #worseSinceMs: number | undefined;
  #restUntilMs = -Infinity;
  #restMs = firstRestMs;

  /** @returns whether the start weights are to be used */
  evaluate(members: readonly Member[], nowMs: number): boolean {
    if (nowMs < this.#restUntilMs) return true;
    if (!isWorse(members, nowMs)) {
      this.#worseSinceMs = undefined;
      return false;
    }
    this.#worseSinceMs ??= nowMs;
    if (nowMs - this.#worseSinceMs < patienceMs) return false;
    this.#worseSinceMs = undefined;
    this.#restUntilMs = nowMs + this.#restMs;
    this.#restMs = Math.min(longestRestMs, 2 * this.#restMs);
    return true;
  }
}

/** Compares health check response times, or connection durations if there are no checks. */
function isWorse(members: readonly Member[], nowMs: number): boolean {
  const sums = { byLevel: 0, levels: 0, byStart: 0, starts: 0 };
  for (const { responses, trace, level } of members) {
    const timeMs = responses.meanMs(nowMs) ?? trace.residenceMs;
    if (timeMs === undefined || level === undefined) return false;
    sums.byLevel += level * timeMs;
    sums.levels += level;
    sums.byStart += trace.start * trace.factor * timeMs;
    sums.starts += trace.start * trace.factor;
  }
  return sums.byLevel / sums.levels > mostWorse * (sums.byStart / sums.starts);
}

const mostWorse = 1.2;
const patienceMs = 60_000;
const firstRestMs = 300_000;
const longestRestMs = 6 * 3_600_000;
