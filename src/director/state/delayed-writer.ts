export interface DelayedWriterOptions<State> {
  /** @returns whether the state was written. It reports its own errors. */
  readonly write: (state: State) => boolean | Promise<boolean>;
  /** A write follows after `quietMs` without a change, and at the latest after `maxDelayMs`. */
  readonly delays: () => { readonly quietMs: number; readonly maxDelayMs: number };
}

const retryMs = 5000;

/**
 * Returns the least delay before a file of this length is replaced, which allows 1 MB a second. The files of 100,000
 * real servers would otherwise keep a core and the disk busy for as long as pods change.
 */
export function minRewriteDelayMs(length: number): number {
  return length / 1000;
}

/**
 * Writes only the newest state of a burst, one write at a time, and repeats a failed write until it succeeds. Its timers
 * keep no process alive, so call `flush` before the end.
 */
export class DelayedWriter<State> {
  readonly #options: DelayedWriterOptions<State>;
  /** The newest state, until its write has succeeded. */
  #unwritten: { readonly state: State } | undefined;
  #quietTimer: NodeJS.Timeout | undefined;
  #deadlineTimer: NodeJS.Timeout | undefined;
  #writing: Promise<boolean> | undefined;

  constructor(options: DelayedWriterOptions<State>) {
    this.#options = options;
  }

  writeSoon(state: State): void {
    const { quietMs, maxDelayMs } = this.#options.delays();
    this.#unwritten = { state };
    this.#setQuietTimer(quietMs);
    this.#deadlineTimer ??= setTimeout(() => void this.#write(), maxDelayMs).unref();
  }

  /** Writes a waiting state now, and does not repeat that write. */
  async flush(): Promise<void> {
    const unwritten = this.#unwritten;
    await this.#write();
    if (this.#unwritten === unwritten) this.cancel();
  }

  /** Forgets a waiting state. A write that has begun goes on. */
  cancel(): void {
    this.#clearTimers();
    this.#unwritten = undefined;
  }

  async #write(): Promise<void> {
    while (this.#writing !== undefined) await this.#writing;
    this.#clearTimers();
    const unwritten = this.#unwritten;
    if (unwritten === undefined) return;
    const result = this.#options.write(unwritten.state);
    const isWritten = result instanceof Promise ? await (this.#writing = result) : result;
    this.#writing = undefined;
    if (this.#unwritten !== unwritten) return;
    if (isWritten) this.#unwritten = undefined;
    else this.#setQuietTimer(Math.max(retryMs, this.#options.delays().maxDelayMs));
  }

  #setQuietTimer(delayMs: number): void {
    clearTimeout(this.#quietTimer);
    this.#quietTimer = setTimeout(() => void this.#write(), delayMs).unref();
  }

  #clearTimers(): void {
    clearTimeout(this.#quietTimer);
    clearTimeout(this.#deadlineTimer);
    this.#deadlineTimer = undefined;
  }
}
