import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { parseCidr } from '#base';
import { findUnannouncedVips, type DirectorFacts } from '#plan';
import { addressPool, desire, facts, virtualService } from '../world.ts';

const uplink = (name: string, subnet: string) => ({ name, subnets: [parseCidr(subnet)], mtu: 1500 });
const eth0 = uplink('eth0', '192.0.2.0/24');
const eth1 = uplink('eth1', '10.0.0.0/16');
const via = (...devices: string[]) => ({ defaultDevices: { IPv4: devices, IPv6: [] } });
const l2 = { l2: {} };

describe('a VIP outside the subnets of the host', () => {
  const scenarios: [string, object | undefined, Partial<DirectorFacts>, string][] = [
    ['is routed by default', undefined, via('eth0'), 'lvs0'],
    ['is routed if its pool says so', { routed: {} }, via('eth0'), 'lvs0'],
    ['of an L2 pool is routed, and on the only uplink', l2, { uplinks: [eth1] }, 'lvs0 eth1'],
    ['of an L2 pool is routed, and on the uplink of the default route', l2, via('eth1'), 'lvs0 eth1'],
    [
      'of an L2 pool stays on an interface that has lost its subnet',
      l2,
      { ...via('eth0'), knownUplinks: [eth0, eth1, uplink('eth2', '203.0.113.0/24')] },
      'eth2',
    ],
    ['of an L2 pool is reported without a default route', l2, {}, 'lvs0 NoUplinkForAddress'],
    ['of an L2 pool is reported with ECMP', l2, via('eth0', 'eth1'), 'lvs0 NoUplinkForAddress'],
    [
      'of an L2 pool is reported if the default route is on no uplink',
      l2,
      { ...via('wg0'), uplinks: [eth1] },
      'lvs0 NoUplinkForAddress',
    ],
  ];
  for (const [name, announce, host, expected] of scenarios)
    it(name, () => {
      const desired = desire({
        addressPools: [
          addressPool('public', { addresses: ['203.0.113.0/25'], ...(announce && { announce }) }),
        ],
        virtualServices: [virtualService('web', { addresses: [{ ip: '203.0.113.20' }] })],
        facts: { ...facts, uplinks: [eth0, eth1], ...host },
      });
      const reasons = findUnannouncedVips(desired).map(({ reason }) => reason);
      assert.equal([...desired.vips.map(({ device }) => device), ...reasons].join(' '), expected);
    });
});
