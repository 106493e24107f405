import { readFileSync } from 'node:fs';
import { join } from 'node:path';

/**
 * Reads how much memory the kernel keeps free for itself (`vm.min_free_kbytes`), in pages. The director sets
 * `amemthresh` from it, the free memory below which IPVS begins to defend itself against floods.
 */
export class ReservedPages {
  readonly #procRoot: string;
  #pageKiB: number | undefined;

  constructor(procRoot = '/proc') {
    this.#procRoot = procRoot;
  }

  /**
   * Returns undefined if the page size is unknown. A guess could give too high a threshold, and IPVS would then drop
   * connections while memory is free.
   */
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
