import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { formatCidr } from '#base';
import { addressPool, clusterFacts, desire, facts, realServer, virtualService } from '../world.ts';

describe('a RealServer that lists the only free address of a pool', () => {
  const ip = '192.0.2.48';
  const tenant = { namespace: 'tenant' };
  for (const [what, cidrs, hasService, isBlocked] of [
    ['blocks it if it is served', ['192.0.2.0/24'], true, true],
    ['has no effect if no pool allows it the address', [], true, false],
    ['has no effect without its VirtualService', ['192.0.2.0/24'], false, false],
  ] as const)
    it(what, () => {
      const theirs = virtualService('theirs', { addresses: [{ ip: '198.51.100.1' }] }, tenant);
      const { vips } = desire({
        facts: clusterFacts,
        addressPools: [
          addressPool('own', { addresses: [ip], namespaces: ['default'], realServerCIDRs: [] }),
          addressPool('other', {
            addresses: ['198.51.100.1'],
            namespaces: ['tenant'],
            realServerCIDRs: cidrs,
          }),
        ],
        virtualServices: [
          virtualService('web', { addresses: [{ family: 'IPv4' }] }),
          ...(hasService ? [theirs] : []),
        ],
        realServers: [realServer('any', 'theirs', [ip], {}, tenant)],
      });
      assert.equal(
        vips.some(({ vip }) => vip === ip),
        !isBlocked,
      );
    });
});

describe('the source ranges of a VirtualService whose previous version stays in effect', () => {
  const mistake = { sorryServer: { addresses: ['127.0.0.1'] } };
  const office = ['198.18.0.0/24'];
  const both = { addresses: [{ ip: '192.0.2.10' }, { ip: '2001:db8::10' }] };
  for (const [what, before, after, expected, where = clusterFacts] of [
    ['are the new ones', {}, { ...mistake, sourceRanges: office }, office],
    ['stay if the new version has none', { sourceRanges: office }, mistake, office],
    ['close a family that they lack', both, { ...both, sourceRanges: office }, [...office, '::/128']],
    [
      'leave out a family that the old version lacks',
      {},
      { ...both, ...mistake, sourceRanges: [...office, '2001:db8:9::/48'] },
      office,
    ],
    ['are the old ones from files', {}, { ...mistake, sourceRanges: office }, [], facts],
  ] as const)
    it(what, () => {
      const { accepted: lastAccepted } = desire({
        facts: where,
        virtualServices: [virtualService('web', before)],
      });
      const { accepted } = desire({
        facts: where,
        virtualServices: [virtualService('web', after)],
        lastAccepted,
      });
      assert.deepEqual(accepted.virtualServices[0]?.spec.sourceRanges.map(formatCidr), expected);
    });
});
