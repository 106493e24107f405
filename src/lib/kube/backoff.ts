export interface BackoffOptions {
  readonly firstMs: number;
  readonly longestMs: number;
  /** After this long without a failure, the next one counts as the first. */
  readonly forgetMs: number;
  /** 0 ≤ random() < 1 */
  readonly random: () => number;
}

/**
 * Delays that double with each failure. They are reset by time, not by success: an API server that serves every list
 * but closes every watch would otherwise get requests without a pause.
 */
export class Backoff {
  readonly #options: BackoffOptions;
  #failures = 0;
  #delayEndMs = Number.NEGATIVE_INFINITY;

  constructor(options: BackoffOptions) {
    this.#options = options;
  }

  /**
   * The delay after a failure at this time: a random value between half of the step and the whole step, so that
   * clients do not all return at once.
   */
  nextDelayMs(nowMs: number): number {
    const { firstMs, longestMs, forgetMs, random } = this.#options;
    if (nowMs - this.#delayEndMs >= forgetMs) this.#failures = 0;
    const step = backoffStepMs(this.#failures, firstMs, longestMs);
    this.#failures++;
    this.#delayEndMs = nowMs + step;
    return step / 2 + (random() * step) / 2;
  }
}

/** @param failures number of failures before this one */
export function backoffStepMs(failures: number, firstMs: number, longestMs: number): number {
  return Math.min(longestMs, firstMs * 2 ** Math.min(failures, 30));
}
