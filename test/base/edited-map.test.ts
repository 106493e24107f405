import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import fc from 'fast-check';
import { withEdits } from '../../src/base/index.ts';

describe('a map with edits', () => {
  const keys = Array.from({ length: 100 }, (_, key) => key);

  it('reads like a copy, and leaves every earlier map as it was', () => {
    const history = fc.array(fc.array(fc.tuple(fc.nat(99), fc.record({ weight: fc.nat() }))), {
      size: 'large',
    });
    fc.assert(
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
          assert.deepEqual([visited, [...edited]], [[...expected], [...expected]]);
          assert.deepEqual(
            [...edited.values()],
            [...edited.keys()].map((key) => edited.get(key)),
          );
          assert.deepEqual([edited.size, edited.has(99), edited.has(100)], [100, true, false]);
        }
      }),
      { numRuns: 10 },
    );
  });

  it('refuses a new key, which would have no place in the order', () => {
    assert.throws(() => withEdits(new Map([[1, {}]]), new Map([[2, {}]])), /adds a key/);
  });
});
