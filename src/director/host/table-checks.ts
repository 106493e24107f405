import type { DirectorConfiguration } from '#api';
import type { KernelTable } from './kernel-table.ts';

/**
 * There are two ways to find changes by other programs. A drift check compares the cached IPVS table with
 * /proc/net/ip_vs. A sweep compares all its fields with the kernel. With this many real servers, one drift check a
 * second and one sweep in `sweepSeconds` take about 5 % of a core.
 */
const serversPerScaleUnit = 10_000;
const sweepSeconds = 30;

/**
 * Reading /proc/net/ip_vs takes quadratic time, so the interval grows faster than the table, up to `sweepSeconds`.
 * @param scale the number of real servers, in units of `serversPerScaleUnit`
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
   * @param isFullCheckDue whether it is time for a full check, which starts a sweep
   */
  isReadingDue(isFullCheckDue: boolean): boolean {
    const seconds = (this.#skippedChecks + 1) * this.#intervals.driftCheckSeconds;
    return this.#isSweepDue(isFullCheckDue) || seconds >= secondsBetweenReadings(this.#scale);
  }

  /** Runs one drift check. @returns whether the table may have changed */
  check(isFullCheckDue: boolean): boolean {
    const table = this.#table;
    const { driftCheckSeconds, fullCheckSeconds } = this.#intervals;
    let hasChanged = false;
    if (this.#isSweepDue(isFullCheckDue)) hasChanged = table.beginSweep();
    else if (this.isReadingDue(isFullCheckDue) || !this.#isStillServing()) {
      this.#skippedChecks = 0;
      hasChanged = table.loadIfDrifted();
    } else this.#skippedChecks++;
    // A sweep, the full comparison of all fields, is spread over the drift checks so that it ends before the next sweep
    // is due.
    const seconds = Math.max(fullCheckSeconds, table.isLarge ? this.#scale * sweepSeconds : 0);
    const checks = Math.max(1, Math.floor(seconds / driftCheckSeconds) - 1);
    return (
      (table.unsweptServiceCount > 0 && table.sweepNextServices(Math.ceil(table.table.size / checks))) ||
      hasChanged
    );
  }

  /** The number of real servers, in units of `serversPerScaleUnit`. */
  get #scale(): number {
    return Math.floor(this.#table.serverCount / serversPerScaleUnit);
  }

  #isSweepDue(isFullCheckDue: boolean): boolean {
    return isFullCheckDue && !(this.#table.isLarge && this.#table.unsweptServiceCount > 0);
  }

  /** A cheap test between comparisons, so that a flush of the table by another program is noticed at once. */
  #isStillServing(): boolean {
    return this.#table.isCacheValid && this.#table.isServing('IPv4') && this.#table.isServing('IPv6');
  }
}
