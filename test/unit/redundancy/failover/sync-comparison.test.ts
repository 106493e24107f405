import assert from 'node:assert/strict';
import { it } from 'node:test';
import { parseIpAddress, type IpAddress } from '#base';
import { SyncComparison } from '../../../../src/redundancy/failover/connections/sync-comparison.ts';

const master = parseIpAddress('192.0.2.1');
const same = {
  open: 6,
  active: 0,
  inactive: 0,
  rounds: 6,
  virtualRouterId: 77,
  neighbours: [master],
  cut: 0,
};

const situations: readonly [string, Partial<typeof same>, boolean][] = [
  ['knows no connections', {}, true],
  ['knows a few old ones', { open: 100, active: 49 }, true],
  ['knows half of them', { active: 3 }, false],
  ['learns them when they have ended', { inactive: 60 }, false],
  ['has only just started', { rounds: 5 }, false],
  ['has an idle master', { open: 0 }, false],
  ['is in another instance', { virtualRouterId: 78 }, false],
  ['is in another network', { neighbours: [] }, false],
  ['gets messages that are cut off', { cut: 1 }, false],
];

for (const [what, changes, isProblem] of situations)
  it(`a backup that ${what} reports ${isProblem ? 'a' : 'no'} problem`, () => {
    const { open, rounds, virtualRouterId, neighbours, cut, ...known } = { ...same, ...changes };
    let hear: (bytes: Buffer, from: IpAddress, previous: undefined) => void;
    const backup = new SyncComparison({
      send: () => assert.fail(),
      listen: (_, listener) => (hear = listener),
    });
    const sender = new SyncComparison({
      send: (bytes) => hear(bytes.subarray(0, bytes.length - cut), master, undefined),
      listen: () => {},
    });
    const check = (round: number) =>
      backup.check(
        [{ virtualRouterId, vips: [], isMaster: false }],
        neighbours,
        () => [known],
        round * 10_000,
      );
    for (let round = 1; round <= rounds; round++) {
      sender.check(
        [{ virtualRouterId: 77, vips: [], isMaster: true }],
        [],
        () => [{ active: open, inactive: 0 }],
        round * 10_000,
      );
      check(round);
    }
    assert.equal(check(rounds) !== undefined, isProblem);
    check(rounds + 1);
    assert.equal(check(rounds + 2), undefined, 'the master has fallen silent');
  });
