import assert from 'node:assert/strict';
import { describe, it, mock } from 'node:test';
import * as fc from 'fast-check';
import { inAnyOrder } from '../../balancing/plan/world.ts';
import { Caches, hasSameFields, withEdits } from '#base';

describe('Caches', () => {
  const subject = {};
  const element = {};

  for (const [scenario, a, b, expected] of [
    ['identical values', { a: 1, b: element }, { a: 1, b: element }, true],
    ['lists of identical elements', { a: [element] }, { a: [element] }, true],
    ['equal objects', { a: {} }, { a: {} }, false],
    ['a new input', { a: 1 }, { a: 1, b: 2 }, false],
    ['a missing input', { a: 1, b: 2 }, { a: 1 }, false],
  ] as const) {
    it(`takes ${scenario} for ${expected ? 'the same' : 'other'} inputs`, () => {
      assert.equal(hasSameFields(a, b), expected);
    });
  }

  it('computes again for another subject or input', () => {
    const caches = new Caches();
    const compute = mock.fn((_: object, { value }: { value: number }) => value);
    const values = [1, 1, 2, 3, 2, 2];
    assert.deepEqual(
      values.map((value) => caches.memo(compute, subject, { value })),
      values,
    );
    caches.memo(compute, {}, { value: 2 });
    assert.deepEqual(
      compute.mock.calls.map(({ result }) => result),
      [1, 2, 3, 2, 2],
    );
  });

  type Item = { readonly key: number; readonly size: number };
  const keyOf = ({ key }: Item) => key;
  const ifLarge = (item: Item, _key: number, { least }: { least: number }) =>
    item.size >= least ? item : undefined;
  const ifSmall = (item?: Item, large?: Item) => (large === undefined ? item : undefined);
  const entriesOf = ({ key, size }: Item) => [[`${key} ${size}`, size] as const];
  const [counted, indexed] = [({ size }: Item) => [size, size], ({ size }: Item) => [size, size]];
  const nameOf = ({ size }: Item) => `${size}`;
  const sizeOf = ({ size }: Item) => size;

  it('derives from edits what the whole map gives, also in a copy that goes its own way', async () => {
    const edits = fc.array(fc.tuple(fc.nat(60), fc.option(fc.nat(9), { freq: 3 })), {
      maxLength: 40,
      size: 'max',
    });
    await fc.assert(
      fc.property(fc.array(fc.tuple(edits, fc.nat(2), fc.nat())), (steps) => {
        const lines = [new Caches()];
        let map: ReadonlyMap<number, Item> = new Map();
        for (const [changes, least, pick] of steps) {
          map = withEdits(
            map,
            new Map(changes.map(([key, size]) => [key, size === null ? undefined : { key, size }])),
          );
          const caches = lines[pick % lines.length] ?? assert.fail();
          const items = [...map.values()];
          const bySize = [...Map.groupBy(items, sizeOf)];
          for (const [actual, expected] of [
            [caches.keyed(keyOf, items), map],
            [
              caches.join(ifSmall, [map, caches.map(ifLarge, map, { least })]),
              [...map].filter(([, { size }]) => size < least),
            ],
            [caches.flatMap(entriesOf, map), items.flatMap(entriesOf)],
            [caches.tally(counted, map), bySize.map(([size]) => [size, size])],
            [caches.index(indexed, map), bySize.map(([size, own]) => [size, own.map(keyOf)])],
            [caches.group(nameOf, map), Map.groupBy(items, nameOf)],
            [caches.sum(sizeOf, map), items.reduce((sum, { size }) => sum + size, 0)],
          ])
            assert.deepEqual(inAnyOrder(actual), inAnyOrder(expected));
          lines.push(new Caches(caches));
        }
      }),
      { numRuns: 20 },
    );
  });
});
