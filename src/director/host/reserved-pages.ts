import { readFileSync } from 'node:fs';
import { join } from 'node:path';

/** The memory that the kernel keeps free for itself, in pages. */
export class ReservedPages {
  readonly #procRoot: string;
  #pageKiB: number | undefined;

  constructor(procRoot = '/proc') {
    this.#procRoot = procRoot;
  }

  /** Undefined if the page size is unknown: with too many pages, IPVS would drop connections while memory is free. */
  read(): number | undefined {
    try {
      // Kernels for arm64 may have pages of 16 or 64 KiB. The first mapping is the program, which has no huge pages.
      this.#pageKiB ??= Number(/^KernelPageSize:\s+(\d+) kB$/m.exec(this.#text('self/smaps'))?.[1]);
      return Math.ceil(Number(this.#text('sys/vm/min_free_kbytes')) / this.#pageKiB) || undefined;
    } catch {
      return undefined;
    }
  }

  #text(file: string): string {
    return readFileSync(join(this.#procRoot, file), 'utf8');
  }
}
