import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ipFamily, parseIpAddress } from '#base';
import { findLeadingVips } from '../../../../src/director/host/address-order.ts';

const vips = ['192.0.2.100', '192.0.2.101', '2001:db8::100'];

/** @param listed addresses in the kernel's order, each as `ADDRESS/LENGTH` or `ADDRESS/LENGTH@DEVICE` */
function findIn(listed: string): string {
  const addresses = listed.split(' ').map((text) => {
    const [address = '', length, device = 'eth0'] = text.split(/[/@]/);
    const ip = parseIpAddress(address);
    const prefixLength = Number(length);
    return { ip, prefixLength, device, family: ipFamily(ip), protocol: undefined, isTentative: false };
  });
  return findLeadingVips(addresses, ({ ip }) => vips.includes(ip))
    .map(({ ip }) => ip)
    .join(' ');
}

test("VIPs before the host's own address are moved, also behind a link-local address", () => {
  assert.equal(findIn('192.0.2.100/32 192.0.2.1/24 192.0.2.101/32'), '192.0.2.100');
  assert.equal(findIn('169.254.3.4/16 192.0.2.100/32 192.0.2.9/32 192.0.2.1/24'), '192.0.2.100');
});

for (const [name, listed] of Object.entries({
  'they follow it': '192.0.2.1/24 192.0.2.100/32',
  'it is on another interface': '192.0.2.100/32 192.0.2.1/24@eth1',
  "only another program's VIP follows": '192.0.2.100/32 192.0.2.9/32',
  'their removal would remove it too': '192.0.2.100/24 192.0.2.1/24',
  'they are routed': '192.0.2.100/32@lvs0 192.0.2.1/24@lvs0',
  'they are IPv6 addresses': '2001:db8::100/128 2001:db8::1/64',
}))
  test(`VIPs stay in place if ${name}`, () => assert.equal(findIn(listed), ''));
