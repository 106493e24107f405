/** After this long without a new connection, a service is idle. */
const idleAfterMs = 5000;
/** Connections with a higher mean duration are long-lived. */
const longSeconds = 120;
const rateGain = 0.2;

/** What the kernel's counts say about the traffic of a whole service. */
export class RampTraffic {
  /** New connections a second, at the kernel's last update. */
  rate: number;
  meanRate: number;
  #countedMs: number;
  #busyMs: number;

  constructor(rate: number, nowMs: number) {
    this.rate = this.meanRate = rate;
    this.#countedMs = nowMs;
    this.#busyMs = rate > 0 ? nowMs : -Infinity;
  }

  isIdle(nowMs: number): boolean {
    return nowMs - this.#busyMs > idleAfterMs;
  }

  noteConnection(nowMs: number): void {
    this.#busyMs = nowMs;
  }

  /** Later kernels update each server's total at another time. @returns whether all are new, and so were counted */
  countArrivals(arrivals: number, nowMs: number): boolean {
    if (arrivals === 0 || nowMs - this.#countedMs < 1500) return false;
    this.rate = (1000 * arrivals) / Math.min(idleAfterMs, nowMs - this.#countedMs);
    this.meanRate += rateGain * (this.rate - this.meanRate);
    this.#countedMs = nowMs;
    return true;
  }

  /** Whether most of the load is on connections that stay open. */
  isLongLived(open: number, closedPerSecond: number): boolean {
    // Arrivals count only as far as connections have closed too, because a pool opens many that stay.
    const seconds = open / Math.max(Math.min(this.meanRate, 4 * closedPerSecond), closedPerSecond);
    return seconds > longSeconds;
  }
}
