import type { Clock, Timers } from '#base';
import type { Urgency } from './stores/view-builder.ts';

/** Events come in bursts, so one decision handles all events within this window. */
const batchWindowMs = 15;
/**
 * The limits of the interval between decisions while users keep changing objects. The interval is a quarter of the time
 * for which the changes have gone on, because each decision has a fixed cost and causes writes.
 */
const userChangeIntervalMs = { min: 50, max: 400 };
/**
 * Changes that no user made are batched longer, so that endpoint updates go first and our own writes come back in the
 * same batch. An endpoint that is added or removed causes four such changes, and each would need a decision.
 */
const backgroundBatchWindowMs = 60;
/** The time from the end of one decision to the next, for changes that no user made. */
const backgroundIntervalMs = 500;
/** The pause after a decision is at least this multiple of its duration, which limits CPU use. */
const pauseFactor = 3;

export interface DecisionTimerOptions {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly decide: () => void;
}

/** Schedules the controller's decisions (runs of `decide`): soon after a change, but rate-limited to bound CPU use. */
export class DecisionTimer {
  readonly #options: DecisionTimerOptions;
  /** Wall-clock time minus monotonic time, measured at construction. */
  readonly #offsetMs: number;
  #pauseUntilMs = 0;
  #decidedMs = Number.NEGATIVE_INFINITY;
  /** The times of the first and the last change in the current burst of changes by users. */
  #burst = { firstMs: 0, lastMs: Number.NEGATIVE_INFINITY };
  #pending: { readonly dueMs: number; readonly cancel: () => void } | undefined;
  #isStopped = false;

  constructor(options: DecisionTimerOptions) {
    this.#options = options;
    this.#offsetMs = options.clock.wallMs() - options.clock.monotonicMs();
  }

  /**
   * Returns the wall-clock time for decisions. It ignores clock steps, which could free a reserved address too early.
   */
  wallMs(): number {
    return this.#options.clock.monotonicMs() + this.#offsetMs;
  }

  get isPending(): boolean {
    return this.#pending !== undefined;
  }

  /** @param urgency `soon` for a change by a user, `later` for others, such as a director's report or our own write */
  onChange(urgency: Urgency): void {
    const nowMs = this.#options.clock.monotonicMs();
    const sinceMs = nowMs - this.#decidedMs;
    if (urgency === 'later')
      return this.wake(Math.max(backgroundBatchWindowMs, backgroundIntervalMs - sinceMs));
    const { min, max } = userChangeIntervalMs;
    const firstMs = nowMs - this.#burst.lastMs > backgroundIntervalMs ? nowMs : this.#burst.firstMs;
    this.#burst = { firstMs, lastMs: nowMs };
    const intervalMs = Math.min(Math.max((nowMs - firstMs) / 4, min), max);
    this.wake(Math.max(batchWindowMs, intervalMs - sinceMs));
  }

  /** Schedules a decision after this delay, unless an earlier one is pending. */
  wake(delayMs: number): void {
    if (this.#isStopped) return;
    const nowMs = this.#options.clock.monotonicMs();
    const dueMs = Math.max(nowMs + delayMs, this.#pauseUntilMs);
    if (this.#pending !== undefined && this.#pending.dueMs <= dueMs) return;
    this.#pending?.cancel();
    const cancel = this.#options.timers.after(dueMs - nowMs, () => {
      this.#pending = undefined;
      const beganMs = this.#options.clock.monotonicMs();
      this.#options.decide();
      const endedMs = this.#options.clock.monotonicMs();
      this.#decidedMs = endedMs;
      this.#pauseUntilMs = Math.max(this.#pauseUntilMs, endedMs + (endedMs - beganMs) * pauseFactor);
    });
    this.#pending = { dueMs, cancel };
  }

  stop(): void {
    this.#isStopped = true;
    this.#pending?.cancel();
  }
}
