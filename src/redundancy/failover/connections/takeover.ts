import type { IpAddress } from '#base';

/**
 * The shortest time for which a new VRRP master waits for the old master's connections, which arrive by connection
 * sync. The kernel syncs within about 2 s. But the wait is extended if the old master's process has ended, and it takes
 * 8 s to notice that.
 */
const minWaitMs = 10_000;
/** IPVS forgets a half-open connection after this time, so the old master has nothing more to send. */
const maxWaitMs = 60_000;

/** Tells for how long after a takeover the old master may still send connections that this director does not know. */
export class TakeoverWindow {
  /** The VIPs that other directors held at the last `observeVips`. */
  #vipsElsewhere: ReadonlySet<IpAddress> = new Set();
  #sinceMs = Number.NEGATIVE_INFINITY;
  #untilMs = Number.NEGATIVE_INFINITY;

  /**
   * Starts the wait when a VIP has moved here, and extends it while another director restarts. Call it once a second.
   * @param isRestarting whether another director's kernel responds, but not its process
   */
  observeVips(
    { held, elsewhere }: Readonly<Record<'held' | 'elsewhere', readonly IpAddress[]>>,
    isRestarting: () => boolean,
    nowMs: number,
  ): void {
    const hasGainedVip = this.#hasGained(() => held);
    this.#vipsElsewhere = new Set(elsewhere);
    if (hasGainedVip) this.#sinceMs = nowMs;
    if (hasGainedVip || (nowMs < this.#untilMs && isRestarting()))
      this.#untilMs = Math.min(nowMs + minWaitMs, this.#sinceMs + maxWaitMs);
  }

  /**
   * Whether connections may still arrive from the old master.
   * @param readHeld reads the held VIPs from the kernel, because the first packets arrive before the next `observeVips`
   */
  isPending(readHeld: () => readonly IpAddress[], nowMs: number): boolean {
    return nowMs < this.#untilMs || this.#hasGained(readHeld);
  }

  #hasGained(readHeld: () => readonly IpAddress[]): boolean {
    return this.#vipsElsewhere.size > 0 && readHeld().some((vip) => this.#vipsElsewhere.has(vip));
  }
}
