import assert from 'node:assert/strict';
import { it } from 'node:test';
import { DelayedVipReleases } from '../../../../src/director/loop/vip-releases.ts';
import { addressPool, desire, virtualService } from '../../balancing/plan/world.ts';

it('a shared VIP waits five seconds for a successor, and is then released', () => {
  const pools = [addressPool('lab')];
  const releases = new DelayedVipReleases(() => true);
  releases.withoutDelayedReleases([], desire({ virtualServices: [virtualService('web')] }), pools, 0);
  const [changes, empty] = [
    [{ type: 'releaseVip', binding: { vip: '192.0.2.10' } }],
    desire({ virtualServices: [] }),
  ];
  assert.equal(releases.withoutDelayedReleases(changes, empty, [], 1000).length, 1, 'no pool has it');
  assert.deepEqual(
    [1000, 5999, 6000].map((nowMs) => releases.withoutDelayedReleases(changes, empty, pools, nowMs).length),
    [0, 0, 1],
  );
});

it('nothing else waits: no other change, no other VIP, and no VIP that is not shared', () => {
  const pools = [addressPool('lab')];
  const [shared, own, stray] = ['192.0.2.10', '192.0.2.11', '192.0.2.12'];
  const releases = new DelayedVipReleases((vip) => vip !== own);
  const serving = (...vips: string[]) => ({
    acceptedServices: { vips: new Map(vips.map((vip) => [vip, 1])) },
  });
  const changes = [
    { type: 'bindVip', binding: { vip: shared } },
    ...[own, stray, shared].map((vip) => ({ type: 'releaseVip', binding: { vip } })),
  ];
  releases.withoutDelayedReleases([], serving(shared, own), pools, 0);
  assert.deepEqual(releases.withoutDelayedReleases(changes, serving(stray), pools, 0), changes.slice(0, -1));
  assert.deepEqual(
    releases.withoutDelayedReleases(changes, serving(shared), pools, 1).at(-1),
    changes.at(-1),
    'it has a service again',
  );
});
