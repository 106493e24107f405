import { closeSync, openSync, readvSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { ipvsTableFingerprint, splitForReadv } from '#ipvs';

/**
 * Reads /proc/net/ip_vs once a second, for as long as the process lives. The kernel returns the file page by page and
 * without its size. `readFileSync` would allocate 64 KiB for each page, so this class uses two buffers for all
 * readings.
 */
export class ProcTableReader {
  #buffer = Buffer.allocUnsafeSlow(64 * 1024);
  /** The second buffer, which holds the text that the last fingerprint was computed from. */
  #fingerprintedBuffer = Buffer.allocUnsafeSlow(64 * 1024);
  #lastText: Buffer = this.#fingerprintedBuffer.subarray(0, 0);
  #fingerprint: string | undefined;
  readonly #path: string;

  constructor(path = '/proc/net/ip_vs') {
    this.#path = path;
  }

  /** The text of the last fingerprint, as a view that a later reading overwrites. */
  get lastText(): Buffer | undefined {
    return this.#fingerprint === undefined ? undefined : this.#lastText;
  }

  /** Reads the file and returns its fingerprint: a checksum of the IPVS table that ignores the connection counts. */
  readFingerprint(): string | undefined {
    return this.#fingerprintOf(this.read());
  }

  /** Reads on the thread pool, because the kernel needs quadratic time to list a table. */
  async readFingerprintInBackground(): Promise<string | undefined> {
    let buffer = this.#buffer;
    // `read` may be called meanwhile.
    this.#buffer = Buffer.allocUnsafeSlow(4096);
    let length = 0;
    try {
      await using file = await open(this.#path, 'r');
      for (let count = -1; count !== 0; length += count) {
        if (length === buffer.length) buffer = grow(buffer);
        count = (await file.readv(splitForReadv(buffer, length))).bytesRead;
      }
    } catch {
      return undefined;
    }
    this.#buffer = buffer;
    return this.#fingerprintOf(buffer.subarray(0, length));
  }

  /** Recomputes the fingerprint only if the text has changed. Without traffic, the text stays the same. */
  #fingerprintOf(text: Buffer | undefined): string | undefined {
    if (text === undefined) return undefined;
    if (this.#fingerprint !== undefined && this.#lastText.equals(text)) return this.#fingerprint;
    this.#lastText = text;
    [this.#buffer, this.#fingerprintedBuffer] = [this.#fingerprintedBuffer, this.#buffer];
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
        if (length === this.#buffer.length) this.#buffer = grow(this.#buffer);
        const count = readvSync(file, splitForReadv(this.#buffer, length));
        if (count === 0) return this.#buffer.subarray(0, length);
        length += count;
      }
    } catch {
      return undefined;
    } finally {
      closeSync(file);
    }
  }
}

function grow(buffer: Buffer): Buffer<ArrayBuffer> {
  const larger = Buffer.allocUnsafeSlow(buffer.length * 2);
  buffer.copy(larger);
  return larger;
}
