import { ipBits, isInCidr, maskAddress, type IpAddress } from '#base';
import { isAnnouncedOn, type ObservedAddress } from './types.ts';

interface AdoptionSettings {
  readonly adoptAddresses?: readonly IpAddress[] | undefined;
  readonly interfaces?: readonly { readonly addresses: readonly IpAddress[] }[] | undefined;
}

/**
 * Returns the addresses of `failover.adoptAddresses` that this host has and can do without. An IPv4 primary is left
 * alone, because its secondaries would go with it. So is the host's only way into a subnet, unless
 * `failover.interfaces` says that the address needs none.
 * @param addresses the addresses of the host, in the kernel's order
 */
export function findAdoptable(
  addresses: readonly ObservedAddress[],
  { adoptAddresses = [], interfaces = [] }: AdoptionSettings = {},
): ReadonlySet<ObservedAddress> {
  if (adoptAddresses.length === 0) return new Set();
  const isWanted = new Set(adoptAddresses);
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
      if (neighbours.length === 0) return interfaces.some((one) => one.addresses.includes(ip));
      const [first] =
        neighbours.find(([, other]) => other.device === device && other.prefixLength === prefixLength) ?? [];
      return family === 'IPv6' || first === undefined || first < index;
    }),
  );
}

/** Returns the addresses that stay the host's own. */
export function withoutAdoptable(
  addresses: readonly ObservedAddress[],
  settings: AdoptionSettings | undefined,
): readonly ObservedAddress[] {
  const adoptable = findAdoptable(addresses, settings);
  return adoptable.size === 0 ? addresses : addresses.filter((address) => !adoptable.has(address));
}
