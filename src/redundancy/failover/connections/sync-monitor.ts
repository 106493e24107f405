import { LvsError } from '#base';
import { syncGroup } from '#host-network';
import { silentBeats } from '#peers';

/** A backup that hears nothing from a master for this long reports it. */
const deafBeats = 10;
/** When the table is sent after a director has appeared. The second copy makes up for lost datagrams. */
const resendBeats = [1, 15];

/** Tracks which ports are heard, and decides when a director needs the whole connection table. */
export class SyncMonitor {
  #beat = 0;
  /** The beats since a director last appeared. Those in which none is heard do not count, so no copy is skipped. */
  #sinceAppeared = Number.POSITIVE_INFINITY;
  #lastGreeted = Number.NEGATIVE_INFINITY;
  /** The beat in which each port was last heard, or in which there was no master to hear. */
  readonly #heard = { kernelPort: 0, directorPort: 0 };

  /** Whether the kernel's port should be checked again. */
  get wantsSample(): boolean {
    return this.#beat - this.#heard.kernelPort >= silentBeats;
  }

  hearKernelPort(): void {
    this.#heard.kernelPort = this.#beat;
  }

  /** @param hasAppeared whether it is new, has restarted or was silent, so that it may have missed connections */
  hearDirector(hasAppeared: boolean): void {
    if (hasAppeared) this.#sinceAppeared = 0;
    this.#lastGreeted = this.#heard.directorPort = this.#beat;
  }

  /** Has the table sent as if a director had appeared. */
  resend(): void {
    this.#sinceAppeared = 0;
  }

  /**
   * Advances the time by one beat.
   * @param isVrrpBackup whether another director should be sending connections
   * @returns whether to send the whole table now
   */
  beat(isVrrpBackup: boolean): boolean {
    this.#beat++;
    if (!isVrrpBackup) this.#heard.kernelPort = this.#heard.directorPort = this.#beat;
    // Reading a large table takes a core for up to a minute, which is wasted on a director that is gone again.
    const isHeard = this.#beat - this.#lastGreeted <= silentBeats;
    return isHeard && resendBeats.includes(++this.#sinceAppeared);
  }

  /** @param needsDirectorPort false if only idle connections depend on it; a master of version 0.1.0 does not use it */
  findProblem(device: string, needsDirectorPort: boolean): LvsError | undefined {
    const names = needsDirectorPort ? (['kernelPort', 'directorPort'] as const) : (['kernelPort'] as const);
    const deaf = names.find((name) => this.#beat - this.#heard[name] > deafBeats);
    if (deaf === undefined) return undefined;
    return new LvsError(
      'LVS_SYNC_FAILED',
      `This director receives no connection sync from the master on ${device}, UDP port ${syncGroup[deaf]}. ` +
        'Open connections would be lost in a failover.',
      {
        hint:
          `Let UDP ports ${syncGroup.directorPort} and ${syncGroup.kernelPort} to ${syncGroup.address} pass ` +
          'between the directors, and give all of them the same failover settings.',
      },
    );
  }
}
