import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import * as fc from 'fast-check';
import { isJsonSubset, isEqualJson, keepEqualItems, keepIfEqual } from '#base';

describe('equality of JSON', () => {
  const table: [a: unknown, b: unknown, isEqual: boolean, isACoveredByB: boolean][] = [
    [{ a: 1, b: 2 }, { b: 2, a: 1 }, true, true],
    [{ a: 1, b: undefined }, { a: 1 }, true, true],
    [{ a: 1 }, { a: 1, b: 2 }, false, true],
    [{ a: 1, b: 2 }, { a: 1 }, false, false],
    [[1, 2], [2, 1], false, false],
    [[1], [1, 2], false, false],
    [[{ a: 1 }], [{ a: 1, b: 2 }], false, false],
    [{ a: null }, {}, false, false],
    [{ a: [] }, { a: {} }, false, false],
    ['1', 1, false, false],
    [null, null, true, true],
  ];
  for (const [a, b, isEqual, isACoveredByB] of table) {
    it(`${JSON.stringify(a)} and ${JSON.stringify(b)}`, () => {
      assert.deepEqual([isEqualJson(a, b), isJsonSubset(a, b)], [isEqual, isACoveredByB]);
    });
  }
});

describe('keepIfEqual', () => {
  const before = { a: [1] };

  it('keeps the old object when the new one is equal', () => {
    assert.equal(keepIfEqual(before, { a: [1] }), before);
  });

  it('takes the new value when something differs, or when there was none', () => {
    const after = { a: [2] };
    assert.equal(keepIfEqual(before, after), after);
    assert.equal(keepIfEqual(undefined, after), after);
  });
});

it('a list that is read again keeps each item that it had, and itself if it is equal', async () => {
  const lists = fc.uniqueArray(fc.nat(5)).map((list) => list.map((value) => ({ value })));
  await fc.assert(
    fc.property(lists, lists, (before, after) => {
      const kept = keepEqualItems(before, after, ({ value }) => value % 2);
      assert.deepEqual(kept, after);
      for (const item of kept) assert.equal(item, before.find(({ value }) => value === item.value) ?? item);
      assert.equal(
        keepEqualItems(before, structuredClone(before), () => 0),
        before,
      );
    }),
  );
});

it('two collections that get past the types are never taken for equal', () => {
  assert.ok(!isEqualJson({ a: new Map([[1, 2]]) }, { a: new Map([[1, 3]]) }));
  assert.ok(!isEqualJson(new Set([1]), new Set([2])));
  assert.ok(!isEqualJson({}, new Set([2])));
});
