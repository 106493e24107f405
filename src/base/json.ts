/** Whether a value is an object other than an array or null. */
export function isRecord(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/**
 * Compares JSON values, treating an undefined field as absent. Thousands of decisions are compared on every event, so
 * this allocates nothing.
 */
export function isEqualJson(a: unknown, b: unknown): boolean {
  if (a === b) return true;
  if (Array.isArray(a)) return Array.isArray(b) && isEqualList(a, b);
  if (!isRecord(a) || !isRecord(b)) return false;
  for (const field in a) if (!isEqualJson(a[field], b[field])) return false;
  for (const field in b) if (b[field] !== undefined && a[field] === undefined) return false;
  return true;
}

/** Whether `whole` contains everything in `part`. Its objects may have more fields, but its lists must be equal. */
export function isCovered(part: unknown, whole: unknown): boolean {
  if (part === whole) return true;
  if (Array.isArray(part)) return Array.isArray(whole) && isEqualList(part, whole);
  if (!isRecord(part) || !isRecord(whole)) return false;
  for (const field in part)
    if (part[field] !== undefined && !isCovered(part[field], whole[field])) return false;
  return true;
}

/** The old value when the new one is equal to it, so that later steps recognise it by `===`. */
export function keepIfEqual<T>(before: T | undefined, after: T): T {
  return before !== undefined && isEqualJson(before, after) ? before : after;
}

function isEqualList(a: readonly unknown[], b: readonly unknown[]): boolean {
  if (a.length !== b.length) return false;
  for (let index = 0; index < a.length; index++)
    if (!Object.is(a[index], b[index]) && !isEqualJson(a[index], b[index])) return false;
  return true;
}
