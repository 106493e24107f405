import type { Member } from '../member/member.ts';

/**
 * Detects whether computed weights do harm, that is, whether clients wait longer than they would with the start
 * weights. Both are compared at the same moment, so a change in traffic does not matter. After a minute of harm, the
 * start weights are used for five minutes, and for twice as long on each recurrence.
 */
export class PoolGuard {
  #worseSinceMs: number | undefined;
  #suspendedUntilMs = -Infinity;
  #suspensionMs = firstSuspensionMs;

  /** @returns whether the start weights are to be used */
  evaluate(members: readonly Member[], nowMs: number): boolean {
    if (nowMs < this.#suspendedUntilMs) return true;
    if (!isWorse(members, nowMs)) {
      this.#worseSinceMs = undefined;
      return false;
    }
    this.#worseSinceMs ??= nowMs;
    if (nowMs - this.#worseSinceMs < toleratedMs) return false;
    this.#worseSinceMs = undefined;
    this.#suspendedUntilMs = nowMs + this.#suspensionMs;
    this.#suspensionMs = Math.min(maxSuspensionMs, 2 * this.#suspensionMs);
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
  return sums.byLevel / sums.levels > maxSlowdown * (sums.byStart / sums.starts);
}

const maxSlowdown = 1.2;
const toleratedMs = 60_000;
const firstSuspensionMs = 300_000;
const maxSuspensionMs = 6 * 3_600_000;
