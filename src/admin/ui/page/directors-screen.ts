/**
 * The screen with directors, BGP sessions, address pools and events. Each column of a table is a tuple of its title,
 * its CSS class, and a function that renders a cell.
 */
import type { ComponentChildren } from 'preact';
import type { ExplainedState } from '#overview';
import type { PageView } from '../view.ts';
import { badge, el, tableSection, type Column } from './elements.ts';
import { formatAge, formatFigure, formatName, formatShortList, joinParts } from './format.ts';
import { urgentProblemsSection } from './problems.ts';
import type { MessageFilter } from './repeats.ts';
import type { PageRoute } from './route.ts';
import { sparkline } from './sparklines.ts';

export function stateColumn(unlessShown: MessageFilter = String): Column<ExplainedState> {
  return [
    'State',
    'wide',
    ({ state, reason, message }) => [
      badge(state),
      state !== 'Ready' && el('small', unlessShown(message) || reason),
    ],
  ];
}

export function directorsScreen(view: PageView, route: PageRoute): ComponentChildren {
  return [
    urgentProblemsSection(view, route),
    view.directors.length === 0 && el('div.card.empty', 'No director is listed.'),
    tableSection('Directors', view.directors, [
      [
        'Director',
        'name',
        ({ name, address, version, kernelRelease }) => [
          name,
          el(
            'small',
            joinParts(address !== name && address, version, kernelRelease && `Linux ${kernelRelease}`),
          ),
        ],
      ],
      stateColumn(),
      [
        'Role',
        '',
        // `rankReason` says why the director has its VRRP priority.
        ({ role, rankReason, isInMaintenance }) =>
          joinParts(role, isInMaintenance ? 'in maintenance' : rankReason) || '–',
      ],
      [
        'VIPs held',
        'wide',
        ({ addresses }) =>
          el('code', addresses === undefined ? '–' : formatShortList(addresses, 3) || 'none'),
      ],
      ['Services', 'number', ({ counts }) => formatFigure(counts?.virtualServices)],
      ['Active', 'number', ({ traffic }) => formatFigure(traffic?.activeConnections)],
      ['Conn/s', 'number', ({ traffic }) => formatFigure(traffic?.connectionsPerSecond)],
      ['', 'picture rates', ({ history }) => sparkline(view, history.rate)],
    ]),
    bgpSection(view),
    tableSection('Address pools', view.pools, [
      ['Pool', 'name', ({ name, isDefault }) => [name, isDefault && el('small', 'default')]],
      stateColumn(),
      ['Ranges', 'wide', ({ ranges }) => el('code', formatShortList(ranges, 6))],
      ['Allocated', 'number', ({ allocated }) => formatFigure(allocated)],
      [
        'Size',
        'number',
        ({ size }) =>
          Number(size) > 1e12
            ? `2^${Math.round(Math.log2(Number(size)))}`
            : formatFigure(size === undefined ? size : Number(size)),
      ],
    ]),
    eventSection(view),
  ];
}

function bgpSection({ directors, nowMs }: PageView): ComponentChildren {
  const sessions = directors.flatMap(({ name, isResponding, bgpSessions = [] }) =>
    bgpSessions.map((session) => ({
      ...session,
      director: name,
      ...(!isResponding && { state: 'Unknown' }),
    })),
  );
  return tableSection('BGP sessions', sessions, [
    ['Peer', 'name', ({ peer, address }) => [peer, el('small', address)]],
    ['Director', '', ({ director }) => director],
    [
      'State',
      'wide',
      ({ state, error }) => [
        badge(state === 'Established' ? 'Ready' : 'NotReady', state),
        error && el('small', error),
      ],
    ],
    ['Prefixes', 'wide', ({ prefixes }) => el('code', prefixes.slice(0, 3).join(', ') || 'none')],
    ['Announced', 'number', ({ announced }) => formatFigure(announced)],
    ['Age', 'number', ({ since }) => formatAge(since, nowMs)],
  ]);
}

export function eventSection(
  { events, nowMs }: PageView,
  unlessShown: MessageFilter = String,
): ComponentChildren {
  return tableSection('Events', events, [
    ['Reason', 'name', ({ type, reason }) => (type === 'Warning' ? badge('warning', reason) : reason)],
    [
      'Message',
      'wide',
      ({ message, object, director, count = 1 }) => [
        unlessShown(message) || el('span.muted', 'As above.'),
        el(
          'small',
          joinParts(
            object && `${object.kind} ${formatName(object)}`,
            director && `on ${director}`,
            count > 1 && `${count} times`,
          ),
        ),
      ],
    ],
    ['Age', 'number', ({ at }) => formatAge(at, nowMs)],
  ]);
}
