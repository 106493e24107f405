import { ipBits, isInCidr, maskAddress, type IpAddress } from '../base/index.ts';
import { isAnnouncedOn, type ObservedAddress } from './types.ts';

/**
 * Returns the addresses of `failover.adoptAddresses` that this host has and can do without. An address that is the
 * host's only way into its subnet is left alone, and so is an IPv4 primary, whose secondaries would go with it.
 * @param addresses the addresses of the host, in the kernel's order
 */
export function findAdoptable(
  addresses: readonly ObservedAddress[],
  wanted: readonly IpAddress[] = [],
): ReadonlySet<ObservedAddress> {
  if (wanted.length === 0) return new Set();
  const isWanted = new Set(wanted);
  const staying = [...addresses.entries()].filter(
    ([, { ip, prefixLength, family, device }]) =>
      !isWanted.has(ip) && isAnnouncedOn(device) && prefixLength < ipBits(family),
  );
  return new Set(
    addresses.filter(({ ip, prefixLength, family, device }, index) => {
      if (!isWanted.has(ip) || !isAnnouncedOn(device)) return false;
      if (prefixLength === ipBits(family)) return true;
      const neighbours = staying.filter(([, other]) =>
        isInCidr(ip, {
          address: maskAddress(other.ip, other.prefixLength),
          prefixLength: other.prefixLength,
        }),
      );
      const [first] =
        neighbours.find(([, other]) => other.device === device && other.prefixLength === prefixLength) ?? [];
      return neighbours.length > 0 && (family === 'IPv6' || first === undefined || first < index);
    }),
  );
}

/** Returns the addresses that stay the host's own. */
export function withoutAdoptable(
  addresses: readonly ObservedAddress[],
  wanted: readonly IpAddress[] | undefined,
): readonly ObservedAddress[] {
  const adoptable = findAdoptable(addresses, wanted);
  return adoptable.size === 0 ? addresses : addresses.filter((address) => !adoptable.has(address));
}
