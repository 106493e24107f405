import { closeSync, openSync, readSync } from 'node:fs';
import { ipvsTableFingerprint } from '../../ipvs/index.ts';

/**
 * Reads /proc/net/ip_vs once a second, for as long as the process lives. The kernel returns the file page by page and
 * without its size. `readFileSync` would allocate 64 KiB for each page, so this class uses two buffers for all
 * readings.
 */
export class ProcTableReader {
  #buffer = Buffer.allocUnsafeSlow(64 * 1024);
  /** Has the text of the last fingerprint. */
  #other = Buffer.allocUnsafeSlow(64 * 1024);
  #last: Buffer = this.#other.subarray(0, 0);
  #fingerprint: string | undefined;
  readonly #path: string;

  constructor(path = '/proc/net/ip_vs') {
    this.#path = path;
  }

  /** Computes it only from a text that is new: without traffic, the file stays the same to the byte. */
  readFingerprint(): string | undefined {
    const text = this.read();
    if (text === undefined) return undefined;
    if (this.#fingerprint !== undefined && this.#last.equals(text)) return this.#fingerprint;
    this.#last = text;
    [this.#buffer, this.#other] = [this.#other, this.#buffer];
    this.#fingerprint = ipvsTableFingerprint(text);
    return this.#fingerprint;
  }

  /** @returns a view that the next call overwrites; undefined where IPVS has no /proc entry. */
  read(): Buffer | undefined {
    let file: number;
    try {
      file = openSync(this.#path, 'r');
    } catch {
      return undefined;
    }
    try {
      let length = 0;
      for (;;) {
        if (length === this.#buffer.length) this.#grow();
        const count = readSync(file, this.#buffer, length, this.#buffer.length - length, null);
        if (count === 0) return this.#buffer.subarray(0, length);
        length += count;
      }
    } catch {
      return undefined;
    } finally {
      closeSync(file);
    }
  }

  #grow(): void {
    const larger = Buffer.allocUnsafeSlow(this.#buffer.length * 2);
    this.#buffer.copy(larger);
    this.#buffer = larger;
  }
}
