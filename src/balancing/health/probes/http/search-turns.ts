import type { Timers } from '#base';

/** Runs one time slice of a search, and queues itself again if it needs another. */
type Turn = () => void;

/**
 * Queues the searches that need more than one time slice. The event loop runs between any two slices, however many
 * searches are waiting, so they delay no other probe.
 */
export class SearchTurns {
  static readonly #ofTimers = new WeakMap<Timers, SearchTurns>();
  readonly #timers: Timers;
  readonly #waiting = new Set<Turn>();
  #isDue = false;

  /** The queue of the thread that has these timers. */
  static of(timers: Timers): SearchTurns {
    const turns = SearchTurns.#ofTimers.get(timers) ?? new SearchTurns(timers);
    SearchTurns.#ofTimers.set(timers, turns);
    return turns;
  }

  private constructor(timers: Timers) {
    this.#timers = timers;
  }

  /** A search that is already queued keeps its position. */
  add(turn: Turn): void {
    this.#waiting.add(turn);
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isDue || this.#waiting.size === 0) return;
    this.#isDue = true;
    this.#timers.after(0, () => {
      this.#isDue = false;
      const [turn] = this.#waiting;
      if (turn === undefined) return;
      this.#waiting.delete(turn);
      turn();
      this.#schedule();
    });
  }
}
