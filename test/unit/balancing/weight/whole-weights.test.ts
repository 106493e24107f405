import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { chooseWeight, limitShareStep } from '../../../../src/balancing/weight/shares/whole-weights.ts';

describe('a computed weight', () => {
  for (const [what, advisedWeight, exactWeight, expected, trace] of [
    ['is skipped if it differs by less than the given fraction', 100, 109.9, 100],
    ['is written from that fraction on', 100, 110, 110],
    ['is written if it falls by as much', 100, 90, 90],
    ['is skipped if only its rounding differs', 2, 2.7, 2],
    ['is written at three quarters of a unit', 2, 2.75, 3],
    ['is written if there is none yet', undefined, 7, 7],
    ['is never 0', 100, 0.1, 1],
    ['is at most that of the kernel', 100, 99_999, 65_535],
    ['is written when it has returned to its start', 103, 100, 100, { fade: 1 }],
    ['is skipped if it has faded to another level', 103, 100, 103, { fade: 1, level: 2 }],
  ])
    it(what, () => {
      const member = {
        advisedWeight,
        server: {},
        weightTrace: { exactWeight, fade: 0, level: 1, start: 1, factor: 1, ...trace },
      };
      assert.deepEqual(
        [chooseWeight(member, 0.1), member.advisedWeight],
        [expected !== advisedWeight, expected],
      );
    });
});

it('a share grows by half in a step, and shrinks to half, or with a backlog to a quarter', () =>
  assert.deepEqual(
    [limitShareStep(8, 99, 1, false), limitShareStep(8, 0, 1, false), limitShareStep(8, 0, 1, true)],
    [12, 4, 2],
  ));
