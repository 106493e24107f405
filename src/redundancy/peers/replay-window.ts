/** Datagrams may overtake each other by this many, because they arrive on two sockets. */
const slots = 1024;

/** Admits each counter of one session at most once. */
export class ReplayWindow {
  readonly session: string;
  /** The highest counter that was admitted, for each remainder. */
  readonly #highest = new Float64Array(slots);
  #floor: number;
  #renewed: number;

  /** @param counter that of the response which has proven the session. Earlier envelopes may be replays. */
  constructor(session: string, counter: number) {
    this.session = session;
    this.#floor = this.#renewed = counter;
  }

  admit(counter: number): boolean {
    const slot = counter % slots;
    if (counter <= Math.max(this.#floor, this.#highest[slot] ?? 0)) return false;
    this.#highest[slot] = counter;
    return true;
  }

  /** Notes a further response. What is older than the previous one was held back, and is no longer admitted. */
  renew(counter: number): void {
    this.#floor = this.#renewed;
    this.#renewed = Math.max(this.#renewed, counter);
  }
}
