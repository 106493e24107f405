import assert from 'node:assert/strict';
import { it } from 'node:test';
import { createDeadLinkFinder } from '../../../../src/director/host/uplink-monitor.ts';

const link = (name, hasCarrier) => ({ name, isUp: true, hasCarrier, hasArp: true, mtu: 1500 });
const address = (device, ip) => ({ device, ip, prefixLength: 24, family: 'IPv4', protocol: 0 });

it('a real server is cut off only if every interface in its subnet is dead', () => {
  const deadLinkTo = createDeadLinkFinder({
    links: [link('eth0', true), link('eth1', false), link('eth2', false)],
    addresses: [address('eth0', '192.0.2.1'), address('eth1', '198.51.100.1'), address('eth2', '192.0.2.2')],
  });
  assert.deepEqual(['198.51.100.11', '192.0.2.11', '203.0.113.11'].map(deadLinkTo), [
    'eth1',
    undefined,
    undefined,
  ]);
});
