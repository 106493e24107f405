import type { Clock } from '#base';

/** The API server reports its time in whole seconds, and a response takes time to arrive. */
const toleranceMs = 3000;

/**
 * The API server's wall-clock time, which is the same for every process that writes to the cluster. It is this host's
 * time until a response shows that the two differ. The host's clock may be hours off or may be stepped; only its monotonic clock
 * matters then.
 */
export class ServerClock implements Clock {
  readonly #host: Clock;
  /** The offset from the monotonic clock to the server's wall-clock time. */
  #offsetMs: number | undefined;

  constructor(host: Clock) {
    this.#host = host;
  }

  /** @param date the `Date` header of a response that has just arrived */
  observeDate(date: string | undefined): void {
    const serverMs = Date.parse(date ?? '');
    if (Number.isNaN(serverMs) || Math.abs(serverMs - this.wallMs()) <= toleranceMs) return;
    this.#offsetMs = serverMs - this.monotonicMs();
  }

  monotonicMs(): number {
    return this.#host.monotonicMs();
  }

  wallMs(): number {
    return this.#offsetMs === undefined ? this.#host.wallMs() : this.monotonicMs() + this.#offsetMs;
  }
}
