import type { IpAddress } from '#base';
import { computeUplinks, findUplink, type ObservedAddress, type ObservedLink } from '#host-network/pure';
import type { Uplink } from '#plan';

/**
 * Recognises that this director has lost its network because all its uplinks are down. It remembers every uplink that
 * has ever worked, because one that is down is no longer among the uplinks. Links that never worked, such as a bridge
 * without ports, do not count.
 */
export class UplinkMonitor {
  readonly #everWorkingUplinks = new Set<string>();

  /** Whether every uplink that has ever worked is down now. */
  areAllDown(links: readonly ObservedLink[], uplinks: readonly Uplink[]): boolean {
    for (const { name } of uplinks) {
      const link = links.find((candidate) => candidate.name === name);
      if (link !== undefined && isLinkUp(link)) this.#everWorkingUplinks.add(name);
    }
    return (
      this.#everWorkingUplinks.size > 0 &&
      !links.some((link) => this.#everWorkingUplinks.has(link.name) && isLinkUp(link))
    );
  }
}

/** Returns a function that tells whether an interface is up and has a carrier. */
export function createCarrierTest(links: readonly ObservedLink[]): (device: string) => boolean {
  const names = new Set(links.filter(isLinkUp).map(({ name }) => name));
  return (device) => names.has(device);
}

/**
 * Returns a function that takes an address, and names the interface that leads to its subnet if that has no carrier. It
 * returns undefined if a working interface leads there too.
 */
export function createDeadLinkFinder({
  links,
  addresses,
}: {
  readonly links: readonly ObservedLink[];
  readonly addresses: readonly ObservedAddress[];
}): (ip: IpAddress) => string | undefined {
  const hasCarrier = createCarrierTest(links);
  const linksWithoutCarrier = links.filter(({ name }) => !hasCarrier(name));
  const deadUplinks = computeUplinks(linksWithoutCarrier, addresses);
  if (deadUplinks.length === 0) return () => undefined;
  const liveUplinks = computeUplinks(links.filter(isLinkUp), addresses);
  return (ip) => {
    const name = findUplink(ip, deadUplinks)?.name;
    return name === undefined || findUplink(ip, liveUplinks) !== undefined ? undefined : name;
  };
}

function isLinkUp({ isUp, hasCarrier }: ObservedLink): boolean {
  return isUp && hasCarrier;
}
