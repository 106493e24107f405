import type { Clock, Timers } from '#base';

const sampleMs = 500;
/** Long enough for a liveness probe that runs every few seconds to see each pause. */
const rememberedMs = 10_000;

/**
 * Measures how long the event loop was blocked, by our own work, missing CPU or a stopped process: a timer is due
 * twice a second, and its delay is the time for which timers and responses waited.
 */
export class EventLoopWatch {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #timers: Timers;
  readonly #observe: (lagSeconds: number) => void;
  /** The pauses within `rememberedMs`, oldest first. */
  #pauses: { readonly endedMs: number; readonly lastedMs: number }[] = [];
  #dueMs = 0;
  #cancel: (() => void) | undefined;

  /** @param observe gets each measured delay, in seconds. */
  constructor(
    time: { readonly clock: Pick<Clock, 'monotonicMs'>; readonly timers: Timers },
    observe: (lagSeconds: number) => void = () => {},
  ) {
    this.#clock = time.clock;
    this.#timers = time.timers;
    this.#observe = observe;
  }

  start(): void {
    if (this.#cancel === undefined) this.#sample();
  }

  stop(): void {
    this.#cancel?.();
    this.#cancel = undefined;
  }

  /** The longest pause of the last ten seconds, including one that still lasts. */
  longestPauseMs(): number {
    const nowMs = this.#clock.monotonicMs();
    const currentPauseMs = this.#cancel === undefined ? 0 : nowMs - this.#dueMs;
    return this.#pauses
      .filter(({ endedMs }) => nowMs - endedMs <= rememberedMs)
      .reduce((longest, { lastedMs }) => Math.max(longest, lastedMs), Math.max(0, currentPauseMs));
  }

  #sample(): void {
    this.#dueMs = this.#clock.monotonicMs() + sampleMs;
    this.#cancel = this.#timers.after(sampleMs, () => {
      const nowMs = this.#clock.monotonicMs();
      const lastedMs = Math.max(0, nowMs - this.#dueMs);
      this.#pauses = this.#pauses.filter(({ endedMs }) => nowMs - endedMs <= rememberedMs);
      this.#pauses.push({ endedMs: nowMs, lastedMs });
      this.#observe(lastedMs / 1000);
      this.#sample();
    });
  }
}
