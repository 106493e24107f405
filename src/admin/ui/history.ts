import type { Series } from './view.ts';

/**
 * The four figures of a service, director or real server at one time. For a real server they are connections per
 * second, active connections, weight and state. For the others they are connections per second, active connections, and
 * bytes per second in and out.
 */
export type Sample = readonly [Figure, Figure, Figure, Figure];
type Figure = number | undefined;
const figuresPerSample = 4;

/** Samples by group and name. The real servers of a service are one group. */
export type Samples = ReadonlyMap<string, ReadonlyMap<string, Sample>>;

/** The history of one service, director or real server. */
interface Track {
  /** A ring of `capacity` samples. NaN is unknown. */
  readonly values: Float32Array;
  // The value of `#count` when this track last got a sample.
  lastSampleNumber: number;
}

export const windowMs = 300_000;
const maxBytes = 64 * 2 ** 20;
/** An estimate of the memory for a track's name, map entry and objects. */
const trackOverheadBytes = 400;

/**
 * The samples of the last five minutes, for the charts of the live page. Memory is limited: once it is used up, new
 * names get no history.
 */
export class History {
  readonly #intervalMs: number;
  readonly #capacity: number;
  readonly #times: number[] = [];
  readonly #groups = new Map<string, Map<string, Track>>();
  #freeTracks: number;
  /** The number of sample times that were ever added. */
  #count = 0;

  constructor(intervalMs: number, limitBytes = maxBytes) {
    this.#intervalMs = intervalMs;
    this.#capacity = Math.ceil(windowMs / intervalMs) + 1;
    this.#freeTracks = Math.floor(limitBytes / (this.#capacity * figuresPerSample * 4 + trackOverheadBytes));
  }

  /** Ascending. */
  get times(): readonly number[] {
    return this.#times;
  }

  add(atMs: number, samples: Samples): void {
    const lastMs = this.#times.at(-1);
    if (atMs === lastMs) return;
    // The clock was set back. Charts need ascending times.
    if (lastMs !== undefined && atMs < lastMs) this.#times.length = 0;
    // An empty sample keeps charts from drawing a line across an outage.
    else if (lastMs !== undefined && atMs - lastMs > 3 * this.#intervalMs)
      this.#append(lastMs + this.#intervalMs, new Map());
    this.#append(atMs, samples);
  }

  /** Includes the names that are gone but still have samples. */
  listNames(group: string): readonly string[] {
    return [...(this.#groups.get(group)?.keys() ?? [])];
  }

  read(group: string, name: string): readonly [Series, Series, Series, Series] {
    const values = this.#groups.get(group)?.get(name)?.values;
    const first = this.#count - this.#times.length;
    const readFigure = (figure: number): Series =>
      this.#times.map((_, index) => {
        const value = values?.[((first + index) % this.#capacity) * figuresPerSample + figure] ?? NaN;
        return Number.isNaN(value) ? null : value;
      });
    return [readFigure(0), readFigure(1), readFigure(2), readFigure(3)];
  }

  #append(atMs: number, samples: Samples): void {
    const offset = (this.#count++ % this.#capacity) * figuresPerSample;
    this.#times.push(atMs);
    while (this.#times.length > this.#capacity || (this.#times[0] ?? atMs) < atMs - windowMs)
      this.#times.shift();
    for (const [group, tracks] of this.#groups) {
      for (const [name, track] of tracks) {
        track.values.fill(NaN, offset, offset + figuresPerSample);
        if (track.lastSampleNumber > this.#count - this.#times.length) continue;
        tracks.delete(name);
        this.#freeTracks++;
      }
      if (tracks.size === 0) this.#groups.delete(group);
    }
    for (const [group, groupSamples] of samples) {
      for (const [name, sample] of groupSamples) {
        const track = this.#getOrCreateTrack(group, name);
        if (track === undefined) continue;
        track.lastSampleNumber = this.#count;
        for (let i = 0; i < figuresPerSample; i++) track.values[offset + i] = sample[i] ?? NaN;
      }
    }
  }

  #getOrCreateTrack(group: string, name: string): Track | undefined {
    const tracks = this.#groups.get(group) ?? new Map<string, Track>();
    const known = tracks.get(name);
    if (known !== undefined || this.#freeTracks === 0) return known;
    this.#freeTracks--;
    const track = {
      values: new Float32Array(this.#capacity * figuresPerSample).fill(NaN),
      lastSampleNumber: 0,
    };
    this.#groups.set(group, tracks.set(name, track));
    return track;
  }
}
