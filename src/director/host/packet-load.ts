import { readFileSync } from 'node:fs';

/** A `busy` host sends many packets, and a `saturated` one also has a CPU that is half used by them. */
export type LoadLevel = 'quiet' | 'busy' | 'saturated';

const busyPacketsPerSecond = 2000;
/** Of the 100 that /proc/stat counts. */
const saturatedTicksPerSecond = 50;

/** Finds out how much work packets are for this host. */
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
