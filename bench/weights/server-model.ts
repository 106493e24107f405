import type { Departures } from './departures.ts';

/**
 * A server that works on all of its requests at once (processor sharing), each on one core at most.
 *
 * All requests get the same rate, so one clock of its own per server, which runs at that rate, says who is done: a
 * request that needs `work` is done when the clock has moved by as much. The heap is ordered by that.
 */
export class ServerModel {
  /** Its place in the pool. */
  readonly index: number;
  /** Cores that it can use. */
  readonly limit: number;
  /** How fast one core is; what slows it down also makes it use more CPU per request. */
  speed: number;
  /** Part of the cores that others take without a trace in the pod's CPU metric. */
  stolen = 0;
  /** Part of the requests that fail at once. */
  failing = 0;

  /** Requests in work. */
  active = 0;
  /** Connections as the kernel counts them: active ones, of which clients may keep some open without a request. */
  open = 0;
  inactive = 0;
  /** Connections ever scheduled here. */
  total = 0;
  /** Core seconds that the metrics see. */
  cpuSeconds = 0;
  /** Used and offered capacity since the start, in work per second. */
  workDone = 0;

  #now = 0;
  #clock = 0;
  #ends = new Float64Array(64);
  #starts = new Float64Array(64);
  /** Requests that follow on the same connection. */
  #left = new Float64Array(64);

  readonly #departures: Departures;

  constructor(
    index: number,
    { limit, speed }: { readonly limit: number; readonly speed: number },
    departures: Departures,
  ) {
    this.index = index;
    this.#departures = departures;
    this.limit = limit;
    this.speed = speed;
  }

  /** Work per second when busy. */
  get capacity(): number {
    return this.limit * (1 - this.stolen) * this.speed;
  }

  advance(now: number): void {
    const elapsed = now - this.#now;
    this.#now = now;
    if (elapsed <= 0 || this.active === 0) return;
    const cores = Math.min(this.active, this.limit * (1 - this.stolen));
    this.cpuSeconds += cores * elapsed;
    this.workDone += cores * this.speed * elapsed;
    this.#clock += (cores / this.active) * this.speed * elapsed;
  }

  /** @param left how many requests follow on the same connection */
  arrive(now: number, work: number, left = 0): void {
    this.advance(now);
    this.#push(this.#clock + work, now, left);
    this.schedule();
  }

  /** @returns when the request that is done had come, and how many follow on its connection */
  depart(now: number): readonly [start: number, left: number] {
    this.advance(now);
    const start = this.#starts[0] ?? 0;
    const left = this.#left[0] ?? 0;
    this.#clock = Math.max(this.#clock, this.#ends[0] ?? 0);
    this.#pop();
    this.schedule();
    return [start, left];
  }

  /** How long a request would take that came now and needed so much work. */
  answerSeconds(work: number): number {
    const cores = this.limit * (1 - this.stolen);
    return work / (this.speed * Math.min(1, cores / (this.active + 1)));
  }

  /** Call after every change of the speed. */
  schedule(): void {
    if (this.active === 0) {
      this.#departures.set(this.index, Infinity);
      return;
    }
    const rate = Math.min(1, (this.limit * (1 - this.stolen)) / this.active) * this.speed;
    this.#departures.set(this.index, this.#now + ((this.#ends[0] ?? 0) - this.#clock) / rate);
  }

  #push(end: number, start: number, follow: number): void {
    if (this.active === this.#ends.length) {
      this.#ends = grow(this.#ends);
      this.#starts = grow(this.#starts);
      this.#left = grow(this.#left);
    }
    const [ends, starts, left] = [this.#ends, this.#starts, this.#left];
    let at = this.active++;
    while (at > 0) {
      const parent = (at - 1) >> 1;
      if ((ends[parent] ?? 0) <= end) break;
      ends[at] = ends[parent] ?? 0;
      starts[at] = starts[parent] ?? 0;
      left[at] = left[parent] ?? 0;
      at = parent;
    }
    ends[at] = end;
    starts[at] = start;
    left[at] = follow;
  }

  #pop(): void {
    const [ends, starts, left] = [this.#ends, this.#starts, this.#left];
    const size = --this.active;
    const end = ends[size] ?? 0;
    const start = starts[size] ?? 0;
    const follow = left[size] ?? 0;
    let at = 0;
    for (;;) {
      let child = 2 * at + 1;
      if (child >= size) break;
      if (child + 1 < size && (ends[child + 1] ?? 0) < (ends[child] ?? 0)) child++;
      if ((ends[child] ?? 0) >= end) break;
      ends[at] = ends[child] ?? 0;
      starts[at] = starts[child] ?? 0;
      left[at] = left[child] ?? 0;
      at = child;
    }
    ends[at] = end;
    starts[at] = start;
    left[at] = follow;
  }
}

function grow(old: Float64Array): Float64Array<ArrayBuffer> {
  const larger = new Float64Array(old.length * 2);
  larger.set(old);
  return larger;
}
