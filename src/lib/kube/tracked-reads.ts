/**
 * Records what each reconcile reads, and enqueues its key when any of that changes. Istio's krt is the model.
 *
 * The asynchronous context assigns each read to its reconcile, so helpers need not know the key. A result that is
 * cached between reconciles hides its reads: the cache must then enqueue its users.
 *
 * A hand-written list of which change triggers which reconcile would get out of step with the code. Only the
 * controller's reconcile of endpoints has such a list, because it is the hot path.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import { isDeepStrictEqual } from 'node:util';
import type { ObjectKey } from '#base';
import { KeyIndex } from './key-index.ts';
import { beforeAndAfterOf, type ReadableStore, type StoreChange } from './store.ts';

/** A view of a store whose reads are recorded, also when they find nothing. */
export interface TrackedView<T, IndexName extends string = never> {
  get(key: ObjectKey): T | undefined;
  values(): Iterable<T>;
  byIndex(index: IndexName, value: string): readonly T[];
}

export interface TrackedStore<T, IndexName extends string = never>
  extends TrackedView<T, IndexName>, Pick<ReadableStore<T, IndexName>, 'entry' | 'observedVersion'> {
  readonly malformed: Pick<ReadonlySet<ObjectKey>, 'has'>;
  /**
   * Shows only a part of each object, so that changes of the rest enqueue nothing.
   * @param partOf the same function in every call. It must depend on the object alone.
   */
  part<Part>(partOf: (object: T) => Part): TrackedView<Part, IndexName>;
}

export class TrackedReads {
  readonly #enqueue: (key: string) => void;
  readonly #current = new AsyncLocalStorage<string>();
  /** What the last reconcile of each key has read: it is registered under `values[i]` in `indexes[i]`. */
  readonly #reads = new Map<string, { readonly indexes: KeyIndex[]; readonly values: string[] }>();
  /**
   * The callbacks of the results of `shareResult`, by the key under which their reads are recorded. When something that
   * a result has read changes, its callback runs, and that key is not enqueued.
   */
  readonly #onSharedReadChange = new Map<string, () => void>();
  readonly #polls: (() => unknown)[] = [];
  readonly #unsubscribe: (() => void)[] = [];

  constructor(enqueue: (key: string) => void) {
    this.#enqueue = enqueue;
  }

  /** Runs a reconcile. Its reads replace those of the last one with this key. */
  run<Result>(key: string, reconcile: () => Result): Result {
    this.forget(key);
    this.#reads.set(key, { indexes: [], values: [] });
    return this.#current.run(key, reconcile);
  }

  forget(key: string): void {
    const { indexes = [], values = [] } = this.#reads.get(key) ?? {};
    for (const [at, value] of values.entries()) indexes[at]?.delete(value, key);
    this.#reads.delete(key);
  }

  track<T extends object, IndexName extends string>(
    store: ReadableStore<T, IndexName>,
  ): TrackedStore<T, IndexName> {
    const { view, readKey, readList } = this.#watch<T, IndexName, T>(store, (object) => object, false);
    const parts = new Map<unknown, TrackedView<unknown, IndexName>>();
    return {
      ...view,
      entry: (key) => store.entry(readKey(key)),
      malformed: { has: (key) => store.malformed.has(readKey(key)) },
      // Callers read this version to learn whether their write has arrived. A new list may deliver that write without
      // an event for its key, so each list wakes them.
      get observedVersion() {
        readList();
        return store.observedVersion;
      },
      part: <Part>(partOf: (object: T) => Part) => {
        if (!parts.has(partOf)) parts.set(partOf, this.#watch(store, memoizeByObject(partOf), true).view);
        return parts.get(partOf) as TrackedView<Part, IndexName>;
      },
    };
  }

  /** Tracks a value that changes without an event. `poll` finds its changes. */
  trackValue<Value>(read: () => Value): () => Value {
    const readers = new KeyIndex();
    let last = read();
    const update = (): Value => {
      const before = last;
      last = read();
      if (last !== before) this.#wake(readers, '');
      return last;
    };
    this.#polls.push(update);
    return () => {
      update();
      this.#record(readers, '');
      return last;
    };
  }

  /**
   * Returns a getter for a result that many reconciles share. It is computed again only after something that `compute`
   * has read has changed. Such a change enqueues only `key`, whose reconcile must call the getter and enqueue the keys
   * that the new result affects.
   */
  shareResult<Result>(key: string, compute: () => Result): () => Result {
    const reader = `shared ${key}`;
    let cached: { readonly result: Result } | undefined;
    this.#onSharedReadChange.set(reader, () => {
      cached = undefined;
      this.#enqueue(key);
    });
    return () => (cached ??= { result: this.run(reader, compute) }).result;
  }

  poll(): void {
    for (const update of this.#polls) update();
  }

  close(): void {
    for (const unsubscribe of this.#unsubscribe) unsubscribe();
  }

  #watch<T, IndexName extends string, Part>(
    store: ReadableStore<T, IndexName>,
    partOf: (object: T) => Part,
    isPart: boolean,
  ) {
    // The keys of the reconciles that have read each object (`keyReaders`), and of those that have read all `values` or
    // wait for the next `list` (`storeReaders`).
    const [keyReaders, storeReaders] = [new KeyIndex(), new KeyIndex()];
    const indexReaders = new Map<IndexName, KeyIndex>();
    const readKey = (key: ObjectKey): ObjectKey => this.#record(keyReaders, key);
    const onChange = (change: StoreChange<T>): void => {
      if (change.kind === 'listed') return this.#wake(storeReaders, 'list');
      const isSame =
        isPart && change.kind === 'changed' && isDeepStrictEqual(partOf(change.before), partOf(change.after));
      if (!isSame) this.#wake(keyReaders, change.key);
      if (!isSame) this.#wake(storeReaders, 'values');
      for (const [index, readers] of indexReaders) {
        const [before = [], after = []] = beforeAndAfterOf(change).map((object) =>
          store.indexValues(index, object),
        );
        if (!isSame || !isDeepStrictEqual(before, after))
          for (const value of [...before, ...after]) this.#wake(readers, value);
      }
    };
    this.#unsubscribe.push(store.subscribe(onChange));
    const view: TrackedView<Part, IndexName> = {
      get: (key) => {
        const object = store.get(readKey(key));
        return object === undefined ? undefined : partOf(object);
      },
      values: () => {
        this.#record(storeReaders, 'values');
        return [...store.values()].map(partOf);
      },
      byIndex: (index, value) => {
        const readers = indexReaders.get(index) ?? new KeyIndex();
        indexReaders.set(index, readers);
        return store.byIndex(index, this.#record(readers, value)).map(partOf);
      },
    };
    return { view, readKey, readList: () => this.#record(storeReaders, 'list') };
  }

  /** Notes in `readers` that the running reconcile has read `value`, such as an object's key, and returns `value`. */
  #record(readers: KeyIndex, value: string): string {
    const key = this.#current.getStore() ?? '';
    const reads = this.#reads.get(key);
    if (reads !== undefined && readers.add(value, key)) {
      reads.indexes.push(readers);
      reads.values.push(value);
    }
    return value;
  }

  #wake(readers: KeyIndex, value: string): void {
    for (const key of readers.get(value)) (this.#onSharedReadChange.get(key) ?? this.#enqueue)(key);
  }
}

/** Caches the part of each object, so that an unchanged object yields the identical part. */
function memoizeByObject<T extends object, Part>(partOf: (object: T) => Part): (object: T) => Part {
  const parts = new WeakMap<T, Part>();
  return (object) => {
    if (!parts.has(object)) parts.set(object, partOf(object));
    return parts.get(object) as Part;
  };
}
