/**
 * Backs off changes that the kernel has rejected, by 1, 2, 4 … 60 seconds, until one succeeds. Otherwise, every
 * reconcile would repeat and log the same request. The delay is tied to one kernel entry and one request, so a
 * corrected manifest takes effect at once.
 */
export class RetryGate {
  readonly #entries = new Map<string, { request: string; failures: number; retryAtMs: number }>();

  get isEmpty(): boolean {
    return this.#entries.size === 0;
  }

  /**
   * Whether a change may be tried now.
   * @param request returns a text that describes the change; called only after a failure of this entry
   */
  isOpen(key: string, request: () => string, nowMs: number): boolean {
    const entry = this.#entries.get(key);
    return entry === undefined || nowMs >= entry.retryAtMs || entry.request !== request();
  }

  /** @returns true for the first failure since the last success, which is the one to log */
  recordFailure(key: string, request: string, nowMs: number): boolean {
    const last = this.#entries.get(key);
    const failures = (last?.request === request ? last.failures : 0) + 1;
    const delayMs = Math.min(60_000, 1000 * 2 ** (failures - 1));
    this.#entries.set(key, { request, failures, retryAtMs: nowMs + delayMs });
    return failures === 1;
  }

  recordSuccess(key: string): void {
    this.#entries.delete(key);
  }
}
