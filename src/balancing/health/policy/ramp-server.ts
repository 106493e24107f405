/** A server's written weight, and what the kernel counts for it. */
export interface RampReading {
  readonly weight: number;
  readonly open: number;
  readonly closed: number;
  /** All connections that it has ever got. The kernel updates this every 2 s. */
  readonly total: number;
}

/** A server is corrected when it gets less or more than these multiples of its share. */
const [tooFew, tooMany] = [0.7, 1.3];
/** With less than this multiple, it is shut out and not just slow. */
const shutOut = 0.15;
/** A smaller change of what it completes is chance. */
const noise = 0.15;
/** So many connections in a row harm no server, and prove nothing. */
export const harmless = 4;
/** ip_vs_dest_conn_overhead */
export const closedPerOpen = 256;
export const keptReadings = 10;
const recentReadings = 3;
/** A server may hold this many open connections beyond those that are known to be idle. */
const mostQueued = 3;

/**
 * Finds how many open connections of one server the scheduler must overlook, so that it gets its share.
 *
 * A count does not tell idle connections from a backlog, so this is a search. The number rises while the server
 * completes more for it. It falls while the count follows and the server completes as much, as only a backlog does.
 */
export class RampServer {
  reading: RampReading;
  readonly joinedMs: number;
  /** Its fraction of all weights. */
  share = 0;
  overlooked: number;
  /** The connections that it has lately got less than its share. */
  owed = 0;
  /** What it got in the last period, as a multiple of its share. */
  received = 1;
  /** `owed` as a fraction of its limit. */
  #debt = 0;
  #completed = 1;
  #isClearlyAhead = false;
  #opens: readonly number[] = [];
  #countedTotal: number;
  #period: { readonly got: number; readonly due: number; readonly openBefore: number };
  #stride = 0;
  /** The fewest open connections that it has had beyond its share of all. */
  #surplus = Infinity;

  constructor(reading: RampReading, joinedMs: number) {
    this.reading = reading;
    this.joinedMs = joinedMs;
    this.overlooked = reading.open;
    this.#countedTotal = reading.total;
    this.#period = { got: 0, due: 0, openBefore: reading.open };
  }

  get leastOpen(): number {
    return Math.min(...this.#opens);
  }

  get mostOpen(): number {
    return Math.max(...this.#opens);
  }

  /** Like `leastOpen`, but it follows new idle connections sooner. */
  get restingOpen(): number {
    return Math.min(...this.#opens.slice(-recentReadings));
  }

  /** The connections that it has got since the last call of `correct`. */
  get arrivals(): number {
    return this.reading.total - this.#countedTotal;
  }

  get isStarved(): boolean {
    return this.received < shutOut && this.#debt > 0.5;
  }

  read(reading: RampReading): void {
    this.reading = reading;
    this.#opens = [...this.#opens.slice(1 - keptReadings), reading.open];
    // `ipvsadm -Z` restarts the counter.
    this.#countedTotal = Math.min(this.#countedTotal, reading.total);
  }

  isAheadOf(typical: RampServer): boolean {
    return this.#isClearlyAhead && this.received > tooMany * typical.received;
  }

  beginRamp(): void {
    this.overlooked = this.leastOpen;
    this.owed = this.#stride = 0;
    this.forgetSurplus();
  }

  forgetSurplus(): void {
    this.#surplus = Infinity;
  }

  /**
   * Compares its arrivals with its share, and takes the next step of the search.
   * @param highestOpen the open connections of the fullest server, for each unit of weight
   */
  correct(allArrivals: number, highestOpen: number): void {
    const { open, total, weight } = this.reading;
    const dueNow = this.share * allArrivals;
    const mostOwed = dueNow + harmless;
    this.owed = Math.max(-mostOwed, Math.min(mostOwed, this.owed + dueNow - this.arrivals));
    this.#debt = this.owed / mostOwed;
    const [got, due] = [this.#period.got + this.arrivals, this.#period.due + dueNow];
    const { openBefore } = this.#period;
    this.#countedTotal = total;
    this.#period = { got, due, openBefore };
    if (due === 0 || Math.max(due, got / 2) < harmless) return;
    this.#period = { got: 0, due: 0, openBefore: open };
    this.received = got / due;
    this.#isClearlyAhead = got - due > 2 * Math.sqrt(due);
    const completed = (got + openBefore - open) / due;
    // Plain wlc would let it in again as its closed connections expire.
    if (this.received < 2 * shutOut && this.#stride > 0) this.#surplus += due / closedPerOpen;
    this.#move(this.#chooseStride(completed / this.#completed), Math.round(highestOpen * weight));
    this.#completed = completed;
  }

  /** Keeps `overlooked` near the present count, which the search alone would take long to reach. */
  followCount(): void {
    const { open } = this.reading;
    const least = Math.max(this.restingOpen - 1, open - mostQueued) + Math.min(0, this.#stride + 1);
    const most = open + (this.owed < 0 ? 0 : Math.max(0, this.#stride));
    this.overlooked = Math.min(Math.max(this.overlooked, least), most);
  }

  /**
   * Lets its surplus only shrink, so that idle connections even out, and a hung server collects no backlog.
   * @param allOpen the sum of `leastOpen` of all servers
   */
  limitSurplus(allOpen: number): void {
    const fair = this.share * allOpen;
    this.#surplus = Math.min(this.#surplus, Math.max(0, this.leastOpen - fair));
    const most = Math.floor(fair + this.#surplus + Math.min(mostQueued, fair) + 1e-6);
    this.overlooked = Math.min(this.overlooked, most);
  }

  /** @param gain what it has completed, as a multiple of the period before */
  #chooseStride(gain: number): number {
    const debt = this.#debt;
    const { received, overlooked } = this;
    // If it is never seen busy, the number is right, and `owed` alone corrects its share.
    if (this.#opens.slice(-recentReadings).every((open) => open === overlooked)) return 0;
    const stride = overlooked === 0 ? Math.max(0, this.#stride) : this.#stride;
    const hasTooMany = received > tooMany && debt < 0;
    const hasTooFew = (received < tooFew && debt > 0) || (received < 0.9 && debt === 1);
    const hasDrained = stride < -1 && this.reading.open <= overlooked + 1 && gain > 1 - noise;
    if (stride < 0 && (hasTooMany || hasDrained)) return 2 * stride;
    if (stride < 0 && overlooked < this.restingOpen) return 0;
    if (!hasTooFew) return hasTooMany && (overlooked > this.leastOpen || debt < -0.5) ? -1 : 0;
    if (stride <= 0 || received < shutOut) return 1;
    return gain > 1 + noise ? 2 * stride : -stride - 2;
  }

  #move(stride: number, most: number): void {
    const { overlooked, restingOpen } = this;
    if (stride < 0) this.overlooked = Math.max(0, Math.min(restingOpen, overlooked + stride));
    else if (stride > 0 || this.#stride < 0)
      this.overlooked = Math.max(overlooked, restingOpen, Math.min(most, overlooked + stride));
    this.#stride = stride;
  }
}
