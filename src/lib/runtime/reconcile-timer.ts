export interface ReconcileTimerOptions {
  /** @returns false if the reconcile failed, in which case pending wake-ups wait until the next one is due */
  readonly run: () => Promise<boolean>;
  /** Returns the delay until the next periodic reconcile. */
  readonly nextInMs: () => number;
}

const minWaitMs = 10;

/** Runs one reconcile at a time: at once after a wake-up, and otherwise when the next one is due. */
export class ReconcileTimer {
  readonly #options: ReconcileTimerOptions;
  #timer: NodeJS.Timeout | undefined;
  #running: Promise<void> | undefined;
  #isWakePending = false;
  #isStopped = false;

  constructor(options: ReconcileTimerOptions) {
    this.#options = options;
  }

  /** Waits for the first reconcile and then continues until `stop`. @throws the error of the first reconcile */
  async start(firstReconcile: () => Promise<void>): Promise<void> {
    // A wake-up during the first reconcile waits for its end.
    const running = firstReconcile();
    this.#running = running.catch(() => {});
    try {
      await running;
    } finally {
      this.#running = undefined;
    }
    if (this.#isWakePending) this.wake();
    else this.#schedule();
  }

  /** Requests a reconcile as soon as possible. All calls during a reconcile are coalesced into one more. */
  wake(): void {
    if (this.#isStopped) return;
    this.#isWakePending = true;
    if (this.#running !== undefined) return;
    clearTimeout(this.#timer);
    this.#running = this.#runPending().finally(() => {
      this.#running = undefined;
      this.#schedule();
    });
  }

  /** Stops the timer, and resolves when the current reconcile has finished. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    clearTimeout(this.#timer);
    await this.#running;
  }

  async #runPending(): Promise<void> {
    let hasSucceeded = true;
    while (this.#isWakePending && hasSucceeded && !this.#isStopped) {
      this.#isWakePending = false;
      hasSucceeded = await this.#options.run();
    }
  }

  #schedule(): void {
    if (this.#isStopped) return;
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.wake(), Math.max(minWaitMs, this.#options.nextInMs()));
  }
}
