/**
 * The counters of one director for one real server over the last minutes, so that the values of a past window can be
 * computed: arrivals, and the integral of the active connections over time (`connectionMs`).
 *
 * The kernel updates its total of connections only every 2 s (the estimator of ip_vs_est.c), while the active count is
 * read live. So a point is stored whenever the total has changed, and every 3 s while it stays the same. Between two
 * points, the total is taken to have grown evenly. The points are in a ring buffer of plain numbers, so that 10,000
 * servers and two directors stay below 100 MB.
 */
export class ConnectionHistory {
  readonly #points = new Float64Array(maxPoints * fieldsPerPoint);
  /** The active connections of the last readings, the newest first. */
  readonly recentActive: number[] = [];
  #count = 0;
  #next = 0;

  #atMs = -Infinity;
  /** The sum of all arrivals. Unlike the kernel's counter (`#rawTotal`), it never restarts. */
  #total = 0;
  #rawTotal = 0;
  #active = 0;
  #connectionMs = 0;
  #interruptedAtMs = -Infinity;

  /** When the last reading was taken. */
  get lastReadingMs(): number {
    return this.#atMs;
  }

  /** The time up to which the total is known. */
  get knownUntilMs(): number {
    return this.#count === 0 ? -Infinity : this.#fieldAt(this.#count - 1, 0);
  }

  /** The time of the oldest point. */
  get knownSinceMs(): number {
    return this.#count === 0 ? Infinity : this.#fieldAt(0, 0);
  }

  get active(): number {
    return this.#active;
  }

  /** The last time that the counter restarted or was not read. Values before and after it cannot be compared. */
  get interruptedAtMs(): number {
    return this.#interruptedAtMs;
  }

  /** @returns whether the reading is plausible */
  add(atMs: number, rawTotal: number, active: number): boolean {
    if (!(atMs > this.#atMs) || !isCount(rawTotal) || !isCount(active)) return false;
    const isFirst = this.#count === 0;
    const isRestarted = !isFirst && rawTotal < this.#rawTotal;
    const arrived = isFirst ? 0 : isRestarted ? rawTotal : rawTotal - this.#rawTotal;
    const elapsedMs = isFirst ? 0 : atMs - this.#atMs;
    if (arrived > 1 + maxRatePerMs * elapsedMs) return false;
    if (isRestarted || elapsedMs > maxGapMs) this.#interruptedAtMs = atMs;
    this.#connectionMs += (elapsedMs * (this.#active + active)) / 2;
    this.#total += arrived;
    this.#rawTotal = rawTotal;
    this.#active = active;
    if (this.recentActive.unshift(active) > maxRecentReadings) this.recentActive.pop();
    this.#atMs = atMs;
    if (isFirst || arrived > 0 || atMs - this.knownUntilMs >= flatPointMs) this.#push();
    return true;
  }

  /** Writes into `out` the total, the active connections and the connection milliseconds at a time, as far as known. */
  read(atMs: number, out: HistoryPoint): void {
    const after = this.#firstAfter(atMs);
    if (after === 0) return this.#copy(0, out);
    if (after === this.#count) {
      // Past the last point: the total has not moved since, and `connectionMs` is known up to the last reading.
      this.#copy(after - 1, out);
      if (atMs > out.atMs && this.#atMs > out.atMs) {
        const part = Math.min(1, (atMs - out.atMs) / (this.#atMs - out.atMs));
        out.active += (this.#active - out.active) * part;
        out.connectionMs += (this.#connectionMs - out.connectionMs) * part;
      }
      out.atMs = atMs;
      return;
    }
    const from = this.#fieldAt(after - 1, 0);
    const part = (atMs - from) / (this.#fieldAt(after, 0) - from);
    out.atMs = atMs;
    out.total = interpolate(this.#fieldAt(after - 1, 1), this.#fieldAt(after, 1), part);
    out.active = interpolate(this.#fieldAt(after - 1, 2), this.#fieldAt(after, 2), part);
    out.connectionMs = interpolate(this.#fieldAt(after - 1, 3), this.#fieldAt(after, 3), part);
  }

  #push(): void {
    // A point that is too close to the previous one is replaced by the next, so that the ring covers enough time.
    const isCrowded =
      this.#count >= 2 &&
      this.#fieldAt(this.#count - 1, 0) - this.#fieldAt(this.#count - 2, 0) < pointSpacingMs;
    if (isCrowded) this.#next = (this.#next + maxPoints - 1) % maxPoints;
    else if (this.#count < maxPoints) this.#count++;
    this.#points.set(
      [this.#atMs, this.#total, this.#active, this.#connectionMs],
      this.#next * fieldsPerPoint,
    );
    this.#next = (this.#next + 1) % maxPoints;
  }

  /** Returns the index of the first point that is later than `atMs`, counted from the oldest. */
  #firstAfter(atMs: number): number {
    let low = 0;
    let high = this.#count;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#fieldAt(middle, 0) <= atMs) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Returns one number of a point: 0 is its time, 1 the total, 2 the active connections, and 3 `connectionMs`. */
  #fieldAt(index: number, field: number): number {
    const slot = (this.#next - this.#count + index + 2 * maxPoints) % maxPoints;
    return this.#points[slot * fieldsPerPoint + field] ?? 0;
  }

  #copy(index: number, out: HistoryPoint): void {
    out.atMs = this.#fieldAt(index, 0);
    out.total = this.#fieldAt(index, 1);
    out.active = this.#fieldAt(index, 2);
    out.connectionMs = this.#fieldAt(index, 3);
  }
}

export interface HistoryPoint {
  atMs: number;
  total: number;
  active: number;
  connectionMs: number;
}

/** The numbers of a point: its time, the total, the active connections and `connectionMs`. */
const fieldsPerPoint = 4;
const maxRecentReadings = 20;
/**
 * With points at least 1.5 s apart, the ring covers 192 s or more: enough for a 60 s window that is two minutes old.
 */
const maxPoints = 128;
const pointSpacingMs = 1500;
/** A total that has not changed for this long is really flat, however late the kernel updates it. */
const flatPointMs = 3000;
/** After a longer gap between readings, the area under the active connections is only a guess. */
const maxGapMs = 10_000;
/** No machine opens more than a million connections a second to one server, so a counter that grows faster is wrong. */
const maxRatePerMs = 1000;

function isCount(value: number): boolean {
  return Number.isFinite(value) && value >= 0 && value <= Number.MAX_SAFE_INTEGER;
}

function interpolate(a: number, b: number, part: number): number {
  return a + (b - a) * part;
}
