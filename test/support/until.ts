import { setTimeout as sleep } from 'node:timers/promises';
import { inspect } from 'node:util';

export type Condition<T> = () => Promise<T | false | undefined> | T | false | undefined;

export interface UntilOptions {
  /** Three minutes by default, which only a failing test waits. */
  readonly timeoutMs?: number;
  /** By default it grows with the wait, and with what a poll costs: see `defaultIntervalMs`. */
  readonly intervalMs?: number;
  /** Whether an error of the condition means "not yet". By default it ends the wait. */
  readonly retriesErrors?: boolean;
  /** What a failure shows, such as a log. By default it is the last result or error of the condition. */
  readonly seen?: () => unknown;
  /** Replaces the interval, for other timers than the usual ones. */
  readonly pause?: () => Promise<unknown>;
  /** Delays the failure until another clock has reached its limit too. */
  readonly mayGiveUp?: () => boolean;
}

/**
 * Polls until the condition returns a truthy value, and returns that.
 * @param what completes "Waited in vain until"
 */
export async function until<T>(
  what: string,
  condition: Condition<T>,
  options: UntilOptions = {},
): Promise<T> {
  const { timeoutMs = 180_000, intervalMs, retriesErrors, seen, pause, mayGiveUp = () => true } = options;
  const startMs = performance.now();
  for (;;) {
    const pollStartMs = performance.now();
    let last: unknown;
    try {
      const result = await condition();
      if (result) return result;
      last = result;
    } catch (error) {
      if (!retriesErrors) throw error;
      last = error;
    }
    const waitedMs = performance.now() - startMs;
    if (waitedMs > timeoutMs && mayGiveUp()) {
      if (seen) last = await seen();
      const text =
        typeof last === 'string' || last instanceof Error ? String(last) : inspect(last, { depth: 6 });
      throw new Error(`Waited ${timeoutMs} ms in vain until ${what}. Last seen: ${text}`);
    }
    await (pause?.() ?? sleep(intervalMs ?? defaultIntervalMs(waitedMs, performance.now() - pollStartMs)));
  }
}

/** In the lab, a pause is free, but a poll that starts a program is not. So polls get a fifth of a long wait. */
function defaultIntervalMs(waitedMs: number, pollMs: number): number {
  return Math.max(Math.min(30 + waitedMs / 10, 250), Math.min(4 * pollMs, waitedMs / 2, 2000));
}

/** Measures a wait in milliseconds. Its interval does not grow, because that would blur the result. */
export async function timeUntil(
  what: string,
  condition: Condition<boolean>,
  options?: UntilOptions,
): Promise<number> {
  const startMs = performance.now();
  await until(what, condition, { intervalMs: 30, ...options });
  return Math.round(performance.now() - startMs);
}
