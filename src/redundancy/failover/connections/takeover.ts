import type { IpAddress } from '#base';

/** The kernel sends its sync within about 2 s, but a process that has ended is missed only after 8 s. */
const shortestMs = 10_000;
/** IPVS forgets a handshake after this time. */
const longestMs = 60_000;

/** Tells for how long after a takeover the old master may still send connections that this director does not know. */
export class Takeover {
  #elsewhere: ReadonlySet<IpAddress> = new Set();
  #sinceMs = Number.NEGATIVE_INFINITY;
  #untilMs = Number.NEGATIVE_INFINITY;

  /**
   * Call it once a second.
   * @param isRestarting whether another director's kernel responds, but not its process
   */
  follow(
    { held, elsewhere }: Readonly<Record<'held' | 'elsewhere', readonly IpAddress[]>>,
    isRestarting: () => boolean,
    nowMs: number,
  ): void {
    const hasGained = this.#hasGained(() => held);
    this.#elsewhere = new Set(elsewhere);
    if (hasGained) this.#sinceMs = nowMs;
    if (hasGained || (nowMs < this.#untilMs && isRestarting()))
      this.#untilMs = Math.min(nowMs + shortestMs, this.#sinceMs + longestMs);
  }

  /** @param readHeld reads the kernel, because the first packets arrive before the next `follow` */
  isPending(readHeld: () => readonly IpAddress[], nowMs: number): boolean {
    return nowMs < this.#untilMs || this.#hasGained(readHeld);
  }

  #hasGained(readHeld: () => readonly IpAddress[]): boolean {
    return this.#elsewhere.size > 0 && readHeld().some((vip) => this.#elsewhere.has(vip));
  }
}
