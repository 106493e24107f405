import assert from 'node:assert/strict';
import { it } from 'node:test';
import type { BackendAllocation } from '../../../../src/l7/switch/desired/backend-allocations.ts';
import { BackendUses } from '../../../../src/l7/switch/desired/backend-uses.ts';
import { assignToRule } from '../../../../src/l7/switch/desired/backends.ts';

const list = <Item>(length: number, make: (index: number) => Item) =>
  Array.from({ length }, (_, index) => make(index));

/** Backends of one Service that differ in their timeout. */
function backendsOf(namespace: string, count: number, endpoints: number, service = namespace) {
  const servers = list(endpoints, (index) => `10.8.0.1:${1000 + index}`);
  const shares = list(count, (index) => {
    const lines = [`timeout server ${index}s`];
    return { backend: { key: `${service}\n${index}`, name: service, lines, servers }, weight: 1 };
  });
  return assignToRule(shares, { kind: 'HTTPRoute', namespace, name: 'web' }, 0);
}

function follow(isUnlimited = false) {
  const uses = new BackendUses([], { isUnlimited });
  let allocations: readonly BackendAllocation[] = [];
  return (removed: ReturnType<typeof backendsOf>, added: typeof removed) => {
    uses.count(removed, 0, -1);
    uses.count(added, 0, 1);
    const settled = uses.commit(allocations);
    ({ allocations } = settled);
    const serversOf = (name: string) =>
      allocations.filter((one) => one.name === name).map(({ slots }) => slots.filter(Boolean));
    return {
      limitedNamespaces: [...settled.limitedNamespaces],
      slots: allocations.reduce((sum, { slots }) => sum + slots.length, 0),
      countsOf: (name: string) => [...new Set(serversOf(name).map(({ length }) => length))],
      usedOf: (name: string) => new Set(serversOf(name).flat()).size,
    };
  };
}

it('a namespace that multiplies backends by endpoints gets fewer servers in each, and others keep theirs', () => {
  const change = follow();
  const [first, more] = [backendsOf('b', 100, 200), backendsOf('b', 200, 200).slice(100)];
  assert.deepEqual(change([], [...backendsOf('a', 2, 1000), ...first]).countsOf('b'), [200]);
  const over = change([], more);
  assert.deepEqual(over.limitedNamespaces, [['b', 128]]);
  assert.deepEqual([over.countsOf('a'), over.countsOf('b'), over.usedOf('b')], [[1000], [128], 200]);
  const again = change(more, []);
  assert.deepEqual([again.limitedNamespaces, again.countsOf('b')], [[], [200]]);
});

it('a backend that another namespace shares keeps its servers', () => {
  const state = follow()([], [...backendsOf('b', 200, 200), ...backendsOf('a', 1, 200, 'b')]);
  assert.deepEqual(state.countsOf('b'), [200, 128]);
});

it('slots do not pile up when one Service after another grows and shrinks', () => {
  const change = follow();
  for (const service of ['s1', 's2', 's3']) {
    const large = backendsOf('b', 100, 200, service);
    change([], large);
    const state = change(large, backendsOf('b', 100, 2, service));
    assert.deepEqual(state.countsOf(service), [2]);
    assert.ok(state.slots < 3000, `${state.slots} slots`);
  }
});

it('from files, there is no quota', () => {
  assert.deepEqual(follow(true)([], backendsOf('b', 200, 200)).countsOf('b'), [200]);
});
