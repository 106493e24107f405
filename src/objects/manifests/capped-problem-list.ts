import { formatCount } from '#base';
import { maxListedProblems } from './limits.ts';

/** A note reports something that is skipped on purpose. */
export type Severity = 'error' | 'warning' | 'note';
export type SeverityCounts = Readonly<Record<Severity, number>>;

const severities = ['error', 'warning', 'note'] as const;

/**
 * Keeps the first problems of each file and only counts the others, because finding the line of a problem costs as much
 * as parsing its document.
 */
export class CappedProblemList<Problem> {
  readonly listed: Problem[] = [];
  readonly omitted: Record<Severity, number> = { error: 0, warning: 0, note: 0 };
  readonly #counts = new Map<string, number>();

  /** @param describe called only if the problem is listed */
  add(severity: Severity, file: string, describe: () => Problem): void {
    const total = this.#counts.get(severity) ?? 0;
    const inFile = this.#counts.get(`${severity} ${file}`) ?? 0;
    if (total >= maxListedProblems.total || inFile >= maxListedProblems.perFile) {
      this.omitted[severity]++;
      return;
    }
    this.#counts.set(severity, total + 1).set(`${severity} ${file}`, inFile + 1);
    this.listed.push(describe());
  }

  addOmitted(counts: Partial<SeverityCounts>): void {
    for (const severity of severities) this.omitted[severity] += counts[severity] ?? 0;
  }
}

/** Returns a line such as `Not listed: 980 more errors, 1 more warning.`, or none. */
export function formatOmitted(counts: Partial<SeverityCounts>): readonly string[] {
  const parts = severities.flatMap((severity) => {
    const count = counts[severity] ?? 0;
    return count === 0 ? [] : formatCount(count, `more ${severity}`);
  });
  return parts.length === 0 ? [] : [`Not listed: ${parts.join(', ')}.`];
}
