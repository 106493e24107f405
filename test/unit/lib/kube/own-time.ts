/**
 * The time of suites that need nothing outside of their process: it stands still while anything happens, and jumps to the
 * next timer when all wait. So a test waits for nothing, and nothing is late on a busy machine.
 *
 * It passes only while somebody waits by a function of this file. On a real API server it is the real time.
 */
import { createHook } from 'node:async_hooks';
import { setTimeout as sleepForReal } from 'node:timers/promises';
import type { Clock, Timers } from '#base';
import { hasRealServer } from '../../../apiserver/server-choice.ts';
import { type Condition, until, type UntilOptions } from '../../../support/until.ts';

interface PendingTimer {
  readonly dueMs: number;
  readonly callback: () => void;
}

/** Limits of time for requests are longer than this. */
const longJumpMs = 500;

class OwnTime implements Clock, Timers {
  readonly #wallStartMs = Date.now();
  readonly #timers = new Set<PendingTimer>();
  #nowMs = 1000;
  #waiting = 0;
  #isPassing = false;
  #nextTurn: PromiseWithResolvers<void> | undefined;

  monotonicMs(): number {
    return this.#nowMs;
  }

  wallMs(): number {
    return this.#wallStartMs + this.#nowMs;
  }

  after(delayMs: number, callback: () => void): () => void {
    const timer = { dueMs: this.#nowMs + delayMs, callback };
    this.#timers.add(timer);
    return () => this.#timers.delete(timer);
  }

  /** Lets time pass until the work is done. */
  async during<Result>(work: Promise<Result>): Promise<Result> {
    this.#waiting++;
    if (!this.#isPassing) void this.#pass();
    try {
      return await work;
    } finally {
      this.#waiting--;
    }
  }

  /** Polls when all is quiet, and whenever time has passed. */
  async until(
    what: string,
    condition: Condition<boolean>,
    { timeoutMs = 120_000, ...options }: UntilOptions = {},
  ): Promise<void> {
    const endMs = this.#nowMs + timeoutMs;
    await quiet();
    await until(what, condition, {
      ...options,
      // Own time passes in a moment, while a busy machine may still be bringing an answer, so real time must pass too.
      timeoutMs: Math.min(timeoutMs, 60_000),
      mayGiveUp: () => this.#nowMs > endMs,
      pause: () => this.#turn(),
    });
  }

  /** Resolves when a timer was due, and all that follows from it is done. */
  #turn(): Promise<void> {
    this.#nextTurn ??= Promise.withResolvers();
    return this.during(this.#nextTurn.promise);
  }

  async #pass(): Promise<void> {
    this.#isPassing = true;
    await quiet();
    while (this.#waiting > 0) {
      const next = [...this.#timers].reduce<PendingTimer | undefined>(
        (first, timer) => (first === undefined || timer.dueMs < first.dueMs ? timer : first),
        undefined,
      );
      if (next === undefined) {
        // Whatever it is that the test waits for, it is outside.
        await sleepForReal(5);
      } else if (next.dueMs - this.#nowMs >= longJumpMs && (await isStillBusy())) {
        // An answer was on its way, and a limit of time would have been reached before it.
        await quiet();
        continue;
      } else {
        this.#nowMs = Math.max(this.#nowMs, next.dueMs);
        this.#timers.delete(next);
        next.callback();
      }
      await quiet();
      if (this.#nextTurn === undefined) continue;
      this.#nextTurn.resolve();
      this.#nextTurn = undefined;
      // Whoever waited for it may have more to do.
      await quiet();
    }
    this.#isPassing = false;
  }
}

const realTime: Clock & Timers & Pick<OwnTime, 'during' | 'until'> = {
  monotonicMs: () => performance.now(),
  wallMs: () => Date.now(),
  after: (delayMs, callback) => {
    const timer = setTimeout(callback, delayMs);
    return () => clearTimeout(timer);
  },
  during: (work) => work,
  until: async (what, condition, options) => {
    // A limit that a test sets is a promise about the product, which only own time can check.
    await until(what, condition, { ...options, timeoutMs: 240_000, intervalMs: 50 });
  },
};

export const time = hasRealServer ? realTime : new OwnTime();

/** For what takes `clock` and `timers`. */
export const ownTime = { clock: time, timers: time };
/** The same where other processes take part. */
export const hostTime = { clock: realTime, timers: realTime };

export function sleep(delayMs: number): Promise<void> {
  return time.during(new Promise((resolve) => void time.after(delayMs, resolve)));
}

/** Resolves when nothing happens any more until a timer is due, by whatever clock. */
export function whenQuiet(): Promise<void> {
  return hasRealServer ? sleepForReal(25) : quiet();
}

/** On a busy machine, a packet between two sockets of this process may need milliseconds. */
async function isStillBusy(): Promise<boolean> {
  const { events } = performance.nodeTiming.uvMetricsInfo;
  await sleepForReal(5);
  return performance.nodeTiming.uvMetricsInfo.events > events;
}

/** Resolves when all that was sent between the sockets of this process has arrived, and all that follows from it is done. */
async function quiet(): Promise<void> {
  let calmTurns = 0;
  while (calmTurns < 3) {
    const { events } = performance.nodeTiming.uvMetricsInfo;
    await new Promise((resolve) => void setImmediate(resolve));
    calmTurns = performance.nodeTiming.uvMetricsInfo.events === events ? calmTurns + 1 : 0;
    if (calmTurns === 3 && isWorking()) calmTurns = 0;
  }
}

/** The calls of `readFile` and `writeFile` in progress, which `getActiveResourcesInfo` omits. */
const fileJobs = new Set<number>();
createHook({
  init(id, type, _trigger, resource) {
    // An FSReqCallback is listed there, and never calls back if its arguments are invalid.
    if (type === 'FSREQCALLBACK' && resource.constructor.name !== 'FSReqCallback') fileJobs.add(id);
  },
  after: (id) => void fileJobs.delete(id),
  trackPromises: false,
}).enable();

/** Whether files are being read, or connections made: that happens outside of the event loop. */
function isWorking(): boolean {
  return fileJobs.size > 0 || process.getActiveResourcesInfo().some((name) => /Req|ConnectWrap/.test(name));
}
