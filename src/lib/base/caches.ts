import { diffLists } from './diff-lists.ts';
import { emptyLike, emptyMap, forEachEdit, withEdits, type EditVisitor } from './edited-map.ts';
import { isSameList } from './same.ts';

type Inputs = Readonly<Record<string, unknown>>;

/** A typed key for one value in `Caches`. It holds nothing itself. */
export interface CacheSlot<in out Value> {
  readonly isEqual: (a: Value, b: Value) => boolean;
}

/**
 * Creates a key for `Caches.slot` or `Caches.keep`. Call it once for each use, at the top level of a module.
 * @param isEqual how `Caches.keep` compares a new value with the last one
 */
export function cacheSlot<Value extends object>(
  isEqual: (a: Value, b: Value) => boolean = hasSameFields,
): CacheSlot<Value> {
  return { isEqual };
}

/**
 * What pure functions keep between calls. The owner passes this object down, and a new one means a fresh computation.
 *
 * Most methods derive a map from a map. They visit only the keys that were edited since their last call. The first call
 * runs the same code with every key. A result keeps its identity while its entries do.
 *
 * The function that computes a derived result is also its cache key, so each use needs its own function. It must not be
 * a closure that is created for each call, which would never find its result again. Any other value has a `CacheSlot`.
 */
export class Caches {
  /** How many keys were visited. Tests read it to check that the cost does not grow with the number of services. */
  readonly visits: { count: number };
  readonly #memos: WeakMap<object, WeakMap<object, { readonly inputs: object; readonly result: unknown }>>;
  readonly #slots = new Map<object, { last: unknown }>();

  /**
   * @param origin caches to copy, so that a second computation with other inputs can start from their state without
   * changing it
   */
  constructor(origin?: Caches) {
    this.visits = origin?.visits ?? { count: 0 };
    this.#memos = origin === undefined ? new WeakMap() : origin.#memos;
    if (origin !== undefined) for (const [owner, slot] of origin.#slots) this.#slots.set(owner, { ...slot });
  }

  /**
   * Returns the place where a computation keeps its last state. The caller must replace that state, and never change
   * it.
   */
  slot<State>(slotKey: CacheSlot<State>): { last: State | undefined } {
    return this.#slotOf(slotKey);
  }

  #slotOf<State>(cacheKey: object): { last: State | undefined } {
    if (!this.#slots.has(cacheKey)) this.#slots.set(cacheKey, { last: undefined });
    return this.#slots.get(cacheKey) as { last: State | undefined };
  }

  /**
   * Calls `compute`, or returns its last result for this subject if every input is the same. The result is kept as long
   * as the subject lives.
   */
  memo<Subject extends object, In extends object, Result>(
    compute: (subject: Subject, inputs: In, caches: Caches) => Result,
    subject: Subject,
    inputs: In,
  ): Result {
    let memos = this.#memos.get(compute);
    if (memos === undefined) this.#memos.set(compute, (memos = new WeakMap()));
    const last = memos.get(subject);
    if (last !== undefined && hasSameFields(last.inputs, inputs)) return last.result as Result;
    const result = compute(subject, inputs, this);
    memos.set(subject, { inputs, result });
    return result;
  }

  /** Returns the last value in a slot if the new one equals it, so that later computations recognise it by identity. */
  keep<Value>(slotKey: CacheSlot<Value>, value: NoInfer<Value>): Value {
    const slot = this.slot(slotKey);
    if (slot.last === undefined || !slotKey.isEqual(slot.last, value)) slot.last = value;
    return slot.last;
  }

  /** Turns a list into a map. No two items may have the same key. */
  keyed<Key, Item>(keyOf: (item: Item) => Key, list: readonly Item[]): ReadonlyMap<Key, Item> {
    const slot = this.#slotOf<{ list: readonly Item[]; result: ReadonlyMap<Key, Item> }>(keyOf);
    const { list: before = [], result = emptyMap } = slot.last ?? {};
    if (before === list) return result;
    const { removed, added } = diffLists(before, list);
    const edits = new Map<Key, Item | undefined>();
    for (const item of removed) edits.set(keyOf(item), undefined);
    for (const item of added) edits.set(keyOf(item), item);
    this.visits.count += edits.size;
    return (slot.last = { list, result: withEdits(result, edits) }).result;
  }

  /**
   * Computes a value for each key, and leaves out undefined. If `inputs` have changed, it visits all keys.
   * @param compute also gets its last result, which it may return instead of an equal one
   */
  map<Key, Value, Result, In extends object = object>(
    compute: (value: Value, key: Key, inputs: In, last: NoInfer<Result> | undefined) => Result | undefined,
    map: ReadonlyMap<Key, Value>,
    inputs = {} as In,
  ): ReadonlyMap<Key, Result> {
    return this.#derive(compute, [map], inputs, (key, last: Result | undefined) => {
      const value = map.get(key);
      return value === undefined ? undefined : compute(value, key, inputs, last);
    });
  }

  /** Like `map`, for each key that either of two maps has. */
  join<Key, A, B, Result, In extends object = object>(
    compute: (
      a: A | undefined,
      b: B | undefined,
      inputs: In,
      last: NoInfer<Result> | undefined,
    ) => Result | undefined,
    [a, b]: readonly [ReadonlyMap<Key, A>, ReadonlyMap<Key, B>],
    inputs = {} as In,
  ): ReadonlyMap<Key, Result> {
    return this.#derive(compute, [a, b], inputs, (key, last: Result | undefined) =>
      a.has(key) || b.has(key) ? compute(a.get(key), b.get(key), inputs, last) : undefined,
    );
  }

  /** Merges the entries of all values into one map. No two values may have an entry with the same name. */
  flatMap<Value, Name, Item>(
    entriesOf: (value: Value) => Iterable<readonly [Name, Item]>,
    map: ReadonlyMap<unknown, Value>,
  ): ReadonlyMap<Name, Item> {
    return this.#foldEdits(entriesOf, map, (forEach, last: ReadonlyMap<Name, Item> = emptyMap) => {
      const items = new Map<Name, Item | undefined>();
      forEach((_key, oldValue, newValue) => {
        for (const [name] of listOf(entriesOf, oldValue)) if (!items.has(name)) items.set(name, undefined);
        for (const [name, item] of listOf(entriesOf, newValue)) items.set(name, item);
      });
      return withEdits(last, items);
    });
  }

  /**
   * Returns the set of the names that any value of the map has, as a map from each name to itself. It counts
   * references, so that a name is removed together with the last value that has it.
   */
  tally<Value, Name>(
    namesOf: (value: Value) => Iterable<Name>,
    map: ReadonlyMap<unknown, Value>,
  ): ReadonlyMap<Name, Name> {
    type Tally = { readonly counts: ReadonlyMap<Name, number>; readonly names: ReadonlyMap<Name, Name> };
    return this.#foldEdits(namesOf, map, (forEach, last: Tally = { counts: emptyMap, names: emptyMap }) => {
      const counts = new Map<Name, number | undefined>();
      const names = new Map<Name, Name | undefined>();
      const add = (name: Name, delta: number): void => {
        const count = ((counts.has(name) ? counts : last.counts).get(name) ?? 0) + delta;
        counts.set(name, count === 0 ? undefined : count);
        names.set(name, count === 0 ? undefined : name);
      };
      forEach((_key, oldValue, newValue) => {
        for (const name of listOf(namesOf, oldValue)) add(name, -1);
        for (const name of listOf(namesOf, newValue)) add(name, 1);
      });
      return { counts: withEdits(last.counts, counts), names: withEdits(last.names, names) };
    }).names;
  }

  /** Builds a reverse index: for each name, the keys whose values have that name. */
  index<Key, Value, Name>(
    namesOf: (value: Value) => Iterable<Name>,
    map: ReadonlyMap<Key, Value>,
  ): ReadonlyMap<Name, readonly Key[]> {
    return this.#foldEdits(namesOf, map, (forEach, last: ReadonlyMap<Name, readonly Key[]> = emptyMap) => {
      const lists = new Map<Name, readonly Key[] | undefined>();
      const sets = new Map<Name, Set<Key>>();
      const keysOf = (name: Name): Set<Key> => {
        let keys = sets.get(name);
        if (keys === undefined) sets.set(name, (keys = new Set(lists.get(name) ?? last.get(name))));
        return keys;
      };
      forEach((key, oldValue, newValue) => {
        // Most names, such as the address of a pod, have only this key. They share one list to save memory.
        const onlyThisKey = [key];
        const removedNames = new Set(listOf(namesOf, oldValue));
        for (const name of new Set(listOf(namesOf, newValue))) {
          if (removedNames.delete(name)) continue;
          if (lists.has(name) || last.has(name)) keysOf(name).add(key);
          else lists.set(name, onlyThisKey);
        }
        for (const name of removedNames) keysOf(name).delete(key);
      });
      sets.forEach((keys, name) => lists.set(name, keys.size === 0 ? undefined : [...keys]));
      return withEdits(last, lists);
    });
  }

  /** Groups the values by name, and leaves out those without one. An edited value keeps its place in its group. */
  group<Value extends object>(
    nameOf: (value: NoInfer<Value>) => string | undefined,
    map: ReadonlyMap<unknown, Value>,
  ): ReadonlyMap<string, readonly Value[]> {
    return this.#foldEdits(nameOf, map, (forEach, last: ReadonlyMap<string, readonly Value[]> = emptyMap) => {
      const groups = new Map<string, Value[] | undefined>();
      const replacements = new Map<Value, Value | []>();
      forEach((_key, oldValue, newValue) => {
        const [from, to] = [oldValue && nameOf(oldValue), newValue && nameOf(newValue)];
        for (const name of [from, to])
          if (name !== undefined && !groups.has(name)) groups.set(name, [...(last.get(name) ?? [])]);
        if (oldValue !== undefined) replacements.set(oldValue, from === to ? (newValue ?? []) : []);
        if (newValue !== undefined && to !== undefined && to !== from) groups.get(to)?.push(newValue);
      });
      groups.forEach((values = [], name) => {
        const updatedValues = values.flatMap((value) => replacements.get(value) ?? value);
        groups.set(name, updatedValues.length === 0 ? undefined : updatedValues.slice());
      });
      return withEdits<string, readonly Value[]>(last, groups);
    });
  }

  /** Adds up a whole number for each entry. */
  sum<Key, Value>(count: (value: Value, key: Key) => number | boolean, map: ReadonlyMap<Key, Value>): number {
    const countOf = (value: Value | undefined, key: Key) =>
      value === undefined ? 0 : Number(count(value, key));
    return this.#foldEdits(count, map, (forEach, last: number = 0) => {
      let sum = last;
      forEach((key, oldValue, newValue) => (sum += countOf(newValue, key) - countOf(oldValue, key)));
      return sum;
    });
  }

  // Updates the last result of a computation from the edits that the map has had since the last call.
  #foldEdits<Key, Value, Result>(
    cacheKey: object,
    map: ReadonlyMap<Key, Value>,
    update: (forEach: (visit: EditVisitor<Key, Value>) => void, last: Result | undefined) => Result,
  ): Result {
    const slot = this.#slotOf<{ map: ReadonlyMap<Key, Value>; result: Result }>(cacheKey);
    if (slot.last?.map === map) return slot.last.result;
    const forEach = (visit: EditVisitor<Key, Value>): void =>
      forEachEdit(slot.last?.map, map, (key, oldValue, newValue) => {
        this.visits.count++;
        visit(key, oldValue, newValue);
      });
    return (slot.last = { map, result: update(forEach, slot.last?.result) }).result;
  }

  #derive<Key, Result>(
    cacheKey: object,
    maps: readonly ReadonlyMap<Key, unknown>[],
    inputs: object,
    compute: (key: Key, last: Result | undefined) => Result | undefined,
  ): ReadonlyMap<Key, Result> {
    const slot = this.#slotOf<{ maps: typeof maps; inputs: object; result: ReadonlyMap<Key, Result> }>(
      cacheKey,
    );
    const { last } = slot;
    const hasSameInputs = last === undefined || hasSameFields(last.inputs, inputs);
    if (last !== undefined && hasSameInputs && isSameList(last.maps, maps)) return last.result;
    const edits = new Map<Key, Result | undefined>();
    const visit = (key: Key) => edits.has(key) || edits.set(key, compute(key, last?.result.get(key)));
    maps.forEach((map, mapIndex) => {
      forEachEdit(last?.maps[mapIndex], map, visit);
      if (!hasSameInputs) for (const key of map.keys()) visit(key);
    });
    this.visits.count += edits.size;
    const base =
      last?.result ?? ([...edits.values()].includes(undefined) ? emptyMap : emptyLike<Key, Result>(maps[0]));
    return (slot.last = { maps, inputs, result: withEdits(base, edits) }).result;
  }
}

/** `Caches.sum` for a caller without caches. */
export function createMapSum<Key, Value>(
  count: (value: Value, key: Key) => number | boolean,
): (map: ReadonlyMap<Key, Value>) => number {
  const caches = new Caches();
  return (map) => caches.sum(count, map);
}

function listOf<Value, Item>(
  list: (value: Value) => Iterable<Item>,
  value: Value | undefined,
): Iterable<Item> {
  return value === undefined ? [] : list(value);
}

/** Whether two records have the same fields: identical values, or lists of identical elements. */
export function hasSameFields(a: object, b: object): boolean {
  if (a === b) return true;
  for (const name in b) if (!isSame((a as Inputs)[name], (b as Inputs)[name])) return false;
  for (const name in a) if (!(name in b)) return false;
  return true;
}

function isSame(a: unknown, b: unknown): boolean {
  return Object.is(a, b) || (Array.isArray(a) && Array.isArray(b) && isSameList(a, b));
}
