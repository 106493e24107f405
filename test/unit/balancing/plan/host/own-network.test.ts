import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { parseCidr } from '#base';
import { addressPool, desire, facts, realServer, virtualService } from '../world.ts';

const subnets = ['192.0.2.0/25', '10.0.0.0/16'].map(parseCidr);

function warningsOf(spec: object, rip = '10.0.0.5', vip = '192.0.2.10'): string[] {
  const { rejections } = desire({
    addressPools: [addressPool('public', { addresses: [vip] })],
    virtualServices: [virtualService('web', { addresses: [{ ip: vip }], ...spec })],
    realServers: [realServer('a', 'web', [rip])],
    facts: { ...facts, uplinks: [{ name: 'eth0', subnets, mtu: 9000 }] },
  });
  return rejections.map(({ severity, reason }) => `${severity} ${reason}`);
}

describe("clients in the real servers' own network", () => {
  const warned: Record<string, Parameters<typeof warningsOf>> = {
    'a source range contains a server': [{ sourceRanges: ['203.0.113.0/24', '10.0.0.0/8'] }],
    'that server is behind a router': [{ sourceRanges: ['10.9.0.0/24'] }, '10.9.0.5'],
    "a source range is in a server's subnet": [{ sourceRanges: ['10.0.7.7/32'] }],
    "the VIP is in a server's subnet": [{}, '10.0.0.5', '10.0.1.1'],
  };
  for (const [name, setUp] of Object.entries(warned))
    it(`get a warning if ${name}`, () =>
      assert.deepEqual(warningsOf(...setUp), ['warning ClientsBesideServers']));

  const sourceRanges = ['10.0.0.0/16'];
  const quiet: Record<string, Parameters<typeof warningsOf>> = {
    'nothing names them': [{}],
    'everybody is admitted': [{ sourceRanges: ['0.0.0.0/0'] }],
    'only others are admitted': [{ sourceRanges: ['203.0.113.0/24'] }, '10.0.0.5', '10.0.1.1'],
    'there is SNAT': [{ sourceRanges, forwarding: { sourceNAT: true } }],
    'the method is DR': [{ sourceRanges, forwarding: { method: 'DR' } }],
  };
  for (const [name, setUp] of Object.entries(quiet))
    it(`get none if ${name}`, () => assert.deepEqual(warningsOf(...setUp), []));
});
