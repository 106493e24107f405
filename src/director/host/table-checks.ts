import type { DirectorConfiguration } from '#api';
import type { KernelTable } from './kernel-table.ts';

/**
 * A drift check compares the cached table with /proc/net/ip_vs, and a sweep compares all its fields with the kernel. A
 * drift check of this many real servers each second, and a sweep of them in `sweepSeconds`, take about 5 % of a core.
 */
const serversPerSecond = 10_000;
const sweepSeconds = 30;

/**
 * Reading /proc/net/ip_vs takes quadratic time, so the interval grows faster than the table, up to `sweepSeconds`.
 * @param scale the number of real servers, in units of `serversPerSecond`
 */
function secondsBetweenReadings(scale: number): number {
  return Math.max(scale, Math.min(sweepSeconds, Math.ceil(scale ** 2 / 3)));
}

type Intervals = Pick<DirectorConfiguration, 'driftCheckSeconds' | 'fullCheckSeconds'>;

/** Compares the cached table with the kernel, and a large table less often, so that the cost does not grow. */
export class TableChecks {
  readonly #table: KernelTable;
  readonly #intervals: Intervals;
  #skippedChecks = 0;

  constructor(table: KernelTable, intervals: Intervals) {
    this.#table = table;
    this.#intervals = intervals;
  }

  /**
   * Whether the next check is due to read /proc/net/ip_vs.
   * @param isFull whether it is time for a full check, which starts a sweep
   */
  isReadingDue(isFull: boolean): boolean {
    const seconds = (this.#skippedChecks + 1) * this.#intervals.driftCheckSeconds;
    return this.#isSweepDue(isFull) || seconds >= secondsBetweenReadings(this.#scale);
  }

  /** Runs one drift check. @returns whether the table may have changed */
  check(isFull: boolean): boolean {
    const table = this.#table;
    const { driftCheckSeconds, fullCheckSeconds } = this.#intervals;
    let hasChanged = false;
    if (this.#isSweepDue(isFull)) hasChanged = table.beginSweep();
    else if (this.isReadingDue(isFull) || !this.#isStillServing()) {
      this.#skippedChecks = 0;
      hasChanged = table.loadIfDrifted();
    } else this.#skippedChecks++;
    // A sweep, the full comparison of all fields, is spread over the drift checks so that it ends before the next sweep
    // is due.
    const seconds = Math.max(fullCheckSeconds, table.isLarge ? this.#scale * sweepSeconds : 0);
    const checks = Math.max(1, Math.floor(seconds / driftCheckSeconds) - 1);
    // `unswept` is the number of services that the current sweep has not compared yet.
    return (table.unswept > 0 && table.sweepPart(Math.ceil(table.table.size / checks))) || hasChanged;
  }

  /** The number of real servers, in units of `serversPerSecond`. */
  get #scale(): number {
    return Math.floor(this.#table.serverCount / serversPerSecond);
  }

  #isSweepDue(isFull: boolean): boolean {
    return isFull && !(this.#table.isLarge && this.#table.unswept > 0);
  }

  /** A cheap test between comparisons, so that a flush of the table by another program is noticed at once. */
  #isStillServing(): boolean {
    return this.#table.isTrusted && this.#table.isServing('IPv4') && this.#table.isServing('IPv6');
  }
}
