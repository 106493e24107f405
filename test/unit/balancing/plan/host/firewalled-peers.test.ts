import assert from 'node:assert/strict';
import { it } from 'node:test';
import { addressPool, desire, facts, virtualService } from '../world.ts';

it('a firewall is opened for listed directors and for removed ones that are still VRRP peers', () => {
  const peersOf = (denyingChains: string[]) =>
    desire({
      addressPools: [addressPool('public')],
      virtualServices: [virtualService('web')],
      facts: {
        ...facts,
        denyingChains,
        otherDirectors: ['192.0.2.2', '2001:db8::2'],
        vrrpPeers: ['192.0.2.2', '192.0.2.3'],
      },
    }).packetRules.peers;
  assert.deepEqual(peersOf(['IPv4 INPUT']), ['192.0.2.2', '192.0.2.3']);
  assert.deepEqual(peersOf(['IPv6 OUTPUT']), ['2001:db8::2']);
  assert.deepEqual(peersOf(['IPv4 FORWARD']), []);
});

it('messages of directors bypass conntrack, unless a firewall that we cannot open may need their state', () => {
  const untrackedBeside = (hasOtherFirewall: boolean) =>
    desire({
      addressPools: [addressPool('public')],
      virtualServices: [virtualService('web')],
      facts: { ...facts, hasOtherFirewall, otherDirectors: ['192.0.2.2'] },
    }).packetRules.untrackedPeers;
  assert.deepEqual([false, true].map(untrackedBeside), [['192.0.2.2'], []]);
});
