import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { evaluateRemoval, type HeldRemoval } from '#base';

type List = Parameters<typeof evaluateRemoval>[0];

/** So many keys, `w0` and up. */
const keys = (count: number, from = 0): Set<string> =>
  new Set(Array.from({ length: count }, (_, index) => `w${from + index}`));

/** A list at 100 s that lacks so many of so many. */
const lacking = (removed: number, knownCount: number, more: Partial<List> = {}): List => ({
  removed: keys(removed),
  knownCount,
  listedCount: knownCount - removed,
  requestedMs: 100_000,
  nowMs: 100_000,
  ...more,
});

const held = (count: number, confirmableMs: number): HeldRemoval => ({ keys: keys(count), confirmableMs });

describe('a removal', () => {
  const first: [scenario: string, list: List, isHeld: boolean][] = [
    ['nothing is missing', lacking(0, 100), false],
    ['half is missing', lacking(50, 100), false],
    ['more than half is missing', lacking(51, 100), true],
    ['ten are missing of eleven', lacking(10, 11), false],
    ['eleven are missing of twelve', lacking(11, 12), true],
    ['eleven are missing of many', lacking(11, 1000), false],
    ['a replacement of everything lacks all', { ...lacking(12, 12), listedCount: 12 }, true],
    ['the list is empty and one entry was known', lacking(1, 1), true],
    ['the list is empty and nothing was known', lacking(0, 0), false],
    ['the first list is empty against the evidence', lacking(0, 0, { expectsEntries: true }), true],
    ['the first list is not empty', lacking(0, 0, { expectsEntries: true, listedCount: 3 }), false],
  ];
  for (const [scenario, list, isHeld] of first) {
    it(`is ${isHeld ? 'held' : 'believed'} when ${scenario}`, () => {
      const verdict = evaluateRemoval(list, undefined);
      assert.deepEqual(verdict, isHeld ? { keys: list.removed, confirmableMs: 105_000 } : undefined);
    });
  }

  const confirmableMs = 95_000;
  const second: [scenario: string, list: List, outcome: 'believed' | 'held on' | 'held anew'][] = [
    ['a list 5 s later lacks the same', lacking(60, 100, { requestedMs: confirmableMs }), 'believed'],
    ['it was asked for too early', lacking(60, 100, { requestedMs: confirmableMs - 1 }), 'held on'],
    ['a list 5 s later lacks fewer of them', lacking(55, 100, { requestedMs: confirmableMs }), 'believed'],
    ['a list lacks one more', lacking(61, 100), 'held anew'],
    ['a list lacks others', lacking(60, 100, { removed: keys(60, 30) }), 'held anew'],
    ['all but a few are there again', lacking(3, 100, { requestedMs: 90_001 }), 'believed'],
    ['a list is empty', lacking(100, 100), 'held anew'],
  ];
  for (const [scenario, list, outcome] of second) {
    it(`is ${outcome} when ${scenario}`, () => {
      const last = held(60, confirmableMs);
      const verdict = evaluateRemoval(list, last);
      if (outcome === 'believed') assert.equal(verdict, undefined);
      else if (outcome === 'held on') assert.equal(verdict, last);
      else assert.deepEqual(verdict, { keys: list.removed, confirmableMs: 105_000 });
    });
  }

  it('of all entries is confirmed by a second empty list', () => {
    const empty = (requestedMs: number): List => lacking(0, 0, { expectsEntries: true, requestedMs });
    const last = evaluateRemoval(empty(100_000), undefined);
    assert.ok(last !== undefined);
    assert.equal(evaluateRemoval(empty(104_000), last), last);
    assert.equal(evaluateRemoval(empty(105_000), last), undefined);
  });

  it('goes by other limits where they are configured', () => {
    const limits = { fraction: 0.1, entries: 2, confirmMs: 60_000 };
    assert.equal(evaluateRemoval(lacking(2, 20), undefined, limits), undefined);
    assert.equal(evaluateRemoval(lacking(3, 20), undefined, limits)?.confirmableMs, 160_000);
  });
});
