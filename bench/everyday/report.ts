import { formatTable } from '../weights/table.ts';
import type { Figures } from './figures.ts';
import type { Labels } from './trials.ts';

export interface Row extends Figures, Labels {
  readonly name: string;
  /** The used fraction of the CPU of the ready pods. */
  readonly load: number;
}

/** @param baseline the rows of an earlier release */
export function formatRows(rows: readonly Row[], baseline: readonly Row[] = []): string {
  const percent = (part?: number): string => (part === undefined ? '' : `${(100 * part).toFixed(1)} %`);
  const ratio = (row: Row, other?: Row): string =>
    other === undefined ? '' : (row.p99Ms / other.p99Ms).toFixed(2);
  return formatTable(
    [
      'event',
      'connections',
      'through',
      'p99',
      'to random',
      'to baseline',
      'failed',
      'peak',
      'spread',
      'missed targets',
    ],
    rows.map((row) => [
      row.name,
      row.connections,
      row.contender,
      `${row.p99Ms} ms`,
      ratio(row, findRival(rows, row, 'random')),
      ratio(row, findRival(baseline, row, row.contender)),
      percent(row.failed),
      row.connections === 'kept' ? '' : row.peak.toFixed(2),
      row.spread?.toFixed(2) ?? '',
      Object.entries(compareWithTargets(row, rows, baseline))
        .flatMap(([target, part]) => (part > 1 ? target : []))
        .join(', '),
    ]),
  );
}

function findRival(rows: readonly Row[], { name, connections }: Row, contender: string): Row | undefined {
  return rows.find(
    (one) => one.name === name && one.connections === connections && one.contender === contender,
  );
}

/** Stricter limits for a new installation. Each returns a figure as a multiple of its limit. */
const limits: Readonly<Record<string, (row: Row, random: Row) => number>> = {
  '503-of-6': (row, random) => row.failed / (1.15 * random.failed),
  'crash-400-idle': (row, random) => row.failed / random.failed,
  'restart-4000-idle': (row, random) => row.failed / random.failed,
  'rollout-2000-idle': (row, random) => row.p99Ms / (1.1 * random.p99Ms),
  'dead-node': (row) => row.failed / 0.02,
  'slow-pod': (row) => (row.failed > 0 ? Infinity : row.p99Ms / 600),
  steady: (row, random) => row.p99Ms / (0.7 * random.p99Ms),
};

function hasLimit({ name, contender }: Row): boolean {
  return ['Service', 'README'].includes(contender) || (contender === 'wlc' && name === 'crash-400-idle');
}

/** Returns each figure as a multiple of its limit, or 0 if the target does not apply. */
export function compareWithTargets(
  row: Row,
  rows: readonly Row[],
  baseline: readonly Row[] = [],
): Readonly<Record<string, number>> {
  const { name, contender, p99Ms, failed, peak, peakOfNew = 0, spread = 0, failedLate = 0, load } = row;
  const random = findRival(rows, row, 'random') ?? row;
  if (random === row) return {};
  const hasShort = row.connections !== 'kept';
  const earlierMs = (of: string): number => findRival(baseline, row, of)?.p99Ms ?? Infinity;
  return {
    p99: p99Ms / (1.2 * random.p99Ms),
    failed: failed / (1.5 * random.failed + 0.005),
    peak: hasShort ? (load >= 0.5 ? peak : peakOfNew) / 1.5 : 0,
    spread: spread / 1.15,
    checks: failedLate / 0.01,
    gain:
      name === 'slow-pod' && hasShort && contender.endsWith('weights') ? (3 * p99Ms) / earlierMs('wlc') : 0,
    baseline: p99Ms / (1.15 * earlierMs(contender)),
    limit: hasShort && hasLimit(row) ? (limits[name]?.(row, random) ?? 0) : 0,
  };
}
