import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { ipFamily, parseIpAddress } from '#base';
import {
  assignGatewayDevices,
  placeGateways,
} from '../../../../src/redundancy/failover/keepalived/gateway-addresses.ts';
import { addressPool } from '../../balancing/plan/world.ts';

const addresses = [
  '127.0.0.1/8 lo',
  '192.0.2.2/24 eth0',
  '198.51.100.2/24 eth1',
  '198.51.100.254/32 eth1',
  '2001:db8:5::2/64 eth1',
  '2001:db8:c::2/64 eth0',
  'fe80::a/64 eth0',
  'fe80::b/64 eth1',
].map((line) => {
  const [text, bits, device] = line.split(/[/ ]/) as [string, string, string];
  const ip = parseIpAddress(text);
  return { ip, prefixLength: Number(bits), device, family: ipFamily(ip), protocol: 0, isTentative: false };
});

const host = { addresses, addressPools: [] };

const settings = (...gateways: string[]) => ({
  directors: ['192.0.2.2', '192.0.2.3'].map(parseIpAddress),
  gatewayAddresses: gateways.map(parseIpAddress),
});

describe('a gateway address', () => {
  const scenarios: [string, string[], string[], RegExp?][] = [
    ['goes to the interface of its subnet', ['198.51.100.1', '2001:db8:5::fe'], ['eth1', 'eth1']],
    ['stays where keepalived has put it', ['198.51.100.254'], ['eth1']],
    ['counts once', ['2001:db8:5::fe', '2001:DB8:5:0::FE'], ['eth1']],
    [
      'follows the first other if it is link-local',
      ['fe80::1', '198.51.100.254', '192.0.2.254'],
      ['eth1', 'eth1', 'eth0'],
    ],
    ['is not added if it is link-local and nothing names its interface', ['fe80::1'], [], /is not added/],
    ['is not an address of this host', ['198.51.100.2'], [], /own address/],
    ['is not that of another director', ['192.0.2.3'], [], /own address/],
    ['is not a network address', ['198.51.100.0'], [], /network or broadcast/],
    ['is not a broadcast address', ['198.51.100.255'], [], /network or broadcast/],
    ['is not a loopback address', ['127.0.0.5'], [], /loopback/],
    ['is in a subnet of this host', ['203.0.113.1'], [], /in no network/],
  ];
  for (const [name, gateways, devices, warning = /^$/] of scenarios)
    it(name, () => {
      const places = placeGateways(settings(...gateways), host);
      assert.deepEqual(
        places.flatMap(({ device }) => device ?? []),
        devices,
      );
      assert.match(places.map(({ problem }) => problem).join(''), warning);
    });

  it('that is link-local and alone goes to the one interface with IPv6 real servers', () => {
    const deviceFor = (realServerCIDRs: string[], own = addresses) =>
      placeGateways(settings('fe80::1'), {
        addresses: own,
        addressPools: [addressPool('pool', { realServerCIDRs })],
      })[0]?.device;
    assert.equal(deviceFor(['2001:db8:5::/64', '192.0.2.0/24']), 'eth1');
    assert.equal(deviceFor(['2001:db8:5::11/128']), 'eth1');
    assert.equal(deviceFor(['2001:db8:c::/48']), 'eth0');
    assert.equal(deviceFor(['2001:db8::/32']), undefined);
    assert.equal(deviceFor(['2001:db8:9::/64']), undefined);
    assert.equal(
      deviceFor(
        [],
        addresses.filter(({ device }) => device === 'eth1'),
      ),
      'eth1',
    );
  });

  it('that is link-local stays on its interface until the settings name another', () => {
    const ip = parseIpAddress('fe80::1');
    const deviceFor = (facts: object, ...realServerCIDRs: string[]) =>
      placeGateways(settings(ip), {
        addresses,
        addressPools: [addressPool('pool', { realServerCIDRs })],
        ...facts,
      })[0]?.device;
    const ofBackup = { assigned: [{ ip, device: 'eth1' }] };
    const ofMaster = { addresses: [...addresses, { ...addresses.at(-1), ip, prefixLength: 128 }] };
    for (const facts of [ofBackup, ofMaster]) {
      assert.equal(deviceFor(facts, '2001:db8::/32'), 'eth1');
      assert.equal(deviceFor(facts, '2001:db8:9::/64'), 'eth1');
      assert.equal(deviceFor(facts, '2001:db8:c::/64'), 'eth0');
    }
    for (const lost of [['2001:db8:5::2'], ['2001:db8:5::2', 'fe80::b']])
      for (const networks of [['2001:db8::/32'], ['2001:db8:5::/64'], ['2001:db8:5::/64', '2001:db8:c::/64']])
        assert.equal(
          deviceFor(
            { ...ofBackup, addresses: addresses.filter((own) => !lost.includes(own.ip)) },
            ...networks,
          ),
          'eth1',
        );
    const renamed = { assigned: [{ ip, device: 'gone0' }] };
    assert.deepEqual(
      [deviceFor(renamed, '2001:db8::/32'), deviceFor(renamed, '2001:db8:5::/64')],
      [undefined, 'eth1'],
    );
  });

  it('outside all subnets keeps a host from taking VIPs, but not from electing a routed master', () => {
    assert.throws(() => assignGatewayDevices(settings('203.0.113.1'), host, true), /203\.0\.113\.1/);
    assert.deepEqual(assignGatewayDevices(settings('203.0.113.1'), host, false), []);
  });
});
