/** Draws tables of docs/performance.md as bar charts, so that each figure is written only once. */
import { readFileSync } from 'node:fs';
import type { GeneratedFile } from './generated-file.ts';

/** A table, and after it the image that shows it. The image's text is the title. */
const plottedTable = /^((?:\|.*\n)+)\n!\[(.+)\]\((plots\/[\w-]+\.svg)\)$/gm;

/** People with any colour vision can tell these apart. */
const colours = ['#0072b2', '#e69f00', '#009e73'];
const layout = { width: 760, margin: 16, left: 270, longestBar: 410, top: 72, bar: 16, gap: 12 };

export function renderPerformancePlots(
  page = readFileSync(new URL('../docs/performance.md', import.meta.url), 'utf8'),
): GeneratedFile[] {
  return [...page.matchAll(plottedTable)].map(([, table = '', title = '', file]) => {
    const [head = [], , ...rows] = table.trim().split('\n').map(splitRow);
    return { path: `docs/${file}`, content: drawBars(title, head.slice(1), rows) };
  });
}

function splitRow(row: string): string[] {
  return row
    .split('|')
    .slice(1, -1)
    .map((cell) => cell.trim().replaceAll('`', ''));
}

/** @param rows each has a name, and then a figure for each series, all in one unit */
function drawBars(title: string, series: readonly string[], rows: readonly (readonly string[])[]): string {
  const { width, margin, left, longestBar, top, bar, gap } = layout;
  const cells = rows.flatMap((row) => row.slice(1));
  const largest = Math.max(...cells.map(readFigure));
  if (new Set(cells.map((cell) => cell.replace(/^[\d.,]+/, ''))).size !== 1 || !(largest > 0))
    throw new Error(
      `The table of "${title}" in docs/performance.md needs a figure with the same unit in each cell.`,
    );
  const rowHeight = series.length * bar + gap;
  const height = top + rows.length * rowHeight;
  const legend = series.flatMap((name, index) => {
    const x = margin + (index * (width - 2 * margin)) / series.length;
    return [box(x, 42, 12, 12, index), label(x + 18, 52, name)];
  });
  const bars = rows.flatMap(([name = '', ...figures], row) => {
    const y = top + row * rowHeight;
    return [
      label(left - 8, y + (rowHeight - gap) / 2 + 3, name, ' text-anchor="end"'),
      ...figures.flatMap((cell, index) => {
        const length = Math.round((readFigure(cell) / largest) * longestBar);
        const at = y + index * bar;
        return [box(left, at, length, bar - 2, index), label(left + length + 6, at + bar - 5, cell)];
      }),
    ];
  });
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" viewBox="0 0 ${width} ${height}" font-family="DejaVu Sans, Verdana, sans-serif" font-size="12">`,
    `<rect width="${width}" height="${height}" fill="#ffffff"/>`,
    label(margin, 26, title, ' font-size="15" font-weight="bold"'),
    ...legend,
    ...bars,
    '</svg>\n',
  ].join('\n');
}

function readFigure(cell: string): number {
  return Number.parseFloat(cell.replaceAll(',', ''));
}

function box(x: number, y: number, width: number, height: number, series: number): string {
  return `<rect x="${x}" y="${y}" width="${width}" height="${height}" fill="${colours[series % colours.length]}"/>`;
}

function label(x: number, y: number, text: string, attributes = ''): string {
  const escaped = text.replaceAll('&', '&amp;').replaceAll('<', '&lt;');
  return `<text x="${x}" y="${y}"${attributes}>${escaped}</text>`;
}
