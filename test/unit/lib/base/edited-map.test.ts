import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import * as fc from 'fast-check';
import { inOrderOf, listEdits, createMapSum, withEdits } from '#base';

describe('a map with edits', () => {
  const keys = Array.from({ length: 300 }, (_, key) => key);

  it('reads like a copy, and leaves every earlier map as it was', async () => {
    const history = fc.array(fc.array(fc.tuple(fc.nat(299), fc.record({ weight: fc.nat() }))), {
      size: 'large',
    });
    await fc.assert(
      fc.property(history, (steps) => {
        let copy = new Map(keys.map((key) => [key, { weight: 0 }]));
        let map: ReadonlyMap<number, { weight: number }> = copy;
        const pairs = steps.map((edits) => {
          copy = new Map([...copy, ...edits]);
          map = withEdits(map, new Map(edits));
          return [map, copy] as const;
        });
        for (const [edited, expected] of pairs) {
          const visited: unknown[] = [];
          edited.forEach((value, key) => visited.push([key, value]));
          // As text, because deepEqual of these lists would take most of the time.
          const text = JSON.stringify([...expected]);
          assert.equal(JSON.stringify(visited), text);
          assert.equal(JSON.stringify([...edited]), text);
          const keysInOrder = [...edited.keys()];
          assert.deepEqual([keysInOrder.length, [...edited.values()].length], [300, 300]);
          assert.ok([...edited.values()].every((value, at) => value === edited.get(keysInOrder[at])));
          assert.deepEqual([edited.size, edited.has(299), edited.has(300)], [300, true, false]);
        }
      }),
      { numRuns: 10 },
    );
  });

  it('tells how any two of its versions differ, and what they add up to', async () => {
    const edits = fc.array(fc.tuple(fc.nat(299), fc.record({ weight: fc.nat(9) })), { minLength: 1 });
    await fc.assert(
      fc.property(fc.array(fc.tuple(fc.nat(), edits), { minLength: 2 }), (steps) => {
        const first = new Map(keys.map((key) => [key, { weight: 1 }]));
        const versions = [withEdits(first, new Map([[0, { weight: 2 }]]))];
        const sum = createMapSum(({ weight }: { weight: number }, key: number) => weight * key);
        for (const [pick, changes] of steps) {
          const [before = first, base = first] = [versions.at(-1), versions[pick % versions.length]];
          const after = withEdits(base, new Map(changes));
          versions.push(after);
          const expected = keys.map((key) => ({ key, oldValue: before.get(key), newValue: after.get(key) }));
          assert.deepEqual(
            listEdits(before, after),
            expected.filter(({ oldValue, newValue }) => oldValue !== newValue),
          );
          assert.equal(sum(after), sum(new Map(after)));
          assert.deepEqual(listEdits(new Map(before), after), listEdits(before, after));
          assert.deepEqual(inOrderOf(after, new Map([200, 3, 17].map((key) => [key, true]))), [3, 17, 200]);
        }
      }),
      { numRuns: 10 },
    );
  });

  it('gains and loses keys, and forgets those that it has lost', () => {
    let map: ReadonlyMap<number, number> = new Map();
    for (let key = 0; key < 1000; key++) {
      const before = map;
      map = withEdits(
        map,
        new Map([
          [key, key],
          [key - 50, undefined],
        ]),
      );
      const gone = key < 50 ? [] : [{ key: key - 50, oldValue: key - 50, newValue: undefined }];
      assert.deepEqual(
        listEdits(before, map).toSorted((a, b) => a.key - b.key),
        [...gone, { key, oldValue: undefined, newValue: key }],
      );
      assert.deepEqual(
        [before.has(key), map.size, [...map].length],
        [false, Math.min(key + 1, 50), map.size],
      );
    }
    assert.ok(JSON.stringify(map).length < 3000);
    assert.equal(
      withEdits(
        map,
        new Map([
          [999, 999],
          [0, undefined],
        ]),
      ),
      map,
    );
  });
});
