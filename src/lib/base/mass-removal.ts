/**
 * Decides whether to trust a list that lacks most of the known entries. A half-copied folder, an API server with an
 * empty cache or a partly restored backup looks just like the removal of nearly everything. Such a removal is held
 * (postponed) until a second complete list, requested later, lacks the same entries or fewer.
 */

/** A mass removal removes both more than `fraction` of the entries and more than `entries` at once. */
export interface RemovalLimits {
  readonly fraction: number;
  readonly entries: number;
  /** Shortest time between the two lists that must agree. */
  readonly confirmMs: number;
}

export const defaultRemovalLimits: RemovalLimits = { fraction: 0.5, entries: 10, confirmMs: 5000 };

/** One complete list, compared with what was known before. All times are on the same monotonic clock. */
export interface ListComparison {
  /** Known keys that the list lacks. */
  readonly removed: ReadonlySet<string>;
  readonly knownCount: number;
  readonly listedCount: number;
  /** Whether there are other signs that entries exist, although none is known yet. @default false */
  readonly expectsEntries?: boolean;
  /** When the list was requested. Its content may be that old. */
  readonly requestedMs: number;
  readonly nowMs: number;
}

/** Removals that wait for a second list. `keys` is empty if the very first list was empty. */
export interface HeldRemoval {
  readonly keys: ReadonlySet<string>;
  /** The earliest time at which a confirming list may be requested. */
  readonly confirmableMs: number;
}

/**
 * @param held the removals that were held after the previous list
 * @returns the removals to hold from now on, or undefined if the missing entries are really gone. A list that lacks
 * other entries restarts the wait, since two lists that contradict each other prove nothing.
 */
export function evaluateRemoval(
  list: ListComparison,
  held: HeldRemoval | undefined,
  limits: RemovalLimits = defaultRemovalLimits,
): HeldRemoval | undefined {
  if (!isMassRemoval(list, limits)) return undefined;
  if (held === undefined || ![...list.removed].every((key) => held.keys.has(key)))
    return { keys: list.removed, confirmableMs: list.nowMs + limits.confirmMs };
  return list.requestedMs >= held.confirmableMs ? undefined : held;
}

function isMassRemoval(list: ListComparison, { fraction, entries }: RemovalLimits): boolean {
  const { removed, knownCount, listedCount, expectsEntries = false } = list;
  if (listedCount === 0) return knownCount > 0 || expectsEntries;
  return removed.size > entries && removed.size > knownCount * fraction;
}
