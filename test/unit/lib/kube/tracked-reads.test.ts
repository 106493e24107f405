import assert from 'node:assert/strict';
import { it } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { Store, TrackedReads } from '#kube';

interface Thing {
  readonly tag: string;
  readonly size: number;
  readonly note?: string;
}

const sizeOf = ({ size }: Thing) => ({ size });

function open() {
  const store = new Store<Thing, 'tag'>({
    indexes: { tag: ({ tag }) => [tag] },
    onListenerError: assert.ifError,
  });
  const enqueued = new Set<string>();
  const reads = new TrackedReads((key) => enqueued.add(key));
  let version = 0;
  const meta = (key: string) => ({ key, uid: key, resourceVersion: String(++version) });
  /** Returns the keys that a change enqueues. */
  const after = (change: () => void): readonly string[] => {
    enqueued.clear();
    change();
    return [...enqueued].toSorted();
  };
  const put = (key: string, object: Thing) => after(() => store.put({ ...meta(key), object }));
  return { store, reads, things: reads.track(store), meta, after, put };
}

it('a change enqueues exactly the keys that have read it, also if they found nothing', () => {
  const { store, reads, things, after, put } = open();
  reads.run('get', () => things.get('a'));
  reads.run('entry', () => things.entry('a'));
  reads.run('red', () => things.byIndex('tag', 'red'));
  reads.run('blue', () => things.byIndex('tag', 'blue'));
  reads.run('values', () => things.values());
  things.get('b');
  assert.deepEqual(put('b', { tag: 'green', size: 1 }), ['values']);
  assert.deepEqual(put('a', { tag: 'red', size: 1 }), ['entry', 'get', 'red', 'values']);
  assert.deepEqual(put('b', { tag: 'red', size: 1 }), ['red', 'values']);
  assert.deepEqual(put('b', { tag: 'blue', size: 1 }), ['blue', 'red', 'values']);
  assert.deepEqual(
    after(() => store.remove('b', 'b', '99')),
    ['blue', 'values'],
  );
});

it('only the reads of the last reconcile count', () => {
  const { reads, things, put } = open();
  reads.run('key', () => things.get('a'));
  reads.run('key', () => things.get('b'));
  assert.deepEqual([put('a', { tag: '', size: 1 }), put('b', { tag: '', size: 1 })], [[], ['key']]);
  reads.forget('key');
  assert.deepEqual(put('b', { tag: '', size: 2 }), []);
});

it('reconciles that overlap keep their reads apart', async () => {
  const { reads, things, put } = open();
  await Promise.all(
    ['a', 'b'].map((key) => reads.run(key, () => setImmediate().then(() => things.get(key)))),
  );
  assert.deepEqual([put('a', { tag: '', size: 1 }), put('b', { tag: '', size: 1 })], [['a'], ['b']]);
});

it('the reader of a part sees no more than that, and is enqueued when it or the result of its index changes', () => {
  const { reads, things, put } = open();
  put('a', { tag: 'red', size: 1 });
  assert.deepEqual(
    reads.run('get', () => things.part(sizeOf).get('a')),
    { size: 1 },
  );
  reads.run('red', () => things.part(sizeOf).byIndex('tag', 'red'));
  assert.deepEqual(put('a', { tag: 'red', size: 1, note: 'new' }), []);
  assert.deepEqual(put('a', { tag: 'red', size: 2 }), ['get', 'red']);
  assert.deepEqual(put('a', { tag: 'blue', size: 2 }), ['red']);
});

it('an object that cannot be parsed enqueues its readers when it comes and when it goes', () => {
  const { store, reads, things, meta, after } = open();
  reads.run('key', () => things.malformed.has('a'));
  const list = { resourceVersion: '99', entries: new Map(), malformed: new Map(), isComplete: true };
  for (const remove of [() => store.remove('a', 'a', '98'), () => store.replace(list)]) {
    assert.deepEqual(
      after(() => store.putMalformed({ ...meta('a'), message: 'no' })),
      ['key'],
    );
    assert.deepEqual(after(remove), ['key']);
  }
});

it('a poll finds the change of a value that has no events', () => {
  const { reads, after } = open();
  let isAbsent = false;
  reads.run(
    'key',
    reads.trackValue(() => isAbsent),
  );
  const poll = () => after(() => reads.poll());
  assert.deepEqual(poll(), []);
  isAbsent = true;
  assert.deepEqual([poll(), poll()], [['key'], []]);
});

it('a shared result is computed again only after a change, which enqueues its key and not its users', () => {
  const { reads, things, put } = open();
  let runs = 0;
  const shared = reads.shareResult('sum', () => `${++runs} ${things.get('a')?.size}`);
  for (const user of ['one', 'two']) assert.equal(reads.run(user, shared), '1 undefined');
  reads.forget('sum');
  assert.deepEqual(put('b', { tag: 'red', size: 1 }), []);
  assert.deepEqual(put('a', { tag: 'red', size: 5 }), ['sum']);
  assert.deepEqual([shared(), shared()], ['2 5', '2 5']);
});
