import {
  formatCidr,
  ipBits,
  ipFamily,
  ipFromBigInt,
  ipToBigInt,
  isLvsError,
  maskAddress,
  parseIpRange,
  tryParseIpAddress,
  type IpRange,
} from '#base';
import { notImportedNote, quote, type Note } from '../notes.ts';
import type { MetalLbPool } from './configuration.ts';
import type { Field } from './field.ts';

/** The limit of ranges in an AddressPool. */
const maxRanges = 256;

export interface PoolAddresses {
  /** For `spec.addresses`. */
  readonly texts: readonly string[];
  readonly ranges: readonly IpRange[];
  readonly notes: readonly Note[];
}

export function convertAddresses({ addresses, avoidBuggyIPs }: MetalLbPool): PoolAddresses {
  if (!addresses.isSet) throw addresses.error('is missing or empty');
  const sourceRanges = [...new Set(addresses.items().map(readRange))];
  const withoutBuggyIps = avoidBuggyIPs.flag(false)
    ? sourceRanges.flatMap(splitAroundBuggyIps)
    : sourceRanges;
  const fitsInPool = withoutBuggyIps.length <= Math.max(maxRanges, sourceRanges.length);
  const texts = fitsInPool ? withoutBuggyIps : sourceRanges;
  const advice = `Leaving out .0 and .255 takes more than ${maxRanges} ranges. List only those that you need.`;
  return {
    texts,
    ranges: texts.map(parseIpRange),
    notes: fitsInPool ? [] : [notImportedNote(avoidBuggyIPs.at, `${avoidBuggyIPs.key}. ${advice}`)],
  };
}

function readRange(field: Field): string {
  const text = field.text().replaceAll(/\s/g, '');
  // MetalLB takes 192.0.2.250/28 for the network that has this address.
  const [, host = '', length = ''] = /^([^/]+)\/(\d+)$/.exec(text) ?? [];
  const [ip, prefixLength] = [tryParseIpAddress(host), Number(length)];
  if (ip !== undefined && prefixLength <= ipBits(ipFamily(ip)))
    return formatCidr({ address: maskAddress(ip, prefixLength), prefixLength });
  try {
    return formatRange(parseIpRange(text));
  } catch (error) {
    if (!isLvsError(error, 'LVS_ADDRESS_INVALID')) throw error;
    throw field.error(`must be a network or an ascending range of addresses, not ${quote(field.text())}`);
  }
}

function formatRange({ first, last }: IpRange): string {
  return `${first}-${last}`;
}

/** Splits a range around the addresses that end in .0 or .255. It stops when the parts cannot fit a pool. */
function splitAroundBuggyIps(text: string): readonly string[] {
  const range = parseIpRange(text);
  if (ipFamily(range.first) === 'IPv6') return [text];
  const [first, last] = [Number(ipToBigInt(range.first)), Number(ipToBigInt(range.last))];
  const address = (value: number) => ipFromBigInt(BigInt(value), 'IPv4');
  const parts: string[] = [];
  for (let block = first - (first % 256); block <= last && parts.length <= maxRanges; block += 256) {
    const [from, to] = [Math.max(first, block + 1), Math.min(last, block + 254)];
    if (from === first && to === last) return [text];
    if (from <= to) parts.push(formatRange({ first: address(from), last: address(to) }));
  }
  return parts;
}
