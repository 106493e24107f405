import assert from 'node:assert/strict';
import { it } from 'node:test';
import * as fc from 'fast-check';
import { findStrongComponents } from '../../../../src/controller/addresses/connected-groups.ts';

type Graph = ReadonlyMap<number, readonly number[]>;

function reachableFrom(start: number, edges: Graph): ReadonlySet<number> {
  const seen = new Set([start]);
  for (const node of seen) for (const next of edges.get(node) ?? []) seen.add(next);
  return seen;
}

const graphs = fc
  .array(fc.uniqueArray(fc.nat(9), { maxLength: 3 }), { minLength: 1, maxLength: 10 })
  .map((lists): Graph => new Map(lists.entries()));

it('nodes are in one group if each leads to the other, and behind the groups that they lead to', async () => {
  await fc.assert(
    fc.property(graphs, (edges) => {
      const groups = findStrongComponents(edges);
      const placeOf = new Map(groups.flatMap((group, place) => group.map((node) => [node, place] as const)));
      assert.equal(placeOf.size, groups.flat().length, 'each node once');
      for (const node of edges.keys()) {
        for (const other of reachableFrom(node, edges)) {
          const isMutual = reachableFrom(other, edges).has(node);
          assert.equal(placeOf.get(node) === placeOf.get(other), isMutual);
          assert.ok((placeOf.get(other) ?? 0) <= (placeOf.get(node) ?? 0));
        }
      }
    }),
  );
});

it('a chain of many thousand nodes is no trouble', () => {
  const count = 50_000;
  const edges = new Map(Array.from({ length: count }, (_, node) => [node, [(node + 1) % count]]));
  assert.equal(findStrongComponents(edges).length, 1);
});
