import { readFileSync } from 'node:fs';

/** A `busy` host sends many packets. On a `saturated` one, they also take half of the time of one CPU (softirq). */
export type LoadLevel = 'quiet' | 'busy' | 'saturated';

const busyPacketsPerSecond = 2000;
/** The softirq time of one CPU, out of the 100 ticks a second that /proc/stat counts. */
const saturatedTicksPerSecond = 50;

/** Measures how busy this host is with packets, from /proc/net/dev and /proc/stat. */
export class PacketLoad {
  readonly #readFile: (path: string) => string;
  #last = { atMs: -Infinity, packets: 0, softIrqs: [] as readonly number[] };

  constructor(readFile = (path: string): string => readFileSync(path, 'latin1')) {
    this.#readFile = readFile;
  }

  /** Returns the level since the last call. */
  read(nowMs: number): LoadLevel {
    const last = this.#last;
    const seconds = (nowMs - last.atMs) / 1000;
    const packets = this.#readColumn('/proc/net/dev', /: *(?:\d+ +){9}(\d+)/g).reduce(
      (sum, sent) => sum + sent,
      0,
    );
    const isBusy = packets - last.packets > busyPacketsPerSecond * seconds;
    const softIrqs = isBusy ? this.#readColumn('/proc/stat', /^cpu\d+ (?:\d+ ){6}(\d+)/gm) : [];
    this.#last = { atMs: nowMs, packets, softIrqs };
    if (
      softIrqs.some((ticks, cpu) => ticks - (last.softIrqs[cpu] ?? ticks) > saturatedTicksPerSecond * seconds)
    )
      return 'saturated';
    return isBusy ? 'busy' : 'quiet';
  }

  #readColumn(path: string, pattern: RegExp): readonly number[] {
    try {
      return [...this.#readFile(path).matchAll(pattern)].map(([, value]) => Number(value));
    } catch {
      return [];
    }
  }
}
