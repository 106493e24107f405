import { rm } from 'node:fs/promises';
import type { Logger } from '#base';
import { writeFileAtomicallyAsync, recordWriteResult } from '#runtime';
import { DelayedWriter, minRewriteDelayMs } from './delayed-writer.ts';

/**
 * The file is written once it has had no change for this long, and at the latest after `longestDelayMs`. A large file
 * waits longer (`minRewriteDelayMs`).
 */
const quietMs = 1000;
const longestDelayMs = 5000;

export interface DebouncedFileOptions<State> {
  readonly path: string;
  readonly isSame: (a: State, b: State) => boolean;
  /** Serializes the state in chunks, so that the event loop can run in between. */
  readonly format: (state: State) => Iterable<string>;
  /** Whether to delete the file when a write fails, because a stale file is worse than none. @default false */
  readonly isRemovedOnFailure?: boolean;
  readonly logger: Pick<Logger, 'warn'>;
  /** Logged when a write fails. */
  readonly failureMessage: string;
}

/** A file with debounced writes. Only the next process reads it, so kernel changes never wait for it. */
export class DebouncedFile<State> {
  readonly #options: DebouncedFileOptions<State>;
  readonly #writer = new DelayedWriter<State>({
    write: (state) => this.#save(state),
    delays: () => {
      const minDelayMs = minRewriteDelayMs(this.#savedLength);
      return { quietMs: Math.max(quietMs, minDelayMs), maxDelayMs: Math.max(longestDelayMs, minDelayMs) };
    },
  });
  #last: State | undefined;
  #savedLength = 0;
  #isFailing = false;

  constructor(options: DebouncedFileOptions<State>) {
    this.#options = options;
  }

  /** Saves the state soon, unless it is the last saved one. */
  saveSoon(state: State): void {
    if (this.#last !== undefined && this.#options.isSame(state, this.#last)) return;
    this.#last = state;
    this.#writer.writeSoon(state);
  }

  /** Writes a pending state now. */
  flush(): Promise<void> {
    return this.#writer.flush();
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
  async #save(state: State): Promise<boolean> {
    const { path, logger, failureMessage, isRemovedOnFailure = false } = this.#options;
    try {
      await writeFileAtomicallyAsync(path, this.#formatAndMeasure(state));
      this.#isFailing = false;
      recordWriteResult(path);
    } catch (error) {
      recordWriteResult(path, error);
      // This is logged once, because the write is repeated and the disk may be full.
      if (!this.#isFailing) logger.warn(failureMessage, { error });
      this.#isFailing = true;
      // Deleting works on a full disk. On a read-only one it fails like the write, which was logged.
      if (isRemovedOnFailure) await rm(path).catch(() => {});
    }
    return !this.#isFailing;
  }
}
