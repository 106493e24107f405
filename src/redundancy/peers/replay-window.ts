/** Datagrams may overtake each other by this many, because they arrive on two sockets. */
const windowSize = 1024;

/**
 * Protects against replays: it admits each message counter of a director's session at most once. A session is one run
 * of that director.
 */
export class ReplayWindow {
  readonly session: string;
  /** The highest admitted counter for each value of `counter % slots`. */
  readonly #highest = new Float64Array(windowSize);
  #maxRejectedCounter: number;
  #lastResponseCounter: number;

  /**
   * @param counter the counter of the challenge response that has proven the session. Earlier messages may be replays.
   */
  constructor(session: string, counter: number) {
    this.session = session;
    this.#maxRejectedCounter = this.#lastResponseCounter = counter;
  }

  admit(counter: number): boolean {
    const slot = counter % windowSize;
    if (counter <= Math.max(this.#maxRejectedCounter, this.#highest[slot] ?? 0)) return false;
    this.#highest[slot] = counter;
    return true;
  }

  /**
   * Notes a further challenge response. From now on, messages older than the previous response are not admitted,
   * because somebody has held them back.
   */
  recordResponse(counter: number): void {
    this.#maxRejectedCounter = this.#lastResponseCounter;
    this.#lastResponseCounter = Math.max(this.#lastResponseCounter, counter);
  }
}
