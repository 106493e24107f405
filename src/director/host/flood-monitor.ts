import type { Logger } from '#base';
import { readTotalConnections, type ConnectionTableEntry } from '#ipvs';
import type { ConnectionFiles } from './connection-files.ts';

/** The connection table is sampled after this many new connections. */
const connectionsBetweenSamples = 2000;
/**
 * The connection table is read in chunks, and a sample ends with the chunk that reaches either limit. A large table
 * that is nearly empty is slowest to read.
 */
const sampleLimits = { entries: 1900, ms: 250 };
/** Fewer half-open connections than this use negligible memory. */
const minHalfOpen = 500;
/**
 * How long `isFlooded`, and with it the kernel's `drop_entry`, stays on after the last sign of a flood. The kernel
 * looks at a random 32nd of its table each second (ip_vs_random_dropentry), so only 1 in 300 half-open entries is left
 * after 180 seconds.
 */
const floodDefenceMs = 180_000;

/**
 * Detects a flood of spoofed SYNs. A persistent service keeps each such client for its whole timeout, unless the kernel
 * drops half-open connections (`drop_entry`). By itself, the kernel does that only when memory is low.
 *
 * A flood is assumed when most connections are half-open. An undetected one can therefore at most double the memory
 * that connections use.
 */
export class FloodMonitor {
  readonly #files: ConnectionFiles;
  readonly #logger: Logger;
  #connectionsSeen: number | undefined;
  #isFloodedUntilMs = Number.NEGATIVE_INFINITY;
  #isFlooded = false;
  #isSampling = false;

  constructor(files: ConnectionFiles, logger: Logger) {
    this.#files = files;
    this.#logger = logger;
  }

  get isFlooded(): boolean {
    return this.#isFlooded;
  }

  /**
   * Starts a sample if one is due. Its result counts from the next call on.
   * @param nowMs monotonic
   */
  check(nowMs: number): void {
    if (!this.#isSampling && this.#isSampleDue()) void this.#sample(nowMs);
    const isFlooded = nowMs < this.#isFloodedUntilMs;
    if (isFlooded === this.#isFlooded) return;
    this.#isFlooded = isFlooded;
    if (isFlooded)
      this.#logger.warn(
        'most connections are half-open, as in a SYN flood; the kernel drops such entries now',
      );
    else this.#logger.info('the flood of half-open connections is over');
  }

  #isSampleDue(): boolean {
    const stats = this.#files.readStats();
    if (stats === undefined) return false;
    const total = readTotalConnections(stats);
    // The counter restarts from 0 when a user resets it.
    const before = Math.min(this.#connectionsSeen ?? 0, total);
    if (total - before < connectionsBetweenSamples) {
      this.#connectionsSeen = before;
      return false;
    }
    this.#connectionsSeen = total;
    return true;
  }

  async #sample(nowMs: number): Promise<void> {
    this.#isSampling = true;
    const endMs = performance.now() + sampleLimits.ms;
    const sample: ConnectionTableEntry[] = [];
    try {
      for await (const entries of this.#files.readTable())
        if (sample.push(...entries) >= sampleLimits.entries || performance.now() > endMs) break;
    } catch {
      // Without the file, no flood is known.
    }
    this.#isSampling = false;
    // A persistence entry has no client port.
    const connections = sample.filter(({ clientPort }) => clientPort !== 0).length;
    const halfOpen = sample.filter(({ state }) => state === 'SYN_RECV').length;
    if (halfOpen >= minHalfOpen && halfOpen * 2 > connections)
      this.#isFloodedUntilMs = nowMs + floodDefenceMs;
  }
}
