import assert from 'node:assert/strict';
import { it } from 'node:test';
import { ipFamily, parseIpAddress } from '#base';
import { findAdoptable } from '../../../../src/kernel/host-network/adoption.ts';

const wanted = ['192.0.2.10', '192.0.2.11', '2001:db8::10'].map(parseIpAddress);

for (const [name, host, adoptable] of [
  ['an address without a subnet', ['192.0.2.10/32 eth0'], ['192.0.2.10']],
  ['a secondary address', ['192.0.2.1/24 eth0', '192.0.2.10/24 eth0', '192.0.2.12/24 eth0'], ['192.0.2.10']],
  ['an address on a macvlan interface', ['192.0.2.10/24 vrrp.51', '192.0.2.1/24 eth0'], ['192.0.2.10']],
  [
    'an IPv6 address, which the kernel lists first',
    ['2001:db8::10/64 eth0', '2001:db8::1/64 eth0'],
    ['2001:db8::10'],
  ],
  ['no primary address', ['192.0.2.10/24 eth0', '192.0.2.1/24 eth0'], []],
  ['not the only addresses of a subnet', ['10.0.0.1/8 eth0', '192.0.2.10/24 eth0', '192.0.2.11/24 eth0'], []],
  ['not the VIP of a DR server', ['192.0.2.10/32 lo', '192.0.2.1/24 eth0'], []],
] as const) {
  it(`a director adopts ${name}`, () => {
    const addresses = host.map((line) => {
      const [text = '', length, device = ''] = line.split(/[/ ]/);
      const ip = parseIpAddress(text);
      return {
        ip,
        prefixLength: Number(length),
        device,
        family: ipFamily(ip),
        protocol: 0,
        isTentative: false,
      };
    });
    assert.deepEqual(
      [...findAdoptable(addresses, { adoptAddresses: wanted })].map(({ ip }) => ip),
      adoptable,
    );
    assert.equal(findAdoptable(addresses, undefined).size, 0);
  });
}

it('the only address of a subnet is adopted if failover.interfaces places it', () => {
  const addresses = [{ ip: '203.0.113.10', prefixLength: 28, family: 'IPv4', device: 'eth0' }];
  const adoptAddresses = ['203.0.113.10'];
  const interfaces = [{ name: 'eth0', addresses: adoptAddresses }];
  assert.equal(findAdoptable(addresses, { adoptAddresses, interfaces }).size, 1);
});
