/** A server's weight before the ramp changes it, and the kernel's connection counts for it. */
export interface RampReading {
  readonly weight: number;
  /** The kernel's active connections. */
  readonly open: number;
  /** The kernel's inactive connections, which are mostly those that have closed recently. */
  readonly closed: number;
  /** All connections that it has ever got. The kernel updates this every 2 s. */
  readonly total: number;
}

/** A server is corrected when its new connections are below `tooFewRatio` or above `tooManyRatio` times its share. */
const [tooFewRatio, tooManyRatio] = [0.7, 1.3];
/** A server that gets less than this multiple of its share is starved by the scheduler, and not just slow. */
const starvedRatio = 0.15;
/** A smaller relative change in the connections that a server completes counts as chance. */
const noiseFraction = 0.15;
/** A server can get this many connections in a row without harm, and a difference this small proves nothing. */
export const negligibleConnections = 4;
/** The scheduler counts one open connection as much as this many closed ones (ip_vs_dest_conn_overhead). */
export const closedPerOpen = 256;
/** How many readings of the open connections a server's history has. They come about once a second. */
export const keptReadings = 10;
const recentReadings = 3;
/** A server may hold this many open connections beyond those that are known to be idle. */
const maxQueued = 3;

/**
 * The ramp's state for one server. It estimates how many of the server's open connections are idle (`idleEstimate`).
 * The ramp raises the weight to make up for that many, so that `wlc` or `twos` still gives the server its share of new
 * connections.
 *
 * A count does not tell idle connections from a backlog, so the estimate is found by a search. It rises while the
 * server completes more connections as a result. It falls while the open connections fall with it and the server
 * completes as many as before, which shows that they were a backlog.
 */
export class RampServer {
  reading: RampReading;
  /**
   * When the server began to take part in the ramp's readings, or -Infinity if it already had a weight before the first
   * one.
   */
  readonly joinedMs: number;
  /** Its fraction of all weights. */
  share = 0;
  // How many of its open connections count as idle, and so must not cost it new ones.
  idleEstimate: number;
  /**
   * By how many new connections it has lately fallen short of its share. It is negative if it got more than its share.
   */
  deficit = 0;
  /** The new connections that it got in the last period, as a multiple of its share. */
  receivedRatio = 1;
  /** `deficit` as a fraction of its limit, from -1 to 1. */
  #deficitRatio = 0;
  /** The connections that it completed in the last period, as a multiple of its share. */
  #completedRatio = 1;
  #isClearlyAhead = false;
  #openHistory: readonly number[] = [];
  #countedTotal: number;
  /**
   * The current period of measurement: the new connections that the server has received (`got`), those that its share
   * entitled it to (`due`), and its open connections at the start. A period lasts until the counts are large enough to
   * compare.
   */
  #period: { readonly got: number; readonly due: number; readonly openBefore: number };
  /** The last change of `idleEstimate` in the search. */
  #searchStep = 0;
  /**
   * The smallest excess of its open connections over its share of all open connections, since `forgetSurplus`.
   * `limitSurplus` uses it to cap `idleEstimate`.
   */
  #minSurplus = Infinity;

  constructor(reading: RampReading, joinedMs: number) {
    this.reading = reading;
    this.joinedMs = joinedMs;
    this.idleEstimate = reading.open;
    this.#countedTotal = reading.total;
    this.#period = { got: 0, due: 0, openBefore: reading.open };
  }

  get minOpen(): number {
    return Math.min(...this.#openHistory);
  }

  get maxOpen(): number {
    return Math.max(...this.#openHistory);
  }

  /** Like `minOpen`, but over fewer readings, so that it follows new idle connections sooner. */
  get recentMinOpen(): number {
    return Math.min(...this.#openHistory.slice(-recentReadings));
  }

  /** The connections that it has got since the last call of `adjustEstimate`. */
  get arrivals(): number {
    return this.reading.total - this.#countedTotal;
  }

  get isStarved(): boolean {
    return this.receivedRatio < starvedRatio && this.#deficitRatio > 0.5;
  }

  recordReading(reading: RampReading): void {
    this.reading = reading;
    this.#openHistory = [...this.#openHistory.slice(1 - keptReadings), reading.open];
    // `ipvsadm -Z` restarts the counter.
    this.#countedTotal = Math.min(this.#countedTotal, reading.total);
  }

  /** Whether it has got clearly more new connections for its share than a typical server. */
  isAheadOf(typical: RampServer): boolean {
    return this.#isClearlyAhead && this.receivedRatio > tooManyRatio * typical.receivedRatio;
  }

  beginRamp(): void {
    this.idleEstimate = this.minOpen;
    this.deficit = this.#searchStep = 0;
    this.forgetSurplus();
  }

  forgetSurplus(): void {
    this.#minSurplus = Infinity;
  }

  /**
   * Compares the server's new connections with its share, and takes the next step of the search for `idleEstimate`.
   * @param allArrivals the new connections of all servers since the last call
   * @param highestOpen the open connections of the fullest server, for each unit of weight
   */
  adjustEstimate(allArrivals: number, highestOpen: number): void {
    const { open, total, weight } = this.reading;
    const dueNow = this.share * allArrivals;
    const maxDeficit = dueNow + negligibleConnections;
    this.deficit = Math.max(-maxDeficit, Math.min(maxDeficit, this.deficit + dueNow - this.arrivals));
    this.#deficitRatio = this.deficit / maxDeficit;
    const [got, due] = [this.#period.got + this.arrivals, this.#period.due + dueNow];
    const { openBefore } = this.#period;
    this.#countedTotal = total;
    this.#period = { got, due, openBefore };
    if (due === 0 || Math.max(due, got / 2) < negligibleConnections) return;
    this.#period = { got: 0, due: 0, openBefore: open };
    this.receivedRatio = got / due;
    this.#isClearlyAhead = got - due > 2 * Math.sqrt(due);
    const completedRatio = (got + openBefore - open) / due;
    // A server that gets almost nothing may keep a slightly larger surplus, because plain `wlc` would also give it
    // connections again as its closed ones expire.
    if (this.receivedRatio < 2 * starvedRatio && this.#searchStep > 0)
      this.#minSurplus += due / closedPerOpen;
    this.#applyStep(
      this.#chooseStep(completedRatio / this.#completedRatio),
      Math.round(highestOpen * weight),
    );
    this.#completedRatio = completedRatio;
  }

  /**
   * Keeps `idleEstimate` near the present number of open connections, which the search alone would take long to reach.
   */
  followOpenCount(): void {
    const { open } = this.reading;
    const min = Math.max(this.recentMinOpen - 1, open - maxQueued) + Math.min(0, this.#searchStep + 1);
    const max = open + (this.deficit < 0 ? 0 : Math.max(0, this.#searchStep));
    this.idleEstimate = Math.min(Math.max(this.idleEstimate, min), max);
  }

  /**
   * Limits `idleEstimate` so that the server's excess over its share of open connections can only shrink. Idle
   * connections then even out, and a hung server collects no backlog.
   * @param allOpen the sum of `minOpen` of all servers
   */
  limitSurplus(allOpen: number): void {
    const fairOpen = this.share * allOpen;
    this.#minSurplus = Math.min(this.#minSurplus, Math.max(0, this.minOpen - fairOpen));
    const max = Math.floor(fairOpen + this.#minSurplus + Math.min(maxQueued, fairOpen) + 1e-6);
    this.idleEstimate = Math.min(this.idleEstimate, max);
  }

  /**
   * Chooses the next change of `idleEstimate`. The step doubles while it helps, and reverses when it does not.
   * @param gain the connections that the server has completed, as a multiple of those in the period before
   */
  #chooseStep(gain: number): number {
    const deficitRatio = this.#deficitRatio;
    const { receivedRatio, idleEstimate } = this;
    // If the open connections always equal the estimate, it is right, and `deficit` alone corrects the server's share.
    if (this.#openHistory.slice(-recentReadings).every((open) => open === idleEstimate)) return 0;
    const step = idleEstimate === 0 ? Math.max(0, this.#searchStep) : this.#searchStep;
    const hasTooMany = receivedRatio > tooManyRatio && deficitRatio < 0;
    const hasTooFew =
      (receivedRatio < tooFewRatio && deficitRatio > 0) || (receivedRatio < 0.9 && deficitRatio === 1);
    const hasDrained = step < -1 && this.reading.open <= idleEstimate + 1 && gain > 1 - noiseFraction;
    if (step < 0 && (hasTooMany || hasDrained)) return 2 * step;
    if (step < 0 && idleEstimate < this.recentMinOpen) return 0;
    if (!hasTooFew) return hasTooMany && (idleEstimate > this.minOpen || deficitRatio < -0.5) ? -1 : 0;
    if (step <= 0 || receivedRatio < starvedRatio) return 1;
    return gain > 1 + noiseFraction ? 2 * step : -step - 2;
  }

  #applyStep(step: number, max: number): void {
    const { idleEstimate, recentMinOpen } = this;
    if (step < 0) this.idleEstimate = Math.max(0, Math.min(recentMinOpen, idleEstimate + step));
    else if (step > 0 || this.#searchStep < 0)
      this.idleEstimate = Math.max(idleEstimate, recentMinOpen, Math.min(max, idleEstimate + step));
    this.#searchStep = step;
  }
}
