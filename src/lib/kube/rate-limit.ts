export interface RateLimitOptions {
  /** The number of tokens in a full bucket. */
  readonly burst: number;
  /** The time in which one token is refilled. */
  readonly refillMs: number;
}

/** A token bucket for each key. Full buckets are removed, so memory depends on the busy keys only. */
export class RateLimit {
  readonly #options: RateLimitOptions;
  /** When the bucket is full again, which is all of its state. */
  readonly #fullAtMs = new Map<string, number>();
  #sweptAtMs = 0;

  constructor(options: RateLimitOptions) {
    this.#options = options;
  }

  get size(): number {
    return this.#fullAtMs.size;
  }

  /** Takes a token. @returns false when there is none. */
  take(key: string, nowMs: number): boolean {
    const { burst, refillMs } = this.#options;
    this.#sweep(nowMs);
    const fullAtMs = Math.max(this.#fullAtMs.get(key) ?? nowMs, nowMs) + refillMs;
    if (fullAtMs - nowMs > burst * refillMs) return false;
    this.#fullAtMs.set(key, fullAtMs);
    return true;
  }

  #sweep(nowMs: number): void {
    if (nowMs - this.#sweptAtMs < this.#options.refillMs) return;
    this.#sweptAtMs = nowMs;
    for (const [key, fullAtMs] of this.#fullAtMs) if (fullAtMs <= nowMs) this.#fullAtMs.delete(key);
  }
}
