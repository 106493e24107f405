import type { IpAddress } from '#base';
import type { ObservedVersions } from '../source/desired-source.ts';

/**
 * Tracks the resource versions, one for each kind of object, up to which all changes are programmed in the kernel. A
 * VIP is probed for half a second before it is first bound. During that time, the versions stay just before the change
 * that added the VIP, so older changes still count as programmed.
 */
export class ProgrammedVersions {
  #last: ObservedVersions = {};
  /** The versions from before each pending VIP was added, oldest first. */
  #versionsBeforeVip: ReadonlyMap<IpAddress, ObservedVersions> = new Map();

  /**
   * Returns the versions that count as programmed.
   * @param awaited VIPs that are not bound yet, because other hosts may still reply to the probe
   */
  update(versions: ObservedVersions, awaited: readonly IpAddress[]): ObservedVersions {
    const awaitedVips = new Set(awaited);
    const kept = [...this.#versionsBeforeVip].filter(([ip]) => awaitedVips.has(ip));
    this.#versionsBeforeVip = new Map([
      ...kept,
      ...awaited.map((ip) => [ip, this.#versionsBeforeVip.get(ip) ?? this.#last] as const),
    ]);
    this.#last = versions;
    const [oldest = versions] = this.#versionsBeforeVip.values();
    return oldest;
  }
}
