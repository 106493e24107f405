import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import * as fc from 'fast-check';
import {
  ipBits,
  ipFromBigInt,
  ipToBigInt,
  maskAddress,
  parseCidr,
  parseIpAddress,
  type IpFamily,
} from '#base';
import { ipSet, rangeOfCidr } from '../../../../../src/balancing/plan/addresses/ip-set.ts';

/** Close together, so that an address is often in a network, and at its edges. */
const address = (family: IpFamily) =>
  fc
    .bigInt({ min: 0n, max: 40n })
    .map((offset) => ipFromBigInt((family === 'IPv4' ? 0x0a00_0100n : 0x2001_0db8n << 96n) + offset, family));

describe('a set of addresses', () => {
  for (const family of ['IPv4', 'IPv6'] as const) {
    it(`holds what lies between the ends of its networks and ranges, ${family}`, async () => {
      const network = fc
        .tuple(address(family), fc.integer({ min: ipBits(family) - 6, max: ipBits(family) }))
        .map(([ip, length]) => parseCidr(`${maskAddress(ip, length)}/${length}`));
      const range = fc
        .tuple(address(family), address(family))
        .map(([a, b]) => (ipToBigInt(a) <= ipToBigInt(b) ? { first: a, last: b } : { first: b, last: a }));
      await fc.assert(
        fc.property(fc.array(network), fc.array(range), address(family), (cidrs, ranges, ip) => {
          const isInside = [...cidrs.map(rangeOfCidr), ...ranges].some(
            ({ first, last }) => ipToBigInt(first) <= ipToBigInt(ip) && ipToBigInt(ip) <= ipToBigInt(last),
          );
          assert.equal(ipSet(cidrs, ranges).has(ip), isInside);
        }),
      );
    });
  }

  it('of all IPv6 addresses holds no IPv4 address, and the other way round', () => {
    const ipv4 = parseIpAddress('10.1.2.3');
    const ipv6 = parseIpAddress('2001:db8::1');
    const allIpv4 = ipSet([parseCidr('0.0.0.0/0')]);
    const allIpv6 = ipSet([parseCidr('::/0')]);
    assert.deepEqual([allIpv4.has(ipv4), allIpv4.has(ipv6)], [true, false]);
    assert.deepEqual([allIpv6.has(ipv4), allIpv6.has(ipv6)], [false, true]);
  });

  it('knows whether it is empty', () => {
    assert.ok(ipSet([]).isEmpty);
    assert.ok(!ipSet([parseCidr('10.0.0.0/8')]).isEmpty);
  });
});
