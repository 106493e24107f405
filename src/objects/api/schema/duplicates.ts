import type { FieldPath, FieldError } from './problem.ts';

/** Explains why the API server, which compares the entries of a set as strings, cannot find every duplicate. */
export const duplicateSpellingNote =
  'The API server compares strings, so only the director detects two spellings of the same address or CIDR.';

/**
 * Returns one violation for each entry of a list that repeats an earlier one.
 * @param key returns the value that must be unique, or undefined to skip the entry.
 */
export function duplicateViolations<Entry>(
  entries: readonly Entry[],
  key: (entry: Entry) => string | undefined,
  path: FieldPath,
  field?: string,
): readonly FieldError[] {
  if (entries.length < 2) return [];
  const firstIndex = new Map<string, number>();
  const violations: FieldError[] = [];
  entries.forEach((entry, index) => {
    const identity = key(entry);
    if (identity === undefined) return;
    const first = firstIndex.get(identity);
    if (first === undefined) {
      firstIndex.set(identity, index);
    } else {
      const at = field === undefined ? [...path, index] : [...path, index, field];
      violations.push({ path: at, message: `repeats ${identity} of entry ${first}; write it once` });
    }
  });
  return violations;
}
