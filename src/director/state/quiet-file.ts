import { rm } from 'node:fs/promises';
import type { Logger } from '#base';
import { writeFileAtomically, writeFileAtomicallyAsync } from '#runtime';

/** The file is written after this long without a change, and at the latest after `longestDelayMs`. */
const quietMs = 1000;
const longestDelayMs = 5000;

/**
 * Returns the least delay before a file of this length is replaced, which allows 1 MB a second. The files of 100,000
 * real servers would otherwise keep a core and the disk busy for as long as pods change.
 */
export function rewriteDelayMs(length: number): number {
  return length / 1000;
}

export interface QuietFileOptions<State> {
  readonly path: string;
  readonly isSame: (a: State, b: State) => boolean;
  /** Serializes the state in chunks, so that the event loop can run in between. */
  readonly format: (state: State) => Iterable<string>;
  /** Whether to delete the file when a write fails, because a stale file is worse than none. @default false */
  readonly isRemovedWhenOld?: boolean;
  readonly logger: Pick<Logger, 'warn'>;
  /** Logged when a write fails. */
  readonly failure: string;
}

/** A file with debounced writes. Only the next process reads it, so kernel changes never wait for it. */
export class QuietFile<State> {
  readonly #options: QuietFileOptions<State>;
  #pending: State | undefined;
  #timer: NodeJS.Timeout | undefined;
  #latest: NodeJS.Timeout | undefined;
  #writing: Promise<void> = Promise.resolve();
  #saved: State | undefined;
  #savedLength = 0;
  #isFailing = false;

  constructor(options: QuietFileOptions<State>) {
    this.#options = options;
  }

  /** Saves the state soon, unless it is the last saved one. */
  saveSoon(state: State): void {
    const last = this.#pending ?? this.#saved;
    if (last !== undefined && this.#options.isSame(state, last)) return;
    this.#pending = state;
    clearTimeout(this.#timer);
    const leastMs = rewriteDelayMs(this.#savedLength);
    this.#timer = setTimeout(() => void this.#save(), Math.max(quietMs, leastMs));
    this.#latest ??= setTimeout(() => void this.#save(), Math.max(longestDelayMs, leastMs));
  }

  /** Writes a pending state now. */
  async flush(): Promise<void> {
    // This comes first, or its timer could start another write during the wait.
    const state = this.#takePending();
    await this.#writing;
    if (state === undefined) return;
    const { path, format, logger, failure } = this.#options;
    try {
      writeFileAtomically(path, [...format(state)].join(''));
    } catch (error) {
      this.#saved = undefined;
      logger.warn(failure, { error });
      await this.#removeIfOld();
    }
  }

  /**
   * Deletes a stale file, which works on a full disk. On a read-only disk it fails like the write, which was logged.
   */
  async #removeIfOld(): Promise<void> {
    const { path, isRemovedWhenOld = false } = this.#options;
    if (isRemovedWhenOld) await rm(path).catch(() => {});
  }

  #takePending(): State | undefined {
    clearTimeout(this.#timer);
    clearTimeout(this.#latest);
    this.#timer = undefined;
    this.#latest = undefined;
    const state = this.#pending;
    this.#pending = undefined;
    return state;
  }

  *#formatAndMeasure(state: State): Generator<string> {
    let length = 0;
    for (const chunk of this.#options.format(state)) {
      length += chunk.length;
      yield chunk;
    }
    this.#savedLength = length;
  }

  /** Writes asynchronously, because a disk may need long for a few megabytes, and changes must not wait. */
  async #save(): Promise<void> {
    const state = this.#takePending();
    if (state === undefined) return;
    const { path, logger, failure } = this.#options;
    this.#saved = state;
    const before = this.#writing;
    this.#writing = before.then(async () => {
      try {
        await writeFileAtomicallyAsync(path, this.#formatAndMeasure(state));
        this.#isFailing = false;
      } catch (error) {
        this.#saved = undefined;
        // This is logged once, because every reconcile retries the write and the disk may be full.
        if (!this.#isFailing) logger.warn(failure, { error });
        this.#isFailing = true;
        await this.#removeIfOld();
      }
    });
    await this.#writing;
  }
}
