import type { Clock, PausableWork } from '#base';

/** The longest time for which other work in the process has to wait. */
const sliceMs = 4;

/** Splits long work: `await eventLoop.yieldWhenDue()` in its loop lets other work run after every 4 ms. */
export class EventLoopYield {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  #beganMs: number;

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
    this.#beganMs = clock.monotonicMs();
  }

  /** Runs a generator to its end. Each of its `yield`s marks a point at which other work may run. */
  async run<Result>(work: PausableWork<Result>): Promise<Result> {
    for (;;) {
      const step = work.next();
      if (step.done === true) return step.value;
      await this.yieldWhenDue();
    }
  }

  async yieldWhenDue(): Promise<void> {
    if (this.#clock.monotonicMs() - this.#beganMs < sliceMs) return;
    await new Promise((resolve) => setImmediate(resolve));
    this.#beganMs = this.#clock.monotonicMs();
  }
}
