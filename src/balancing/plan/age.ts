import type { NamespacedMetadata } from '#api';
import { compareText } from '#base';

/**
 * Orders objects oldest first, to resolve conflicts: by creationTimestamp, then uid, then name. Objects from files have
 * neither of the first two, so the name decides, and the order is the same in every reconcile.
 */
export function compareByAge(
  a: { readonly metadata: NamespacedMetadata },
  b: { readonly metadata: NamespacedMetadata },
): number {
  const left = a.metadata;
  const right = b.metadata;
  return (
    compareTimes(left.creationTimestamp ?? '', right.creationTimestamp ?? '') ||
    compareText(left.uid ?? '', right.uid ?? '') ||
    compareText(left.namespace, right.namespace) ||
    compareText(left.name, right.name)
  );
}

/** The latest time that a `Date` can hold. An object without a valid timestamp sorts last. */
const maxDateMs = 8.64e15;

function compareTimes(a: string, b: string): number {
  // The API server writes `2026-01-31T12:00:00Z`, which sorts as text. Parsing would be most of the time of a sort.
  if (a === b || (a.length === 20 && b.length === 20 && a[19] === 'Z' && b[19] === 'Z'))
    return compareText(a, b);
  return parseTime(a) - parseTime(b);
}

function parseTime(text: string): number {
  const ms = Date.parse(text);
  return Number.isNaN(ms) ? maxDateMs : ms;
}
