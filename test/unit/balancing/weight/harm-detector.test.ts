import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { PoolMember } from '../../../../src/balancing/weight/member/member.ts';
import { HarmDetector } from '../../../../src/balancing/weight/shares/harm-detector.ts';

/** Two servers with equal start shares; the first has most of the load. */
function loaded(): PoolMember[] {
  return ['a', 'b'].map((name, index) => {
    const member = new PoolMember({ name }, 0, false);
    member.currentShare = index === 0 ? 1.8 : 0.2;
    return member;
  });
}

/** How long the start weights were used, each time, in seconds. */
function restsOf(probesMs: readonly number[], seconds: number): number[] {
  const guard = new HarmDetector();
  const members = loaded();
  const rests: number[] = [];
  let wasResting = false;
  for (let now = 0; now < seconds * 1000; now += 5000) {
    for (const [index, { checkTimes }] of members.entries())
      checkTimes.add({ atMs: now, probeMs: probesMs[index] ?? 0 });
    const isResting = guard.shouldUseStartWeights(members, now);
    if (isResting) rests.push((wasResting ? (rests.pop() ?? 0) : 0) + 5);
    wasResting = isResting;
  }
  return rests;
}

describe('the guard of a pool', () => {
  it('returns to the start weights while computed ones do harm, each time for twice as long', () => {
    assert.deepEqual(restsOf([40, 10], 2300), [300, 600, 1200]);
  });

  it('lets computed weights stand that make nothing slower', () => {
    assert.deepEqual(restsOf([10, 10], 2400), []);
    assert.deepEqual(restsOf([10, 40], 2400), []);
  });
});
