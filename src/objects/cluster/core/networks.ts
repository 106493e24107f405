import { ipBits, ipFamily, maskAddress, tryParseIpAddress, type Cidr, type IpAddress } from '#base';

/** Parses IP addresses, and skips anything else, such as a hostname or an address with a zone. */
export function readAddresses(texts: readonly string[]): readonly IpAddress[] {
  return texts.map(tryParseIpAddress).filter((ip) => ip !== undefined);
}

/**
 * Parses CIDRs, and skips anything else. Host bits are cleared instead of rejected, because old clusters have such
 * networks, and here they are only used to forbid addresses.
 */
export function readNetworks(texts: readonly string[]): readonly Cidr[] {
  return texts.map(readNetwork).filter((cidr) => cidr !== undefined);
}

function readNetwork(text: string): Cidr | undefined {
  const [, addressText = '', lengthText = ''] = /^(.+)\/(\d{1,3})$/.exec(text) ?? [];
  const ip = tryParseIpAddress(addressText);
  const prefixLength = Number(lengthText);
  if (ip === undefined || prefixLength > ipBits(ipFamily(ip))) return undefined;
  return { address: maskAddress(ip, prefixLength), prefixLength };
}
