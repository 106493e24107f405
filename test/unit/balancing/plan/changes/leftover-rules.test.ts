import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { rulesOfVip } from '#host-network/pure';
import { findServiceRuleNeeds } from '../../../../../src/balancing/plan/changes/leftover-rules.ts';
import {
  addressPool,
  busy,
  realServer,
  serverA,
  serverB,
  servingDirector,
  virtualService,
  webKey,
} from '../world.ts';

const vip = '192.0.2.10';

describe('the rules for NAT stay while the kernel has a NAT server that leaves', () => {
  const serviceOf = (servers, more = {}) => ({
    key: { kind: 'address', vip, protocol: 'TCP', port: 80 },
    config: {},
    realServers: new Map(
      Object.entries(servers).map(([name, forwarding]) => [
        name,
        { config: { forwarding }, isSorry: name === 'sorry' },
      ]),
    ),
    ...more,
  });

  for (const [what, desired, inKernel, expected] of [
    ['after a change to DR', serviceOf({ a: 'DR' }), { a: 'NAT' }, true],
    ['during an edit', serviceOf({ a: 'NAT' }, { bridged: 'Servers' }), { a: 'NAT' }, true],
    [
      'beside a sorry server that is left alone',
      serviceOf({ sorry: 'NAT' }),
      { a: 'NAT', sorry: 'NAT' },
      true,
    ],
    ['not once it has gone', serviceOf({ sorry: 'NAT' }), { sorry: 'NAT' }, false],
    ['not if another NAT server brings its own', serviceOf({ b: 'NAT', sorry: 'NAT' }), { a: 'NAT' }, false],
    ['not for a DR server', serviceOf({}), { a: 'DR' }, false],
  ])
    it(what, () =>
      assert.equal(
        findServiceRuleNeeds({ desired, observed: serviceOf(inKernel) })?.hasLeavingNat ?? false,
        expected,
      ),
    );
});

describe('while a server drains', () => {
  const spec = { forwarding: { sourceNAT: true }, sourceRanges: ['203.0.113.0/24'] };

  function rulesAfter(objects, before = {}) {
    const director = servingDirector(spec);
    director.read({ ...director.input, ...before }).pass();
    director.host.connect(webKey, '10.0.0.5:80', busy);
    director.read(objects).pass();
    director.later(1000).pass();
    return rulesOfVip(director.host.packetRules, vip);
  }

  it('a deleted service keeps its port, its source ranges and its SNAT', () => {
    const { claims, sourceNat, openVips } = rulesAfter({});
    assert.deepEqual(
      [claims.length, claims[0].sourceRanges.length, sourceNat.length, openVips],
      [1, 1, 1, []],
    );
  });

  it('its VIP stays open to the host, if it was', () => {
    const addressPools = [addressPool('public', { otherPorts: 'Host' })];
    assert.deepEqual(rulesAfter({ addressPools }, { addressPools }).openVips, [vip]);
    const virtualServices = [virtualService('other', { ports: [{ port: 81 }] })];
    assert.deepEqual(rulesAfter({ virtualServices }, { addressPools }).openVips, [], 'its pool closes it');
  });

  it('a service that has changed to DR keeps its SNAT', () => {
    const virtualServices = [virtualService('web', { forwarding: { method: 'DR' } })];
    assert.equal(rulesAfter({ virtualServices, realServers: [serverB] }).sourceNat.length, 1);
  });

  it('the successor of a port decides who may connect, and the mark', () => {
    const virtualServices = [virtualService('next', { portGrouping: 'Together' })];
    const { claims } = rulesAfter({
      virtualServices,
      realServers: [realServer('a', 'next', serverA.spec.addresses)],
    });
    assert.deepEqual(
      claims.map(({ mark, sourceRanges }) => [mark, sourceRanges]),
      [[0x40_00_00_01, []]],
    );
  });
});
