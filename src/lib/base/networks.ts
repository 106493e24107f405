import {
  compareIpAddresses,
  ipBits,
  ipFamily,
  ipFromBigInt,
  ipToBigInt,
  isInCidr,
  type Cidr,
  type IpAddress,
  type IpRange,
} from './ip-address.ts';

/**
 * The placeholder for the VIP of a service that intercepts destination networks and so has none. No real VIP can be an
 * unspecified address.
 */
export const placeholderVip = { IPv4: '0.0.0.0' as IpAddress, IPv6: '::' as IpAddress } as const;

export function isPlaceholderVip(ip: IpAddress): boolean {
  return ip === placeholderVip[ipFamily(ip)];
}

export function singleAddressCidr(address: IpAddress): Cidr {
  return { address, prefixLength: ipBits(ipFamily(address)) };
}

export function containsNetwork(outer: Cidr, inner: Cidr): boolean {
  return outer.prefixLength <= inner.prefixLength && isInCidr(inner.address, outer);
}

export function overlapsNetworks(network: Cidr, others: readonly Cidr[]): boolean {
  return others.some((other) => containsNetwork(other, network) || containsNetwork(network, other));
}

/** The fewest networks that have exactly the addresses of a range. */
export function networksOfRange({ first, last }: IpRange): readonly Cidr[] {
  const family = ipFamily(first);
  const end = ipToBigInt(last) + 1n;
  const networks: Cidr[] = [];
  for (let start = ipToBigInt(first); start < end;) {
    let bits = 0n;
    while (start % (2n << bits) === 0n && start + (2n << bits) <= end) bits++;
    networks.push({ address: ipFromBigInt(start, family), prefixLength: ipBits(family) - Number(bits) });
    start += 1n << bits;
  }
  return networks;
}

/** The fewest networks that have the same addresses, sorted. */
export function mergeNetworks(networks: readonly Cidr[]): readonly Cidr[] {
  const ranges: { readonly first: IpAddress; end: bigint }[] = [];
  for (const { address, prefixLength } of networks.toSorted((a, b) =>
    compareIpAddresses(a.address, b.address),
  )) {
    const start = ipToBigInt(address);
    const end = start + (1n << BigInt(ipBits(ipFamily(address)) - prefixLength));
    const last = ranges.at(-1);
    if (last === undefined || ipFamily(last.first) !== ipFamily(address) || last.end < start)
      ranges.push({ first: address, end });
    else if (last.end < end) last.end = end;
  }
  return ranges.flatMap(({ first, end }) =>
    networksOfRange({ first, last: ipFromBigInt(end - 1n, ipFamily(first)) }),
  );
}
