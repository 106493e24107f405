import type { NamespacedMetadata } from '../api/index.ts';
import { compareText } from '../base/index.ts';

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
    (left.creationTimestamp === right.creationTimestamp ? 0 : createdMs(left) - createdMs(right)) ||
    compareText(left.uid ?? '', right.uid ?? '') ||
    compareText(left.namespace, right.namespace) ||
    compareText(left.name, right.name)
  );
}

const neverMs = 8.64e15;

/** Sorting thousands of objects asks for each of them many times. */
const parsed = new WeakMap<NamespacedMetadata, number>();

function createdMs(metadata: NamespacedMetadata): number {
  let ms = parsed.get(metadata);
  if (ms === undefined) parsed.set(metadata, (ms = Date.parse(metadata.creationTimestamp ?? '')));
  return Number.isNaN(ms) ? neverMs : ms;
}
