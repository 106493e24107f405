import assert from 'node:assert/strict';
import { test } from 'node:test';
import { defaultDirectorConfiguration } from '#api';
import { ipFamily, parseIpAddress } from '#base';
import { computeDirectorFacts } from '../../../../src/director/host/facts.ts';
import type { ObservedAddress } from '#host-network';

const address = (text: string, device = 'eth0'): ObservedAddress => {
  const [ip, prefixLength] = text.split('/');
  const parsed = parseIpAddress(ip ?? '');
  return {
    ip: parsed,
    prefixLength: Number(prefixLength),
    device,
    family: ipFamily(parsed),
    protocol: 0,
    isTentative: false,
  };
};

const additionalOf = (addresses: readonly ObservedAddress[], cluster?: object) =>
  computeDirectorFacts({
    links: ['eth0', 'eth1'].map((name, index) => ({
      index,
      name,
      kind: undefined,
      mtu: 1500,
      isUp: true,
      hasCarrier: true,
      hasArp: true,
      hardwareAddress: new Uint8Array(6),
    })) as never,
    addresses,
    ownedVips: [],
    nextHops: [],
    addressesOfOthers: [],
    denyingChains: [],
    reservedPages: undefined,
    synchronizesConnections: false,
    unavailableSchedulers: [],
    configuration: defaultDirectorConfiguration(),
    cluster: cluster as never,
  }).additionalAddresses;

test('addresses that VRRP or the network configuration has put beside those of the host are known', () => {
  const own = [address('192.0.2.1/24'), address('2001:db8::1/64'), address('fe80::1/64')];
  const added = [
    address('192.0.2.150/32'),
    address('192.0.2.151/24'),
    address('203.0.113.5/32'),
    address('2001:db8::96/128'),
  ];
  const expected = ['192.0.2.150', '192.0.2.151', '2001:db8::96', '203.0.113.5'];
  assert.deepEqual(additionalOf([...own, ...added]), expected);
  assert.deepEqual(additionalOf([...own, ...added], {}), [], 'tenants of a cluster take none of them');
});

test('the addresses of the host itself are not among them, single ones neither', () => {
  assert.deepEqual(
    additionalOf([
      address('192.0.2.1/32'),
      address('fe80::1/64'),
      address('2001:db8::1/128'),
      address('198.51.100.1/24', 'eth1'),
      address('198.51.100.7/32', 'lo'),
    ]),
    [],
  );
});
