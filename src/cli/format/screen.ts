/** Lays out text for a terminal of 80 columns. `printable` escapes the control characters in the text. */
import { printable } from '#overview';
import { wrapText } from '../fold-text.ts';

const width = 80;

/** Wraps between words. A word that is longer than a line, such as a path, stays whole so that it can be copied. */
export function wrap(text: string, firstLinePrefix = ''): string {
  return wrapText(printable(text).trim(), firstLinePrefix, width);
}

/**
 * Cuts a list to `max` items. A list with only one item too many stays whole, because the line about the rest would
 * take as much room.
 */
export function cutList<Item>(
  items: readonly Item[],
  max: number,
): { readonly shown: readonly Item[]; readonly leftOutCount: number } {
  const shown = items.length > max + 1 ? items.slice(0, max) : items;
  return { shown, leftOutCount: items.length - shown.length };
}

/**
 * Formats a number in at most five characters, such as `9999`, `12.3k` and `120M`.
 * @param beforeUnit a separator between the digits and the SI prefix, for a caller that appends a unit: `12.3 k`
 * becomes `12.3 kbit/s`
 */
export function formatAmount(value: number, beforeUnit = ''): string {
  if (value < (beforeUnit === '' ? 10_000 : 1000)) return `${value}${beforeUnit}`;
  let [scaled, step] = [value / 1000, 0];
  for (; scaled >= 999.5 && step < 4; step++) scaled /= 1000;
  return `${Number(scaled.toPrecision(3))}${beforeUnit}${'kMGTP'.charAt(step)}`;
}

/** Formats names and values, and omits those without a value. */
export function formatFields(
  fields: readonly (readonly [name: string, value: string | undefined])[],
): string {
  return fields.flatMap(([name, value]) => (value ? [wrap(value, name.padEnd(12))] : [])).join('\n');
}

export interface Row {
  /** A line above the row. */
  readonly heading?: string | undefined;
  readonly cells: readonly (string | undefined)[];
  /** Wrapped below the row. */
  readonly note?: string | undefined;
}

/** Aligns the columns, and omits those without any value. A cell that would make the table too wide ends its line. */
export function formatTable(head: readonly string[], rows: readonly Row[]): string {
  if (rows.length === 0) return '';
  const indent = rows.some(({ heading }) => heading !== undefined) ? '  ' : '';
  const used = [...head.keys()].filter((column) => rows.some(({ cells }) => cells[column] !== undefined));
  const textsOf = (cells: Row['cells']): readonly string[] =>
    used.map((column) => printable(cells[column] ?? '-'));
  const titles = textsOf(head);
  const body = rows.map(({ cells }) =>
    textsOf(cells).map((text, column) => (column === 0 ? indent + text : text)),
  );
  const widths = fitWidths(titles, body);
  const lines = rows.flatMap(({ heading, note }, index) => [
    ...(heading === undefined ? [] : [wrap(heading)]),
    formatRow(body[index] ?? [], widths),
    ...(note ? [wrap(note, `${indent}  `)] : []),
  ]);
  return [formatRow(titles, widths), ...lines].join('\n');
}

/** Narrows the widest columns until the table fits. */
function fitWidths(titles: readonly string[], body: readonly (readonly string[])[]): readonly number[] {
  const widths = titles.map((title, column) =>
    body.reduce((widest, cells) => Math.max(widest, cells[column]?.length ?? 0), title.length),
  );
  const excess = widths.reduce((sum, columnWidth) => sum + columnWidth + 2, -2) - width;
  for (let left = excess; left > 0; left--) {
    // The last column is never narrowed, because it cannot continue on the next line.
    const widest = Math.max(...widths.slice(0, -1));
    widths[widths.indexOf(widest)] = widest - 1;
  }
  return widths;
}

/** Formats one row. After a cell that is wider than its column, the remaining cells continue on the next line. */
function formatRow(cells: readonly string[], widths: readonly number[]): string {
  const lines: string[] = [];
  let line = '';
  let start = 0;
  for (const [column, cell] of cells.entries()) {
    if (column > 0 && line.length > start - 2) {
      lines.push(line.length > width ? wrap(line, /^ */.exec(line)?.[0]) : line);
      line = '';
    }
    line = line.padEnd(start) + cell;
    start += (widths[column] ?? 0) + 2;
  }
  return [...lines, line].join('\n');
}

/** Formats a duration in the largest unit that gives at least 2, as kubectl does. */
export function formatDuration(ms: number): string {
  const seconds = Math.max(0, Math.round(ms / 1000));
  if (seconds < 120) return `${seconds}s`;
  if (seconds < 2 * 3600) return `${Math.floor(seconds / 60)}m`;
  return seconds < 48 * 3600 ? `${Math.floor(seconds / 3600)}h` : `${Math.floor(seconds / 86_400)}d`;
}

/** Aligns the columns of a table that may be wider than the screen. */
export function formatWideTable(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const widths = head.map((title, column) =>
    Math.max(title.length, ...rows.map((row) => row[column]?.length ?? 0)),
  );
  return [head, ...rows]
    .map((row) =>
      row
        .map((cell, column) => (column === row.length - 1 ? cell : cell.padEnd(widths[column] ?? 0)))
        .join('  ')
        .trimEnd(),
    )
    .join('\n');
}
