/**
 * The table of services, one line each. Each column is a tuple of its title, its CSS class, and a function that renders
 * a cell.
 */
import { h, type ComponentChildren } from 'preact';
import type { ServiceView, PageView } from '../view.ts';
import { badge, el, table } from './elements.ts';
import { formatFigure, formatShortList } from './format.ts';
import { linkTo } from './route.ts';
import { sparkline } from './sparklines.ts';

export function serviceTable(view: PageView): ComponentChildren {
  return el(
    'div.card.compact',
    table(view.services.items, [
      ['Service', 'name', serviceLink],
      [
        'State',
        'status',
        ({ state, reason, message }) => [
          badge(state),
          state !== 'Ready' && reason !== state && h('small', { title: message }, reason),
        ],
      ],
      [
        'VIP',
        'vips',
        ({ addresses }) =>
          el(
            'code',
            formatShortList(
              addresses.map(({ ip }) => ip),
              1,
            ) || 'none',
          ),
      ],
      ['Ports', 'ports', ({ ports }) => formatShortList(ports, 2) || '–'],
      ['Servers', 'number', ({ counts }) => (counts ? `${counts.serving}/${counts.total}` : '–')],
      ['Active', 'number', ({ traffic }) => formatFigure(traffic?.activeConnections)],
      ['Conn/s', 'number', ({ traffic }) => formatFigure(traffic?.connectionsPerSecond)],
      ['', 'picture rates', ({ history }) => sparkline(view, history.rate)],
    ]),
  );
}

export function serviceLink({ id, object }: ServiceView): ComponentChildren {
  const prefix = el('span.muted', object.namespace && `${object.namespace}/`);
  return h('a', { key: id, class: 'open', href: linkTo({ service: id }) }, prefix, object.name);
}
