import type { CountersDocument } from './counters.ts';

/** The fastest of this many responses gives the clock offset. Older ones are dropped, because clocks drift. */
const maxSamples = 60;

/**
 * Maps the monotonic clock of a director to the wall clock of this process. A response arrives a variable time after
 * its counters were read, so the smallest observed difference is the best estimate.
 */
export class DirectorClock {
  #bootId: string | undefined;
  #differences: number[] = [];

  /** @returns the offset to add to this director's `monotonicMs`. */
  offset(
    { bootId, monotonicMs }: Pick<CountersDocument, 'bootId' | 'monotonicMs'>,
    receivedAtMs: number,
  ): number {
    const difference = receivedAtMs - monotonicMs;
    const last = this.#differences.at(-1);
    // After a director restart or a wall clock step, earlier measurements are invalid.
    const isReset = bootId !== this.#bootId || (last !== undefined && Math.abs(difference - last) > jumpMs);
    if (isReset) this.#differences = [];
    this.#bootId = bootId;
    this.#differences.push(difference);
    if (this.#differences.length > maxSamples) this.#differences.shift();
    return Math.min(...this.#differences);
  }
}

/** A larger change of the difference means that a clock was set, because no response takes that long. */
const jumpMs = 5000;
