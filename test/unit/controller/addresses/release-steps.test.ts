/** "Reuse a released VIP" in docs/guides/addresses.md, for a single record. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { formatTime } from '#base';
import {
  describeReleases,
  releaseAddresses,
} from '../../../../src/controller/addresses/released-addresses.ts';

const vip = '192.0.2.10';
const name = { namespace: 'shop', name: 'web' };
const holding = { ...name, since: formatTime(0), served: true };
const released = { ...holding, releasedAt: formatTime(0), releasedVersion: '7' };
const recordsOf = (...holders) => ({ [vip]: { pool: 'public', holders } });

const pool = (poolName: string, keepReleasedSeconds: number) => ({
  withoutStatus: { metadata: { name: poolName }, spec: { keepReleasedSeconds } },
});
const director = (more = {}) => ({
  possibleHolders: [
    { name: 'a', releasing: new Set(), programmedThrough: { virtualServices: '7' }, ...more },
  ],
});
const service = (addresses: readonly string[], programmed = 0) => {
  const counts = { realServers: 0, serving: 0, draining: 0, directors: 1, programmed };
  const status = { addresses: addresses.map((ip) => ({ ip, since: formatTime(0) })), counts };
  return { virtualServices: [{ entry: { key: 'shop/web', resourceVersion: '8', object: { status } } }] };
};
const viewOf = (more = {}) => ({
  version: '9',
  virtualServices: [],
  unreadableServices: new Set(),
  addressPools: [pool('other', 1), pool('public', 60)],
  ...director(),
  ...more,
});

function release(
  holder,
  seconds: number,
  { has, isPinned = false, known: lastRecords = recordsOf(holder), ...view } = {},
) {
  const input = {
    view: viewOf(view),
    nowMs: 1000 * seconds,
    lastRecords,
    hasAddress: () => has,
    isPinned: () => isPinned,
  };
  const { records, wakeAtMs } = releaseAddresses(recordsOf(holder), input);
  return { holder: records[vip]?.holders[0], wakeAtMs };
}

describe('a released VIP', () => {
  const unseen = { ...released, releasedVersion: undefined };

  for (const [what, holder, facts, seconds] of [
    ['of a deleted service is reserved for the time of its pool', released, {}, 60],
    ['for five minutes if that pool is gone', released, { addressPools: [] }, 300],
    ['for at least five minutes if no controller saw the deletion', unseen, {}, 300],
    ['or if the record is of another cluster', { ...released, releasedVersion: '10' }, { has: false }, 300],
    [
      'but not if its version is the present one',
      { ...released, releasedVersion: '7' },
      { version: '7' },
      60,
    ],
  ])
    it(what, () => {
      assert.deepEqual(release(holder, seconds - 1, facts), { holder, wakeAtMs: 1000 * seconds });
      assert.deepEqual(release(holder, seconds, facts), { holder: undefined, wakeAtMs: 1000 * seconds });
    });

  it('of a service that asks for another is free at once', () =>
    assert.equal(release(released, 0, { has: false, ...service([]) }).holder, undefined));

  for (const [what, facts] of [
    ['a director has not seen the release', director({ programmedThrough: { virtualServices: '6' } })],
    ['a director still has it', director({ releasing: new Set([vip]) })],
    ['a director has too many to list', director({ isReleasingTruncated: true })],
    ['the status of its service names it', service([vip])],
  ] as const)
    it(`stays reserved while ${what}`, () =>
      assert.deepEqual(release(released, 999, facts).holder, released));

  it('notes the version that directors must reach, once that is known', () =>
    assert.deepEqual(
      [{}, { known: {} }, service([]), service([vip])].map(
        (facts) => release(holding, 0, facts).holder.releasedVersion,
      ),
      ['9', undefined, '8', undefined],
    ));

  it('counts from now if its time lies in the future', () =>
    assert.equal(
      release({ ...released, releasedAt: formatTime(9000) }, 1).holder.releasedAt,
      formatTime(1000),
    ));

  it('is explained by what it waits for', () => {
    const explain = (seconds: number, view = {}, records = recordsOf(released)) =>
      describeReleases(records, viewOf(view), new Map([[vip, 'stale']]), 1000 * seconds).get(vip);
    const busy = director({ releasing: new Set([vip]) });
    assert.match(explain(59, busy), /is kept for that name/);
    assert.match(explain(60, busy), /as soon as director a reports/);
    assert.match(explain(0, busy, {}), /is still bound on director a/);
    assert.equal(explain(0, {}, recordsOf(released, holding)), undefined, 'another service has it');
  });
});

it('a service that cannot be read keeps its VIP', () =>
  assert.deepEqual(release(holding, 999, { unreadableServices: new Set(['shop/web']) }).holder, holding));

it('a VIP counts as served once a director has programmed it, or if it is pinned', () =>
  assert.deepEqual(
    [service([vip]), service([], 1), service([vip], 1), { isPinned: true }].map(
      (facts) => release({ ...name, since: formatTime(0) }, 0, { has: true, ...facts }).holder.served,
    ),
    [undefined, undefined, true, true],
  ));
