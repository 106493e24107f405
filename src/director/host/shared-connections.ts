import { isPlaceholderVip, memoize, type IpAddress } from '#base';
import type { ProcConnections, VirtualServiceKey } from '#ipvs';
import { vipsByMark, type DesiredState } from '#plan';
import type { Host } from './host.ts';
import type { FailoverState } from '#failover';

/** The state of failover, with the count of connections to the VIPs that directors share by VRRP. */
export interface VipSharingState extends FailoverState {
  /** The number of known active connections to shared VIPs, or undefined if no other director shares them. */
  readonly knownConnections: number | undefined;
}

/** How often the connections are counted. */
const countIntervalMs = 30_000;
/** Relative changes up to this size are ignored, because each new count is written to the Director object. */
const minChangeShare = 0.1;

/** Counts the active connections to shared VIPs, both this director's own and synchronized ones. */
export class SharedConnections {
  readonly #host: Pick<Host, 'state' | 'traffic'>;
  #countedMs = Number.NEGATIVE_INFINITY;
  #count: number | undefined;

  constructor(host: Pick<Host, 'state' | 'traffic'>) {
    this.#host = host;
  }

  /**
   * Returns the count, which is renewed every `countIntervalMs`, or undefined without shared VIPs.
   * @param vips the VIPs that move between directors by VRRP
   */
  countShared(vips: ReadonlySet<IpAddress>, desired: DesiredState, nowMs: number): number | undefined {
    if (vips.size === 0) {
      this.#count = undefined;
      this.#countedMs = Number.NEGATIVE_INFINITY;
    } else if (nowMs - this.#countedMs >= countIntervalMs) {
      this.#countedMs = nowMs;
      // A service for networks has no VIP, and a placeholder address (0.0.0.0 or ::) stands in for one.
      const names = this.#listServices(desired, (vip) => vips.has(vip) || isPlaceholderVip(vip));
      // With `Recent`, an earlier reading of a large table may be reused.
      const { active } = this.#host.traffic.countConnections(names, 'Recent');
      const last = this.#count ?? Number.NaN;
      if (!(Math.abs(active - last) <= minChangeShare * Math.max(active, last))) this.#count = active;
    }
    return this.#count;
  }

  /** Counts the connections to each list of VIPs, from one reading. */
  countEach(lists: readonly (readonly IpAddress[])[], desired: DesiredState): readonly ProcConnections[] {
    const services = lists.map((list) => {
      const vips = new Set(list);
      return vips.size === 0 ? [] : this.#listServices(desired, (vip) => vips.has(vip));
    });
    return this.#host.traffic.countEach(services);
  }

  #listServices(desired: DesiredState, predicate: (vip: IpAddress) => boolean): readonly string[] {
    return [...this.#host.state.table].flatMap(([name, { key }]) =>
      hasOnlyVips(key, desired, predicate) ? [name] : [],
    );
  }
}

/** Whether the service has VIPs and all of them satisfy `predicate`. */
export function hasOnlyVips(
  key: VirtualServiceKey,
  desired: DesiredState | undefined,
  predicate: (vip: IpAddress) => boolean,
): boolean {
  const vips = listVipsOf(key, desired);
  return vips.length > 0 && vips.every(predicate);
}

const vipsOfMarks = memoize(vipsByMark);

export function listVipsOf(key: VirtualServiceKey, desired: DesiredState | undefined): readonly IpAddress[] {
  return key.kind === 'address'
    ? [key.vip]
    : (vipsOfMarks(desired?.allocations.marks ?? {}).get(key.mark) ?? []);
}
