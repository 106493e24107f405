/** Two directors notice the same change up to one check interval apart, plus this time for their reconciles. */
export const reconcileSlackMs = 1500;

interface Fault {
  readonly sinceMs: number;
  readonly lastMs: number;
  /** How much earlier or later another director may notice that it begins or ends. */
  readonly skewMs: number;
}

/**
 * Remembers when faults began and ended. A VRRP master counts its own fault only after a delay (`Late`), and a backup
 * counts its own at once and for longer (`Early`). So a fault that hits both moves no VIP, whichever notices it first.
 */
export class FaultTimes {
  #faults = new Map<string, Fault>();
  #nowMs = 0;

  /** @param present the faults of this moment, each with the interval of the check that finds it */
  observe(present: readonly { readonly name: string; readonly intervalMs: number }[], nowMs: number): void {
    const before = this.#faults;
    this.#nowMs = nowMs;
    this.#faults = new Map([...before].filter(([, { lastMs, skewMs }]) => nowMs - lastMs < skewMs));
    for (const { name, intervalMs } of present) {
      const sinceMs = before.get(name)?.sinceMs ?? nowMs;
      this.#faults.set(name, { sinceMs, lastMs: nowMs, skewMs: intervalMs + reconcileSlackMs });
    }
  }

  /**
   * Whether a fault counts now. With `Late`, it counts from `skewMs` after its start until its end. With `Early`, it
   * counts from its start until `skewMs` after its end.
   */
  has(name: string, timing: 'Late' | 'Early'): boolean {
    const fault = this.#faults.get(name);
    if (fault === undefined || timing === 'Early') return fault !== undefined;
    return fault.lastMs === this.#nowMs && this.#nowMs - fault.sinceMs >= fault.skewMs;
  }
}
