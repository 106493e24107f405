/** After this long without a new connection, a service is idle. */
const idleAfterMs = 5000;
/** With a mean duration of connections between these, their fluctuation tells whether most of them are short. */
const [shortSeconds, longSeconds] = [5, 120];
const mostLongFraction = 0.33;
const fluctuationReadings = 30;
const rateGain = 0.2;

/** What the kernel's counts say about the traffic of a whole service. */
export class RampTraffic {
  /** New connections a second, at the kernel's last update. */
  rate: number;
  meanRate: number;
  #countedMs: number;
  #busyMs: number;
  /** Roughly the fraction of new connections that last longer than a second. */
  #longFraction = 0;
  #readings = 0;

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

  /**
   * Only connections that are open at a reading change the count, so its variance tells how many those are. Rises and
   * very large falls are left out, because clients may reconnect all at once.
   */
  noteOpenChange(change: number): void {
    const variance = Math.min(0, change) ** 2 / (2 * this.meanRate);
    if (!(variance < 9)) return;
    this.#readings = Math.min(fluctuationReadings, this.#readings + 1);
    this.#longFraction += (2 * Math.min(1, variance) - this.#longFraction) / this.#readings;
  }

  /** Whether most of the load is on connections that stay open. */
  isLongLived(open: number, closedPerSecond: number): boolean {
    // Arrivals count only as far as connections have closed too, because a pool opens many that stay.
    const seconds = open / Math.max(Math.min(this.meanRate, 4 * closedPerSecond), closedPerSecond);
    return seconds > longSeconds || (seconds > shortSeconds && this.#longFraction > mostLongFraction);
  }
}
