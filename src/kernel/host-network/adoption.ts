import { ipBits, isInCidr, maskAddress, type IpAddress } from '#base';
import { isAnnouncingDevice, type ObservedAddress } from './types.ts';

interface AdoptionSettings {
  readonly adoptAddresses?: readonly IpAddress[] | undefined;
  readonly interfaces?: readonly { readonly addresses: readonly IpAddress[] }[] | undefined;
}

/**
 * Returns the addresses of `failover.adoptAddresses` that this host has and can do without, so that the director can
 * take them over as VIPs from the program that added them. An IPv4 primary address is left alone, because its
 * secondaries would go with it. So is the host's only address in a subnet, unless `failover.interfaces` lists it, and
 * so says on which interface it belongs.
 * @param addresses the addresses of the host, in the kernel's order
 */
export function findAdoptable(
  addresses: readonly ObservedAddress[],
  { adoptAddresses = [], interfaces = [] }: AdoptionSettings = {},
): ReadonlySet<ObservedAddress> {
  if (adoptAddresses.length === 0) return new Set();
  const wantedIps = new Set(adoptAddresses);
  const stayingEntries = [...addresses.entries()].filter(
    ([, { ip, prefixLength, family, device }]) =>
      !wantedIps.has(ip) && isAnnouncingDevice(device) && prefixLength < ipBits(family),
  );
  return new Set(
    addresses.filter(({ ip, prefixLength, family, device }, index) => {
      if (!wantedIps.has(ip) || !isAnnouncingDevice(device)) return false;
      if (prefixLength === ipBits(family)) return true;
      const sameSubnet = stayingEntries.filter(([, other]) =>
        isInCidr(ip, {
          address: maskAddress(other.ip, other.prefixLength),
          prefixLength: other.prefixLength,
        }),
      );
      if (sameSubnet.length === 0) return interfaces.some((configured) => configured.addresses.includes(ip));
      const [firstIndex] =
        sameSubnet.find(([, other]) => other.device === device && other.prefixLength === prefixLength) ?? [];
      return family === 'IPv6' || firstIndex === undefined || firstIndex < index;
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
