/**
 * Immutable maps that share their unchanged parts. Making an edit, and later listing the differences between two
 * related maps, cost time only for the pages of values that changed. So each step of a reconcile can visit only the
 * keys that have changed.
 */

/** With 10,000 entries, an edit copies one page and a list of 79 pages. */
const pageSize = 128;

/** A map of at most this many entries is simply copied. */
const maxCopiedSize = 32;

/** The change of one key. Undefined stands for a missing key. */
export interface Edit<Key, Value> {
  readonly key: Key;
  readonly oldValue: Value | undefined;
  readonly newValue: Value | undefined;
}

export type EditVisitor<Key, Value> = (
  key: Key,
  oldValue: Value | undefined,
  newValue: Value | undefined,
) => unknown;

export const emptyMap: ReadonlyMap<never, never> = new Map<never, never>();

/**
 * Returns a map with these values, or the same map if it has them already. New keys come last, but one that was
 * deleted may return to its old place.
 * @param edits undefined deletes a key
 */
export function withEdits<Key, Value>(
  map: ReadonlyMap<Key, Value>,
  edits: ReadonlyMap<Key, Value | undefined>,
): ReadonlyMap<Key, Value> {
  if ([...edits.keys()].every((key) => map.get(key) === edits.get(key))) return map;
  // `keyOrder` never shrinks, so a map that has lost most of its keys is built anew instead of edited.
  if (isEditedMap(map) && map.keyOrder.keys.length <= 2 * (map.size + edits.size) + pageSize)
    return map.with(edits);
  if (map.size + edits.size > maxCopiedSize)
    return new EditedMap<Key, Value>({ keys: [], positions: new Map() }, [], 0).with(map).with(edits);
  const copy = new Map(map);
  edits.forEach((value, key) => (value === undefined ? copy.delete(key) : copy.set(key, value)));
  return copy;
}

/**
 * Returns an empty map that shares the key order of the given map. That saves memory if it is going to get values for
 * most of the same keys.
 */
export function emptyLike<Key, Value>(map: ReadonlyMap<Key, unknown> | undefined): ReadonlyMap<Key, Value> {
  return isEditedMap(map) ? new EditedMap<Key, Value>(map.keyOrder, [], 0) : emptyMap;
}

/**
 * Returns the keys whose values differ by identity. It compares all keys, unless one map was derived from the other by
 * `withEdits`.
 */
export function listEdits<Key, Value>(
  before: ReadonlyMap<Key, Value> | undefined,
  after: ReadonlyMap<Key, Value>,
): readonly Edit<Key, Value>[] {
  const edits: Edit<Key, Value>[] = [];
  forEachEdit(before, after, (key, oldValue, newValue) => edits.push({ key, oldValue, newValue }));
  return edits;
}

/** Like `listEdits`, but allocates no list, which would have every key in the first reconcile. */
export function forEachEdit<Key, Value>(
  before: ReadonlyMap<Key, Value> | undefined,
  after: ReadonlyMap<Key, Value>,
  visit: EditVisitor<Key, Value>,
): void {
  if (before === after) return;
  const compare = (key: Key, oldValue: Value | undefined, newValue: Value | undefined): void => {
    if (!Object.is(oldValue, newValue)) visit(key, oldValue, newValue);
  };
  if (!isEditedMap(before) || !isEditedMap(after) || before.keyOrder !== after.keyOrder) {
    after.forEach((newValue, key) => compare(key, before?.get(key), newValue));
    before?.forEach((oldValue, key) => after.has(key) || compare(key, oldValue, undefined));
    return;
  }
  const { keys } = after.keyOrder;
  for (let pageNumber = 0; pageNumber * pageSize < keys.length; pageNumber++) {
    const oldPage = before.pages[pageNumber];
    const page = after.pages[pageNumber];
    if (Object.is(oldPage, page)) continue;
    for (let index = 0; index < pageSize; index++)
      compare(keys[pageNumber * pageSize + index] as Key, oldPage?.[index], page?.[index]);
  }
}

/** Whether two maps with the same keys have them in the same order. `listEdits` does not report a changed order. */
export function haveSameOrder<Key>(a: ReadonlyMap<Key, unknown>, b: ReadonlyMap<Key, unknown>): boolean {
  if (isEditedMap(a) && isEditedMap(b) && a.keyOrder === b.keyOrder) return true;
  const keys = [...b.keys()];
  return [...a.keys()].every((key, position) => key === keys[position]);
}

/** Returns the keys of `keys`, in the order that they have in `map`. */
export function inOrderOf<Key>(
  map: ReadonlyMap<Key, unknown>,
  keys: ReadonlyMap<Key, unknown>,
): readonly Key[] {
  if (keys.size === 0) return [];
  if (!isEditedMap(map)) return [...map.keys()].filter((key) => keys.has(key));
  const { positions } = map.keyOrder;
  return [...keys.keys()].toSorted((a, b) => (positions.get(a) ?? 0) - (positions.get(b) ?? 0));
}

/**
 * The keys that a map shares with all maps that are derived from it. It only grows, so a position means the same key in
 * each of them.
 */
interface KeyOrder<Key> {
  readonly keys: Key[];
  readonly positions: Map<Key, number>;
}

type Page<Value> = (Value | undefined)[] | undefined;

function isEditedMap<Key, Value>(map: ReadonlyMap<Key, Value> | undefined): map is EditedMap<Key, Value> {
  return map instanceof EditedMap;
}

class EditedMap<Key, Value> implements ReadonlyMap<Key, Value> {
  readonly keyOrder: KeyOrder<Key>;
  readonly pages: readonly Page<Value>[];
  readonly size: number;

  constructor(keyOrder: KeyOrder<Key>, pages: readonly Page<Value>[], size: number) {
    this.keyOrder = keyOrder;
    this.pages = pages;
    this.size = size;
  }

  with(edits: ReadonlyMap<Key, Value | undefined>): EditedMap<Key, Value> {
    const { keys, positions } = this.keyOrder;
    const pages = [...this.pages];
    let { size } = this;
    edits.forEach((value, key) => {
      let position = positions.get(key);
      const oldValue = position === undefined ? undefined : this.#valueAt(position);
      if (oldValue === value) return;
      if (position === undefined) positions.set(key, (position = keys.push(key) - 1));
      const pageNumber = Math.floor(position / pageSize);
      let page = pages[pageNumber];
      if (page === undefined || page === this.pages[pageNumber])
        page = pages[pageNumber] = page?.slice() ?? [];
      page[position % pageSize] = value;
      size += Number(oldValue === undefined) - Number(value === undefined);
    });
    return new EditedMap(this.keyOrder, pages, size);
  }

  has(key: Key): boolean {
    return this.get(key) !== undefined;
  }

  get(key: Key): Value | undefined {
    const position = this.keyOrder.positions.get(key);
    return position === undefined ? undefined : this.#valueAt(position);
  }

  forEach(visit: (value: Value, key: Key, map: ReadonlyMap<Key, Value>) => void): void {
    // An empty map may still have a long `keyOrder`, for example a map of pending work that once had every key.
    if (this.size === 0) return;
    this.keyOrder.keys.forEach((key, position) => {
      const value = this.#valueAt(position);
      if (value !== undefined) visit(value, key, this);
    });
  }

  keys(): MapIterator<Key> {
    return this.#list((_value, key) => key);
  }

  values(): MapIterator<Value> {
    return this.#list((value) => value);
  }

  entries(): MapIterator<[Key, Value]> {
    return this.#list((value, key) => [key, value]);
  }

  [Symbol.iterator](): MapIterator<[Key, Value]> {
    return this.entries();
  }

  #list<Item>(itemOf: (value: Value, key: Key) => Item): MapIterator<Item> {
    const items: Item[] = [];
    this.forEach((value, key) => items.push(itemOf(value, key)));
    return items.values();
  }

  #valueAt(position: number): Value | undefined {
    return this.pages[Math.floor(position / pageSize)]?.[position % pageSize];
  }
}
