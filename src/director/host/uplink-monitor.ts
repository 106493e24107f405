import type { IpAddress } from '#base';
import { computeUplinks, findUplink, type ObservedAddress, type ObservedLink } from '#host-network/pure';
import type { Uplink } from '#plan';

/**
 * Recognises that this director has lost its network because all its uplinks are down. It remembers every uplink that
 * has ever worked, because one that is down is no longer among the uplinks. Links that never worked, such as a bridge
 * without ports, do not count.
 */
export class UplinkMonitor {
  readonly #names = new Set<string>();

  /** Whether every uplink that has ever worked is down now. */
  areAllDown(links: readonly ObservedLink[], uplinks: readonly Uplink[]): boolean {
    for (const { name } of uplinks) {
      const link = links.find((candidate) => candidate.name === name);
      if (link !== undefined && isCarrying(link)) this.#names.add(name);
    }
    return this.#names.size > 0 && !links.some((link) => this.#names.has(link.name) && isCarrying(link));
  }
}

/** Returns a function that tells whether an interface is up and has a carrier. */
export function hasLinkIn(links: readonly ObservedLink[]): (device: string) => boolean {
  const names = new Set(links.filter(isCarrying).map(({ name }) => name));
  return (device) => names.has(device);
}

/** Returns a function that names the interface without a carrier, if only that one is in the subnet of an address. */
export function findDeadLinkIn({
  links,
  addresses,
}: {
  readonly links: readonly ObservedLink[];
  readonly addresses: readonly ObservedAddress[];
}): (ip: IpAddress) => string | undefined {
  const hasLink = hasLinkIn(links);
  const suspects = links.filter(({ name }) => !hasLink(name));
  const dead = computeUplinks(suspects, addresses);
  if (dead.length === 0) return () => undefined;
  const alive = computeUplinks(links.filter(isCarrying), addresses);
  return (ip) => {
    const name = findUplink(ip, dead)?.name;
    return name === undefined || findUplink(ip, alive) !== undefined ? undefined : name;
  };
}

function isCarrying({ isUp, hasCarrier }: ObservedLink): boolean {
  return isUp && hasCarrier;
}
