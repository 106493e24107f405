/** The small parts that all screens share. Preact inserts every string as text. */
import { h, type ComponentChildren, type VNode } from 'preact';
import type { State } from '#overview';
import type { Paged, ServerView } from '../view.ts';
import { formatFigure } from './format.ts';
import { linkTo, type PageRoute } from './route.ts';

/**
 * Creates an element that has no attributes besides its classes.
 * @param selector the tag and the CSS classes, such as `td.number.muted`
 */
export function el(selector: string, ...children: ComponentChildren[]): VNode {
  const [tag = 'div', ...classes] = selector.split('.');
  return h(tag, classes.length > 0 ? { class: classes.join(' ') } : null, ...children);
}

/** The SVG path of each icon, by its name. */
const iconPaths = {
  check: 'M8 1.5a6.5 6.5 0 1 0 0 13 6.5 6.5 0 0 0 0-13M5.2 8.2l2 2 3.6-4',
  warning: 'M8 2 1.5 13.5h13zM8 6.5v3M8 11.5v.1',
  cross: 'M5.3 1.5h5.4l3.8 3.8v5.4l-3.8 3.8H5.3l-3.8-3.8V5.3zM5.8 5.8l4.4 4.4M10.2 5.8l-4.4 4.4',
  drain: 'M8 2v8M4.5 6.8 8 10.3l3.5-3.5M2.5 13.5h11',
  pause: 'M5.5 3.5v9M10.5 3.5v9',
  dash: 'M3.5 8h9',
  question: 'M5.5 5.5a2.5 2.5 0 1 1 3.6 2.2C8.4 8.1 8 8.6 8 9.6M8 12.5v.1',
  search: 'M7 2.5a4.5 4.5 0 1 0 0 9 4.5 4.5 0 0 0 0-9M10.5 10.5 14 14',
  theme: 'M8 2a6 6 0 1 0 0 12A6 6 0 0 0 8 2v12M8 5h5M8 8h6M8 11h5',
};

export function icon(name: keyof typeof iconPaths): ComponentChildren {
  return h(
    'svg',
    { class: 'icon', viewBox: '0 0 16 16', 'aria-hidden': true },
    h('path', { d: iconPaths[name] }),
  );
}

export type AnyState = State | ServerView['state'] | 'error' | 'warning';

/** Each state has a word and a shape besides its colour. */
const appearances: Readonly<
  Record<AnyState, readonly [word: string, icon: keyof typeof iconPaths, tone: string]>
> = {
  Ready: ['Ready', 'check', 'good'],
  Degraded: ['Degraded', 'warning', 'warn'],
  NotReady: ['Not ready', 'cross', 'bad'],
  Unknown: ['Unknown', 'question', 'idle'],
  Serving: ['Serving', 'check', 'good'],
  Failing: ['Failing', 'cross', 'bad'],
  Draining: ['Draining', 'drain', 'warn'],
  Idle: ['Idle', 'pause', 'idle'],
  Gone: ['Gone', 'dash', 'idle'],
  error: ['Error', 'cross', 'bad'],
  warning: ['Warning', 'warning', 'warn'],
};

/** A newer director may report a state that this page does not know. */
function appearanceOf(state: AnyState): (typeof appearances)[AnyState] {
  return Object.hasOwn(appearances, state) ? appearances[state] : [state, 'question', 'idle'];
}

/** Returns the CSS class that gives a state its colour. */
export function toneOf(state: AnyState): string {
  return appearanceOf(state)[2];
}

export function badge(state: AnyState, word = appearanceOf(state)[0]): VNode {
  return el(`span.state.${toneOf(state)}`, icon(appearanceOf(state)[1]), word);
}

export function section(title: ComponentChildren, ...children: ComponentChildren[]): VNode {
  return el('section', el('h2', title), ...children);
}

/** The title of a column, the class of its cells, and their content. */
export type Column<Row> = readonly [title: string, className: string, cell: (row: Row) => ComponentChildren];

/** On a narrow screen, each row becomes a block, and its cells show their titles. */
export function table<Row>(rows: readonly Row[], columns: readonly Column<Row>[]): VNode {
  const head = columns.map(([title, name]) => h('th', { class: name, scope: 'col' }, title));
  const cells = (row: Row): ComponentChildren =>
    columns.map(([title, name, cell]) => h('td', { class: name, 'data-title': title }, cell(row)));
  return el(
    'table',
    el('thead', el('tr', head)),
    el(
      'tbody',
      rows.map((row) => el('tr', cells(row))),
    ),
  );
}

/** A section with a table, or nothing without rows. */
export function tableSection<Row>(
  title: string,
  rows: readonly Row[] | undefined,
  columns: readonly Column<Row>[],
): ComponentChildren {
  return rows !== undefined && rows.length > 0 && section(title, el('div.card', table(rows, columns)));
}

export function pager({ items, total, page, pageSize }: Paged<unknown>, route: PageRoute): ComponentChildren {
  if (total <= pageSize) return null;
  const first = (page - 1) * pageSize;
  const link = (text: string, to: number, exists: boolean): ComponentChildren =>
    h('a', { class: 'button', ...(exists && { href: linkTo({ ...route, page: String(to) }) }) }, text);
  return h(
    'nav',
    { class: 'pager', 'aria-label': 'Pages' },
    `${formatFigure(first + 1)}–${formatFigure(first + items.length)} of ${formatFigure(total)}`,
    link('Previous', page - 1, page > 1),
    link('Next', page + 1, first + pageSize < total),
  );
}
