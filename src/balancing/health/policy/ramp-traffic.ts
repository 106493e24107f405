/** After this long without a new connection, a service is idle. */
const idleAfterMs = 5000;
/** Connections with a higher mean duration are long-lived. */
const longLivedSeconds = 120;
/** The weight of a new sample in the moving average `meanRate`. */
const rateGain = 0.2;

/** What the kernel's counts say about the traffic of a whole service. The ramp (`ramp.ts`) computes weights from it. */
export class RampTraffic {
  /** New connections a second, at the kernel's last update. */
  rate: number;
  meanRate: number;
  #countedMs: number;
  #lastConnectionMs: number;

  constructor(rate: number, nowMs: number) {
    this.rate = this.meanRate = rate;
    this.#countedMs = nowMs;
    this.#lastConnectionMs = rate > 0 ? nowMs : -Infinity;
  }

  isIdle(nowMs: number): boolean {
    return nowMs - this.#lastConnectionMs > idleAfterMs;
  }

  noteConnection(nowMs: number): void {
    this.#lastConnectionMs = nowMs;
  }

  /**
   * Updates the rates from the new connections of all servers. The kernel updates its totals every 2 s, and later
   * kernels do so at a different moment for each server. So this counts at most every 1.5 s, when all totals are likely
   * to be new.
   * @returns whether the arrivals were counted
   */
  countArrivals(arrivals: number, nowMs: number): boolean {
    if (arrivals === 0 || nowMs - this.#countedMs < 1500) return false;
    this.rate = (1000 * arrivals) / Math.min(idleAfterMs, nowMs - this.#countedMs);
    this.meanRate += rateGain * (this.rate - this.meanRate);
    this.#countedMs = nowMs;
    return true;
  }

  /** Whether most of the load is on connections that stay open. */
  isLongLived(openConnections: number, closedPerSecond: number): boolean {
    // The mean duration is the number of open connections divided by their rate (Little's law). The arrival rate counts
    // only up to four times the rate of closes, because a client's connection pool opens many connections that stay
    // open.
    const seconds = openConnections / Math.max(Math.min(this.meanRate, 4 * closedPerSecond), closedPerSecond);
    return seconds > longLivedSeconds;
  }
}
