import assert from 'node:assert/strict';
import { test } from 'node:test';
import { apiVersion, parseResource } from '#api';
import { Caches, isInIpRange, parseCidr } from '#base';
import { compilePools, listAnnouncingPools } from '#plan';
import { findLastPool } from '../../../../../src/balancing/plan/addresses/kept-addresses.ts';

const [vip, own, other] = ['203.0.113.9', '203.0.113.0/28', '203.0.113.64/28'];
const [l2, routed] = [{ l2: { spread: false } }, { routed: { communities: ['1:2'] } }];
const pool = (name: string, range: string, announce?: object) =>
  parseResource({
    apiVersion,
    kind: 'AddressPool',
    metadata: { name },
    spec: { addresses: [range], namespaces: ['*'], announce },
  }).resource;

/** Follows a record through lists of pools. @returns how the VIP is announced at the end */
function announceAfter(steps, { record = { pool: 'a', holders: [] }, subnet = '192.0.2.0/24' } = {}) {
  const uplinks = [{ name: 'eth0', mtu: 1500, subnets: [parseCidr(subnet)] }];
  let current = record;
  for (const pools of steps)
    current = {
      ...current,
      lastPool: findLastPool(vip, [current], { pools: compilePools(pools, undefined), uplinks }),
    };
  return listAnnouncingPools(
    { addressPools: steps.at(-1), addressRecords: new Map([[vip, current]]) },
    {},
    new Caches(),
  )
    .filter(({ spec }) => spec.addresses.some((range) => isInIpRange(vip, range)))
    .map(({ metadata, spec }) => [metadata.name, spec.announce]);
}

test('a VIP keeps its announcement through new ranges, a rename, and both', () => {
  const first = [pool('a', own, routed)];
  assert.deepEqual(announceAfter([first, [pool('a', other, routed)]]), [['a', routed]]);
  assert.deepEqual(announceAfter([first, [pool('b', other, routed)]]), [['a', routed]]);
  assert.deepEqual(announceAfter([first, [pool('b', own, routed)], [pool('b', other, routed)]]), [
    ['b', routed],
  ]);
  assert.deepEqual(announceAfter([first, []]), [['a', routed]]);
});

test('it follows the settings of its pool, but not a change to another kind of announcement', () => {
  const first = [pool('a', own, routed)];
  const edited = { routed: { peers: ['new'] } };
  assert.deepEqual(announceAfter([first, [pool('a', other, edited)]]), [['a', edited]]);
  assert.deepEqual(announceAfter([first, [pool('a', other, edited)], []]), [['a', edited]]);
  assert.deepEqual(announceAfter([first, [pool('a', other, l2)]]), [['a', routed]]);
});

test('a pool that contains it wins, even without announce', () => {
  const first = [pool('a', own, routed)];
  assert.deepEqual(announceAfter([first, [pool('a', other, routed), pool('b', own, l2)]]), [['b', l2]]);
  assert.deepEqual(announceAfter([first, [pool('b', own)], []]), []);
});

test('a record of 0.6.0 follows the pool that it names, unless neighbours would lose the VIP', () => {
  assert.deepEqual(announceAfter([[pool('a', other, routed)]]), [['a', routed]]);
  assert.deepEqual(announceAfter([[pool('a', other, l2)]]), [['a', l2]]);
  assert.deepEqual(announceAfter([[pool('a', other, routed)]], { subnet: '203.0.113.0/24' }), []);
  assert.deepEqual(announceAfter([[pool('a', other, { none: {} })]]), []);
});

test('a damaged record announces nothing', () => {
  for (const announce of ['{', '{"l3":{}}', '7'])
    assert.deepEqual(announceAfter([[]], { record: { holders: [], lastPool: { name: 'a', announce } } }), []);
});

test('a VIP that another pool contains again is announced only by that one', () => {
  const lastPool = findLastPool(vip, [], { pools: compilePools([pool('a', own, routed)], undefined) });
  const addressRecords = new Map([[vip, { lastPool, holders: [] }]]);
  const floating = pool('b', other, l2);
  for (const addressPools of [
    [pool('b', own, l2)],
    [{ ...floating, spec: { ...floating.spec, floatingAddresses: [vip] } }],
  ])
    assert.deepEqual(listAnnouncingPools({ addressPools, addressRecords }, {}, new Caches()), addressPools);
});
