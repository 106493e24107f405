import type { AddressPoolResource } from '#api';
import { listEdits, type IpAddress } from '#base';
import { isInPool } from '#failover';
import { maxEditMs, type Change, type DesiredState } from '#plan';

/**
 * Keeps a VIP that directors share by VRRP for a moment after its last service has gone, in case another service takes
 * it over. Getting a released VIP back would take seconds and a new VRRP election. While a VIP is kept, its clients are
 * refused. So an address that has left all pools, which no service can take over, is released at once.
 */
export class DelayedVipReleases {
  readonly #isShared: (vip: IpAddress) => boolean;
  readonly #dueMs = new Map<IpAddress, number>();
  #lastVips: DesiredState['acceptedServices']['vips'] | undefined;

  constructor(isShared: (vip: IpAddress) => boolean) {
    this.#isShared = isShared;
  }

  /** Leaves out the releases that are not due yet. */
  withoutDelayedReleases(
    changes: readonly Change[],
    { acceptedServices: { vips } }: DesiredState,
    pools: readonly AddressPoolResource[],
    nowMs: number,
  ): readonly Change[] {
    for (const [vip, dueMs] of this.#dueMs) if (dueMs <= nowMs || vips.has(vip)) this.#dueMs.delete(vip);
    for (const { key, newValue } of listEdits(this.#lastVips ?? vips, vips))
      // `maxEditMs` is the time within which the objects of one edit are expected to arrive.
      if (newValue === undefined && this.#isShared(key)) this.#dueMs.set(key, nowMs + maxEditMs);
    this.#lastVips = vips;
    if (this.#dueMs.size === 0) return changes;
    const isKept = (vip: IpAddress): boolean =>
      this.#dueMs.has(vip) && pools.some((pool) => isInPool(vip, pool));
    return changes.filter((change) => change.type !== 'releaseVip' || !isKept(change.binding.vip));
  }
}
