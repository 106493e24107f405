import type { Timers } from '#base';

const tickMs = 25;
/** Timers are never exact; this much delay is ignored. */
const toleranceMs = 10;

/**
 * Measures how long the event loop of this thread was blocked: by our own work, by an overloaded host, or by a stopped
 * process. A timer ticks while the meter is started, and every late tick adds its delay.
 */
export class LagMeter {
  readonly #nowMs: () => number;
  readonly #timers: Timers;
  #totalMs = 0;
  #dueMs = 0;
  #cancel: (() => void) | undefined;

  constructor(nowMs: () => number, timers: Timers) {
    this.#nowMs = nowMs;
    this.#timers = timers;
  }

  /** Never decreases: the difference of two readings is the delay in between. */
  get totalMs(): number {
    // The current tick may be overdue already.
    return this.#totalMs + (this.#cancel === undefined ? 0 : this.#lateness());
  }

  start(): void {
    if (this.#cancel === undefined) this.#tick();
  }

  stop(): void {
    if (this.#cancel === undefined) return;
    this.#totalMs += this.#lateness();
    this.#cancel();
    this.#cancel = undefined;
  }

  #tick(): void {
    this.#dueMs = this.#nowMs() + tickMs;
    this.#cancel = this.#timers.after(tickMs, () => {
      this.#totalMs += this.#lateness();
      this.#tick();
    });
  }

  #lateness(): number {
    const late = this.#nowMs() - this.#dueMs;
    return late > toleranceMs ? late : 0;
  }
}
