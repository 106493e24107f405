/** Summaries for the columns of `kubectl get`, which can show only one value each. */
import { freeText } from './fields.ts';

/** Joins the first `maxEntries` entries and appends the number of the rest, so that the text fits into a column. */
export function joinFirstEntries(entries: readonly string[], maxEntries: number): string {
  const omittedCount = entries.length - maxEntries;
  return entries.slice(0, maxEntries).join(',') + (omittedCount > 0 ? ` +${omittedCount}` : '');
}

/** The schema of the status field `weightRange`. */
export function weightRange() {
  return freeText('a range', 32)
    .optional()
    .describe(
      'Lowest and highest weight of the servers that get new connections, such as "50-150", or "0" if there are ' +
        'none. A director lowers them during a slow start, and gives the share of a failed server to its group.',
    );
}

export function formatWeightRange(weights: Iterable<number>): string {
  const sorted = [...new Set(weights)].filter((weight) => weight > 0).toSorted((a, b) => a - b);
  return sorted.length > 1 ? `${sorted[0]}-${sorted.at(-1)}` : `${sorted[0] ?? 0}`;
}
