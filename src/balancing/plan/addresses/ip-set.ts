import { BlockList } from 'node:net';
import {
  formatCidr,
  ipFamily,
  ipv4ToNumber,
  parseIpRange,
  type Cidr,
  type IpAddress,
  type IpRange,
} from '#base';

/** A set of addresses, built once from networks and ranges. Each reconcile looks up thousands of addresses in it. */
export interface IpSet {
  has(ip: IpAddress): boolean;
  readonly isEmpty: boolean;
}

export function ipSet(cidrs: readonly Cidr[], ranges: readonly IpRange[] = []): IpSet {
  const all = [...cidrs.map(rangeOfCidr), ...ranges];
  // A lookup in a BlockList creates a native object, which takes much longer than comparing numbers.
  const ipv4: (readonly [first: number, last: number])[] = [];
  const ipv6 = new BlockList();
  for (const { first, last } of all) {
    if (ipFamily(first) === 'IPv4') ipv4.push([ipv4ToNumber(first), ipv4ToNumber(last)]);
    else ipv6.addRange(first, last, 'ipv6');
  }
  return {
    isEmpty: all.length === 0,
    has: (ip) => {
      if (all.length === 0) return false;
      if (ipFamily(ip) === 'IPv6') return ipv6.check(ip, 'ipv6');
      const value = ipv4ToNumber(ip);
      return ipv4.some((range) => range[0] <= value && value <= range[1]);
    },
  };
}

/** First and last address of a network. */
export function rangeOfCidr(cidr: Cidr): IpRange {
  return parseIpRange(formatCidr(cidr));
}
