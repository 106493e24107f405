import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { parseCidr, parseIpAddress } from '#base';
import { addressPool, desire, facts, realServer, virtualService } from '../world.ts';

const uplinks = [
  { name: 'eth0', subnets: ['192.0.2.0/25', '2001:db8::/64'].map(parseCidr), mtu: 9000 },
  { name: 'eth1', subnets: ['10.0.0.0/16', '2001:db8:1::/64'].map(parseCidr), mtu: 9000 },
];

interface SetUp {
  /** Undefined without failover. */
  readonly gateways?: string[];
  readonly announce?: object;
  readonly forwarding?: object;
  readonly vip?: string;
  readonly rip?: string;
  readonly isFromFiles?: boolean;
  readonly instances?: string[][];
}

function warningsOf(setUp: SetUp): string[] {
  const { gateways, announce, forwarding, vip = '192.0.2.10', rip = '10.0.0.5', isFromFiles = true } = setUp;
  const directors = ['192.0.2.1', '192.0.2.2'].map(parseIpAddress);
  const failover = gateways && {
    directors,
    gatewayAddresses: gateways.map(parseIpAddress),
    isFromFiles,
    instances: setUp.instances,
  };
  const { rejections } = desire({
    addressPools: [addressPool('public', announce && { announce })],
    virtualServices: [virtualService('web', { addresses: [{ ip: vip }], ...(forwarding && { forwarding }) })],
    realServers: [realServer('a', 'web', [rip])],
    facts: { ...facts, uplinks, failover },
  });
  assert.ok(rejections.every(({ severity }) => severity === 'warning'));
  return rejections.map(({ reason }) => reason);
}

const gateways = ['10.0.0.254'];
const spread = { l2: { spread: true } };
const ipv6 = { vip: '2001:db8::10', rip: '2001:db8:1::5' };
const labels = { matchLabels: { rack: 'a' } };

describe('NAT without SNAT', () => {
  const scenarios: Record<string, [string, SetUp][]> = {
    'no warning': [
      ['on a single director', {}],
      ['with a moving gateway', { gateways }],
      ['in the instance of its gateway', { gateways, instances: [['192.0.2.10', ...gateways]] }],
      ['with a link-local gateway', { ...ipv6, gateways: ['fe80::1'] }],
      ['with servers behind a router', { gateways, rip: '10.9.0.5' }],
      [
        'with a routed VIP and a moving next hop',
        { gateways: [...gateways, '192.0.2.126'], vip: '192.0.2.200' },
      ],
      ['where another program moves the VIP', { gateways: [], announce: { none: {} } }],
      ['in a cluster whose pool has no failover', { gateways: [], isFromFiles: false }],
      ['with spread switched off', { gateways, announce: { l2: { spread: false } } }],
      ['once it has SNAT', { gateways: [], announce: spread, forwarding: { sourceNAT: true } }],
      ['once it is DR', { gateways: [], announce: spread, forwarding: { method: 'DR' } }],
    ],
    NoMovingGateway: [
      ['without gateway addresses', { gateways: [] }],
      ['without them in a cluster', { gateways: [], isFromFiles: false, announce: { l2: {} } }],
      ['without them and routed', { gateways: [], isFromFiles: false, announce: { routed: {} } }],
      ['with a gateway of the other family', { ...ipv6, gateways }],
      ['with a gateway in another subnet', { gateways: ['192.0.2.126'] }],
    ],
    GatewayElsewhere: [
      ['with spread', { gateways, announce: spread }],
      ['with spread, before the directors are known', { announce: spread }],
      ['in another instance than its gateway', { gateways, instances: [['192.0.2.10']] }],
      ['with preferred nodes', { gateways, announce: { l2: { preferredNodes: labels } } }],
      ['with allowed nodes', { gateways, announce: { l2: { allowedNodes: labels } } }],
      ['with a VIP that is routed to all directors', { gateways, announce: { routed: {} } }],
    ],
  };
  for (const [reason, rows] of Object.entries(scenarios))
    for (const [name, setUp] of rows)
      it(`gets ${reason} ${name}`, () =>
        assert.deepEqual(warningsOf(setUp), reason === 'no warning' ? [] : [reason]));
});
