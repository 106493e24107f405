import { utimesSync } from 'node:fs';
import { join } from 'node:path';
import type { Clock, Logger } from '#base';
import { loadStoredFile, writeFileAtomically } from '#runtime';
import type { DirectorStatus } from './director-status.ts';
import { statusFormat } from './status-format.ts';

/** Readers treat a status as stale if it has not been confirmed for several times this interval. */
export const confirmSeconds = 10;

/**
 * Writes `status.json`. The file is replaced as a whole, and not synced to disk, because it has no value after a
 * crash.
 */
export class StatusFile {
  /**
   * Whether the previous process was isolated. It is read from the last status, because the kernel shows only that the
   * servers are down.
   */
  readonly wasIsolated: boolean;
  readonly #path: string;
  readonly #logger: Logger;
  readonly #clock: Clock;
  #confirmedMs = Number.NEGATIVE_INFINITY;
  #isFailing = false;

  constructor(stateDirectory: string, logger: Logger, clock: Clock) {
    this.#clock = clock;
    this.#path = join(stateDirectory, 'status.json');
    this.#logger = logger;
    // A damaged or newer file is renamed instead of overwritten.
    const previous = loadStoredFile(this.#path, statusFormat, { logger, renamesUnreadable: true });
    this.wasIsolated = previous?.conditions.some(({ reason }) => reason === 'MostServersFail') === true;
  }

  /**
   * A failed write does not stop the director. It is logged once.
   * @returns whether it was written
   */
  write(status: DirectorStatus): boolean {
    try {
      const text = JSON.stringify({ schemaVersion: statusFormat.version, ...status }, undefined, 1);
      writeFileAtomically(this.#path, `${text}\n`, { sync: false, mode: 0o644 });
      this.#isFailing = false;
      this.#confirmedMs = this.#clock.monotonicMs();
    } catch (error) {
      if (!this.#isFailing) this.#logger.warn('the status file was not written', { error });
      this.#isFailing = true;
    }
    return !this.#isFailing;
  }

  /** Touches the file to show that its content is still current. Otherwise, an unchanged status would look stale. */
  confirm(): void {
    const nowMs = this.#clock.monotonicMs();
    // A file that could not be replaced is stale and must not be touched.
    if (this.#isFailing || nowMs - this.#confirmedMs < confirmSeconds * 1000) return;
    this.#confirmedMs = nowMs;
    const seconds = this.#clock.wallMs() / 1000;
    try {
      utimesSync(this.#path, seconds, seconds);
    } catch {
      // The error is ignored. The status then looks stale, which it will be if the file cannot be written either.
    }
  }
}
