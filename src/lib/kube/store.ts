import type { ObjectKey } from '#base';
import { KeyIndex } from './key-index.ts';

/** One object. `object` is the result of the parser, and stays the same until its version changes. */
export interface StoreEntry<T> {
  readonly key: ObjectKey;
  readonly uid: string;
  readonly resourceVersion: string;
  readonly object: T;
}

/** An object that cannot be parsed. Its last good version stays in the store. */
export interface MalformedObject {
  readonly key: ObjectKey;
  readonly uid: string;
  readonly resourceVersion: string;
  readonly message: string;
}

/** The content of a list. */
export interface ListedObjects<T> {
  readonly resourceVersion: string;
  readonly entries: ReadonlyMap<ObjectKey, StoreEntry<T>>;
  readonly malformed: ReadonlyMap<ObjectKey, MalformedObject>;
  /** Whether every item had metadata. If not, an object's absence proves nothing, and nothing is removed. */
  readonly isComplete: boolean;
  /** Missing keys that stay until a second list agrees. */
  readonly heldRemovals?: ReadonlySet<ObjectKey>;
}

export type StoreChange<T> =
  | { readonly kind: 'added'; readonly key: ObjectKey; readonly after: T }
  | { readonly kind: 'changed'; readonly key: ObjectKey; readonly before: T; readonly after: T }
  | {
      readonly kind: 'removed';
      readonly key: ObjectKey;
      readonly before: T;
      /**
       * Whether the object is missing from a list, without an event of its deletion. Callers may want a confirmation.
       */
      readonly isByAbsence: boolean;
    }
  /** A version cannot be parsed, or an object of which no version could be parsed is gone. */
  | { readonly kind: 'malformed'; readonly key: ObjectKey; readonly problem: MalformedObject }
  | { readonly kind: 'listed'; readonly resourceVersion: string };

/**
 * Returns the object as it was before and as it is after a change. An addition has only the second, and a removal only
 * the first.
 */
export function beforeAndAfterOf<T>(change: StoreChange<T>): readonly T[] {
  switch (change.kind) {
    case 'added':
      return [change.after];
    case 'changed':
      return [change.before, change.after];
    case 'removed':
      return [change.before];
    case 'malformed':
    case 'listed':
      return [];
  }
}

/** Unsynced: there was no complete list yet, so an empty store proves nothing. */
export type StoreState =
  | { readonly kind: 'unsynced' }
  | { readonly kind: 'synced'; readonly resourceVersion: string; readonly listCount: number };

/** Returns the index values of an object. It must be cheap, and depend on the object alone. */
export type IndexFunction<T> = (object: T) => readonly string[];

export interface StoreOptions<T, IndexName extends string> {
  readonly indexes?: Readonly<Record<IndexName, IndexFunction<T>>>;
  /** Called when a listener throws. The store continues. */
  readonly onListenerError: (error: unknown) => void;
}

/** A store without the methods that change it. */
export interface ReadableStore<T, IndexName extends string = never> {
  readonly state: StoreState;
  readonly size: number;
  get(key: ObjectKey): T | undefined;
  entry(key: ObjectKey): StoreEntry<T> | undefined;
  keys(): IterableIterator<ObjectKey>;
  values(): IterableIterator<T>;
  byIndex(index: IndexName, value: string): readonly T[];
  indexValues(index: IndexName, object: T): readonly string[];
  readonly malformed: ReadonlyMap<ObjectKey, MalformedObject>;
  /** Objects that the last list lacked and that stay until a second list agrees. */
  readonly heldRemovals: ReadonlySet<ObjectKey>;
  /**
   * The store contains all changes up to this version. It changes only with lists and events of objects, not with
   * bookmarks, so it stays the same without changes. It also stays the same while removals are held. Malformed
   * objects count as seen, although the store has an older version of them.
   */
  readonly observedVersion: string | undefined;
  /**
   * The newest resource version of any object or event. The `observedVersion` of every other process that watches this
   * kind will reach it. That is not true of a list's version, which belongs to no object: a process that has listed
   * earlier may never see it.
   */
  readonly changedVersion: string;
  subscribe(listener: (change: StoreChange<T>) => void): () => void;
  /** Resolves at the first complete list, or at once if there was one. @throws the signal's reason */
  whenSynced(signal?: AbortSignal): Promise<void>;
  /** Resolves at the next list. @throws the signal's reason */
  whenListed(signal?: AbortSignal): Promise<void>;
}

/**
 * Stores the objects of one kind, by key and by indexes.
 *
 * Guarantees: an object stays the same JavaScript object until its version changes, and causes no change before, also
 * when it is listed again. A list is applied as a whole before listeners are called. An object that was deleted and
 * created again between two lists (another uid) is removed and then added, never changed.
 */
export class Store<T, IndexName extends string = never> implements ReadableStore<T, IndexName> {
  readonly #options: StoreOptions<T, IndexName>;
  readonly #entries = new Map<ObjectKey, StoreEntry<T>>();
  readonly #malformed = new Map<ObjectKey, MalformedObject>();
  readonly #indexes = new Map<string, { find: IndexFunction<T>; keys: KeyIndex }>();
  readonly #listeners = new Set<(change: StoreChange<T>) => void>();
  #state: StoreState = { kind: 'unsynced' };
  #heldRemovals = new Set<ObjectKey>();
  /**
   * Whether the last list was incomplete. The objects that it lacked may be gone, which only another list can show.
   */
  #isLastListIncomplete = false;
  #observedVersion: string | undefined;
  #changedVersion = '0';

  constructor(options: StoreOptions<T, IndexName>) {
    this.#options = options;
    for (const [name, find] of Object.entries<IndexFunction<T>>(options.indexes ?? {}))
      this.#indexes.set(name, { find, keys: new KeyIndex() });
  }

  get state(): StoreState {
    return this.#state;
  }

  get size(): number {
    return this.#entries.size;
  }

  get malformed(): ReadonlyMap<ObjectKey, MalformedObject> {
    return this.#malformed;
  }

  get heldRemovals(): ReadonlySet<ObjectKey> {
    return this.#heldRemovals;
  }

  get observedVersion(): string | undefined {
    return this.#observedVersion;
  }

  get changedVersion(): string {
    return this.#changedVersion;
  }

  get(key: ObjectKey): T | undefined {
    return this.#entries.get(key)?.object;
  }

  entry(key: ObjectKey): StoreEntry<T> | undefined {
    return this.#entries.get(key);
  }

  keys(): IterableIterator<ObjectKey> {
    return this.#entries.keys();
  }

  *values(): IterableIterator<T> {
    for (const { object } of this.#entries.values()) yield object;
  }

  byIndex(index: IndexName, value: string): readonly T[] {
    const objects: T[] = [];
    for (const key of this.#indexes.get(index)?.keys.get(value) ?? []) {
      const entry = this.#entries.get(key);
      if (entry !== undefined) objects.push(entry.object);
    }
    return objects;
  }

  indexValues(index: IndexName, object: T): readonly string[] {
    return this.#indexes.get(index)?.find(object) ?? [];
  }

  subscribe(listener: (change: StoreChange<T>) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  whenSynced(signal?: AbortSignal): Promise<void> {
    return this.#state.kind === 'synced' ? Promise.resolve() : this.whenListed(signal);
  }

  whenListed(signal?: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      const abort = (): void => end(() => reject(signal?.reason));
      const unsubscribe = this.subscribe((change) => {
        if (change.kind === 'listed') end(resolve);
      });
      const end = (finish: () => void): void => {
        unsubscribe();
        signal?.removeEventListener('abort', abort);
        finish();
      };
      if (signal?.aborted === true) abort();
      else signal?.addEventListener('abort', abort, { once: true });
    });
  }

  /** Applies a list. Missing objects are removed, unless they are held or the list is incomplete. */
  replace(list: ListedObjects<T>): void {
    const changes: StoreChange<T>[] = [];
    for (const entry of list.entries.values()) changes.push(...this.#set(entry));
    for (const problem of list.malformed.values()) changes.push(...this.#setMalformed(problem));
    const isGone = (key: ObjectKey): boolean =>
      !list.entries.has(key) && !list.malformed.has(key) && list.heldRemovals?.has(key) !== true;
    if (list.isComplete) {
      for (const key of [...this.#malformed.keys()].filter(isGone))
        changes.push(...this.#unsetMalformed(key));
      for (const key of [...this.#entries.keys()].filter(isGone)) changes.push(...this.#unset(key, true));
      this.#heldRemovals = new Set(list.heldRemovals);
    }
    this.#isLastListIncomplete = !list.isComplete;
    if (this.#hasEveryChange) this.#observedVersion = list.resourceVersion;
    // If the list is older than the newest change, etcd was restored from a backup, and the count starts again.
    // Otherwise the version is kept, because the last change may have been a deletion, which no list shows.
    if (isOlderVersion(list.resourceVersion, this.#changedVersion)) this.#changedVersion = '0';
    for (const { resourceVersion } of list.entries.values()) this.#noteChange(resourceVersion);
    const lists = this.#state.kind === 'synced' ? this.#state.listCount : 0;
    this.#state = { kind: 'synced', resourceVersion: list.resourceVersion, listCount: lists + 1 };
    for (const change of changes) this.#notify(change);
    this.#notify({ kind: 'listed', resourceVersion: list.resourceVersion });
  }

  /** Applies one new version. A late event with an older version changes nothing. */
  put(entry: StoreEntry<T>): void {
    if (this.#isStale(entry)) return;
    const changes = this.#set(entry);
    this.#observe(entry.key, entry.resourceVersion);
    for (const change of changes) this.#notify(change);
  }

  /** Remembers a version that could not be parsed. */
  putMalformed(problem: MalformedObject): void {
    if (this.#isStale(problem)) return;
    const changes = this.#setMalformed(problem);
    this.#observe(problem.key, problem.resourceVersion);
    for (const change of changes) this.#notify(change);
  }

  /**
   * Applies a deletion. A late event of an earlier object with the same name and another uid changes nothing.
   * @param resourceVersion of the deletion
   */
  remove(key: ObjectKey, uid: string, resourceVersion: string): void {
    const isStale = this.#entries.has(key) && this.#entries.get(key)?.uid !== uid;
    const changes = this.#malformed.get(key)?.uid === uid ? this.#unsetMalformed(key) : [];
    if (!isStale) changes.push(...this.#unset(key, false));
    if (!isStale) this.#observe(key, resourceVersion);
    for (const change of changes) this.#notify(change);
  }

  /** Whether the store contains every change that is known: the last list was complete, and no removal is held. */
  get #hasEveryChange(): boolean {
    return this.#heldRemovals.size === 0 && !this.#isLastListIncomplete;
  }

  /** An event proves whether its object exists, so it ends a held removal. */
  #observe(key: ObjectKey, version: string): void {
    this.#heldRemovals.delete(key);
    this.#noteChange(version);
    const last = this.#observedVersion;
    if (last !== undefined && this.#hasEveryChange && isOlderVersion(last, version))
      this.#observedVersion = version;
  }

  #noteChange(version: string): void {
    if (isOlderVersion(this.#changedVersion, version)) this.#changedVersion = version;
  }

  #isStale({ key, uid, resourceVersion }: StoreEntry<T> | MalformedObject): boolean {
    const known = this.#malformed.get(key) ?? this.#entries.get(key);
    return known?.uid === uid && isOlderVersion(resourceVersion, known.resourceVersion);
  }

  #set(entry: StoreEntry<T>): StoreChange<T>[] {
    const { key, object } = entry;
    const last = this.#entries.get(key);
    this.#malformed.delete(key);
    if (last?.uid === entry.uid && last.resourceVersion === entry.resourceVersion) return [];
    const removed = last !== undefined && last.uid !== entry.uid ? this.#unset(key, false) : [];
    const before = this.#entries.get(key);
    if (before !== undefined) this.#unindex(key, before.object);
    this.#entries.set(key, entry);
    this.#index(key, object);
    const change: StoreChange<T> =
      before === undefined
        ? { kind: 'added', key, after: object }
        : { kind: 'changed', key, before: before.object, after: object };
    return [...removed, change];
  }

  #setMalformed(problem: MalformedObject): StoreChange<T>[] {
    const { key, uid, resourceVersion } = problem;
    const last = this.#malformed.get(key);
    if (last?.uid === uid && last.resourceVersion === resourceVersion) return [];
    const lastGood = this.#entries.get(key);
    const removed = lastGood !== undefined && lastGood.uid !== uid ? this.#unset(key, false) : [];
    this.#malformed.set(key, problem);
    return [...removed, { kind: 'malformed', key, problem }];
  }

  #unsetMalformed(key: ObjectKey): StoreChange<T>[] {
    const problem = this.#malformed.get(key);
    this.#malformed.delete(key);
    return problem === undefined || this.#entries.has(key) ? [] : [{ kind: 'malformed', key, problem }];
  }

  #unset(key: ObjectKey, isByAbsence: boolean): StoreChange<T>[] {
    const last = this.#entries.get(key);
    if (last === undefined) return [];
    this.#unindex(key, last.object);
    this.#entries.delete(key);
    return [{ kind: 'removed', key, before: last.object, isByAbsence }];
  }

  #index(key: ObjectKey, object: T): void {
    for (const { find, keys } of this.#indexes.values())
      for (const value of find(object)) keys.add(value, key);
  }

  #unindex(key: ObjectKey, object: T): void {
    for (const { find, keys } of this.#indexes.values())
      for (const value of find(object)) keys.delete(value, key);
  }

  #notify(change: StoreChange<T>): void {
    for (const listener of this.#listeners) {
      try {
        listener(change);
      } catch (error) {
        this.#options.onListenerError(error);
      }
    }
  }
}

/**
 * Compares resource versions, which are increasing decimal numbers (guaranteed since Kubernetes 1.35, KEP-5504, and
 * true before). Returns false for other values, because their order is unknown.
 */
export function isOlderVersion(version: string, than: string): boolean {
  if (!/^\d+$/.test(version) || !/^\d+$/.test(than)) return false;
  return BigInt(version) < BigInt(than);
}
