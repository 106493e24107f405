/** Whether a value is an object other than an array or null. */
export function isRecord(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** Accepts a value only if no Map or Set is in it, because their entries are not fields. */
export type Json<Value> = Value & NoInfer<WithoutCollections<Value>>;

type WithoutCollections<Value> = Value extends ReadonlyMap<unknown, unknown> | ReadonlySet<unknown>
  ? never
  : Value extends string | number | ((...parameters: never) => unknown)
    ? Value
    : Value extends object
      ? { [Field in keyof Value]: WithoutCollections<Value[Field]> }
      : Value;

/**
 * Compares JSON values, treating an undefined field as absent. Thousands of values are compared on every event, so this
 * allocates nothing.
 */
export function isEqualJson<A, B>(a: Json<A>, b: Json<B>): boolean {
  return isEqual(a, b);
}

function isEqual(a: unknown, b: unknown): boolean {
  if (a === b) return true;
  if (Array.isArray(a)) return Array.isArray(b) && isEqualList(a, b);
  if (!isRecord(a) || !isRecord(b)) return false;
  // A value of type `unknown` can still be a Map or Set, whose entries are not fields. It counts as different, because
  // a false change is harmless and a missed one is not.
  if (typeof (a['has'] ?? b['has']) === 'function') return false;
  for (const field in a) if (!isEqual(a[field], b[field])) return false;
  for (const field in b) if (b[field] !== undefined && a[field] === undefined) return false;
  return true;
}

/** Whether `whole` contains everything in `part`. Its objects may have more fields, but its lists must be equal. */
export function isJsonSubset(part: unknown, whole: unknown): boolean {
  if (part === whole) return true;
  if (Array.isArray(part)) return Array.isArray(whole) && isEqualList(part, whole);
  if (!isRecord(part) || !isRecord(whole)) return false;
  for (const field in part)
    if (part[field] !== undefined && !isJsonSubset(part[field], whole[field])) return false;
  return true;
}

/** The old value when the new one is equal to it, so that later steps recognise it by `===`. */
export function keepIfEqual<T>(before: T | undefined, after: Json<T>): T {
  return before !== undefined && isEqual(before, after) ? before : after;
}

/** `keepIfEqual` for a list, and for each of its items. It is fast if both lists begin and end alike. */
export function keepEqualItems<Item>(
  before: readonly Item[],
  after: readonly Json<Item>[],
  keyOf: (item: Item) => unknown,
): readonly Item[] {
  const shortest = Math.min(before.length, after.length);
  let [head, tail] = [0, 0];
  while (head < shortest && isEqual(before[head], after[head])) head++;
  if (head === before.length && head === after.length) return before;
  while (head + tail < shortest && isEqual(before.at(-1 - tail), after.at(-1 - tail))) tail++;
  const oldItemsByKey = Map.groupBy(before.slice(head, before.length - tail), keyOf);
  const middle = after
    .slice(head, after.length - tail)
    .map((item) => oldItemsByKey.get(keyOf(item))?.find((old) => isEqual(old, item)) ?? item);
  return before.slice(0, head).concat(middle, before.slice(before.length - tail));
}

function isEqualList(a: readonly unknown[], b: readonly unknown[]): boolean {
  if (a.length !== b.length) return false;
  for (let index = 0; index < a.length; index++)
    if (!Object.is(a[index], b[index]) && !isEqual(a[index], b[index])) return false;
  return true;
}
