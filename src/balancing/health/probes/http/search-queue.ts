import type { Timers } from '#base';

/** Runs one time slice of a search, and queues itself again if it needs another. */
type Slice = () => void;

/**
 * Queues the pattern searches in HTTP bodies that need more than one time slice. The event loop runs between any two
 * slices, however many searches are waiting, so they delay no other probe.
 */
export class SearchQueue {
  static readonly #byTimers = new WeakMap<Timers, SearchQueue>();
  readonly #timers: Timers;
  readonly #waiting = new Set<Slice>();
  #isScheduled = false;

  /** The queue of the thread that has these timers. */
  static of(timers: Timers): SearchQueue {
    const queue = SearchQueue.#byTimers.get(timers) ?? new SearchQueue(timers);
    SearchQueue.#byTimers.set(timers, queue);
    return queue;
  }

  private constructor(timers: Timers) {
    this.#timers = timers;
  }

  /** A search that is already queued keeps its position. */
  add(slice: Slice): void {
    this.#waiting.add(slice);
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isScheduled || this.#waiting.size === 0) return;
    this.#isScheduled = true;
    this.#timers.after(0, () => {
      this.#isScheduled = false;
      const [slice] = this.#waiting;
      if (slice === undefined) return;
      this.#waiting.delete(slice);
      slice();
      this.#schedule();
    });
  }
}
