/** Replaces the timers of this thread, so that the product's own loop runs on the model's time. */
import { syncBuiltinESMExports } from 'node:module';
import promises from 'node:timers/promises';

const realSetImmediate = setImmediate;
/** Shorter waits are exact. Longer ones end with a tick, so that a quiet time costs few reconciles. */
const exactMs = 100;
const startMs = Date.UTC(2030, 0, 1);

class Timer {
  readonly dueMs: number;
  readonly isExact: boolean;
  readonly run: () => void;

  constructor(run: () => void, delayMs: number) {
    this.run = run;
    this.dueMs = clock.nowMs + Math.max(1, Math.ceil(delayMs));
    this.isExact = delayMs <= exactMs;
  }

  unref(): this {
    return this;
  }
}

const timers = new Set<Timer>();

/** Resolves when nothing runs any more, since all that the product awaits is in memory. */
export const idle = () => new Promise((resolve) => realSetImmediate(resolve));

export const clock = {
  nowMs: startMs,
  wallMs: () => clock.nowMs,
  monotonicMs: () => clock.nowMs,

  after(delayMs: number, run: () => void): () => void {
    const timer = setTimeout(run, delayMs);
    return () => clearTimeout(timer);
  },

  reset(): void {
    timers.clear();
    clock.nowMs = startMs;
  },

  /** Runs the timers of one tick. */
  async advance(byMs: number): Promise<void> {
    const endMs = clock.nowMs + byMs;
    for (;;) {
      await idle();
      let [next, nextMs] = [undefined, Infinity];
      for (const timer of timers) {
        const atMs = timer.isExact ? timer.dueMs : Math.max(timer.dueMs, endMs);
        if (atMs < nextMs) [next, nextMs] = [timer, atMs];
      }
      clock.nowMs = Math.max(clock.nowMs, Math.min(nextMs, endMs));
      if (nextMs > endMs) return;
      timers.delete(next);
      next.run();
    }
  },
};

export function takeOverTimers(): void {
  globalThis.setTimeout = (run, delayMs = 0) => {
    const timer = new Timer(run, delayMs);
    timers.add(timer);
    return timer;
  };
  globalThis.clearTimeout = (timer) => timers.delete(timer);
  globalThis.setImmediate = queueMicrotask;
  promises.setTimeout = (delayMs) => new Promise((resolve) => setTimeout(resolve, delayMs));
  syncBuiltinESMExports();
}
