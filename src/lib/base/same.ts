/**
 * Whether two lists hold identical objects. Values are never mutated, so identity implies equality. `Object.is`
 * compares only two references, while `===` also reads each object, which causes CPU cache misses in a long list.
 */
export function isSameList<Element>(
  a: readonly Element[] | undefined,
  b: readonly Element[] | undefined,
): boolean {
  if (a === b) return true;
  if (a === undefined || b === undefined || a.length !== b.length) return false;
  for (let index = 0; index < a.length; index++) if (!Object.is(a[index], b[index])) return false;
  return true;
}

/** Whether two maps have the same keys with identical values, in any order. */
export function isSameMap<Key, Value>(a: ReadonlyMap<Key, Value>, b: ReadonlyMap<Key, Value>): boolean {
  if (a.size !== b.size) return false;
  for (const [key, value] of a) if (b.get(key) !== value) return false;
  return true;
}
