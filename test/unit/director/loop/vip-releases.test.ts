import assert from 'node:assert/strict';
import { it } from 'node:test';
import { VipReleases } from '../../../../src/director/loop/vip-releases.ts';
import { addressPool, desire, virtualService } from '../../balancing/plan/world.ts';

it('a shared VIP waits five seconds for a successor, and is then released', () => {
  const pools = [addressPool('lab')];
  const releases = new VipReleases(() => true);
  releases.select([], desire({ virtualServices: [virtualService('web')] }), pools, 0);
  const [changes, empty] = [
    [{ type: 'releaseVip', binding: { vip: '192.0.2.10' } }],
    desire({ virtualServices: [] }),
  ];
  assert.equal(releases.select(changes, empty, [], 1000).length, 1, 'no pool has it');
  assert.deepEqual(
    [1000, 5999, 6000].map((nowMs) => releases.select(changes, empty, pools, nowMs).length),
    [0, 0, 1],
  );
});
