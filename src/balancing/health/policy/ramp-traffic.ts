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
   * Updates the rates from the new connections of all servers. The kernel updates the totals every 2 s, and later
   * kernels do so at another moment for each server, so it waits until all are likely to be new.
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
  isLongLived(open: number, closedPerSecond: number): boolean {
    // The mean duration is the open connections divided by the rate (Little's law). The rate of arrivals is limited by
    // that of closed connections, because a client's connection pool opens many that stay.
    const seconds = open / Math.max(Math.min(this.meanRate, 4 * closedPerSecond), closedPerSecond);
    return seconds > longLivedSeconds;
  }
}
