/**
 * The screen of one service in detail. Each column of a table is a tuple of its title, its CSS class, and a function
 * that renders a cell.
 */
import { h, type ComponentChildren } from 'preact';
import type { ServiceView, PageView } from '../view.ts';
import { Chart, maxLines } from './chart.ts';
import { eventSection, stateColumn } from './directors-screen.ts';
import { badge, el, pager, section, tableSection } from './elements.ts';
import { formatAge, formatBitRate, formatFigure, formatName, formatShortList, joinParts } from './format.ts';
import { urgentProblemsSection } from './problems.ts';
import { createMessageFilter } from './repeats.ts';
import type { PageRoute } from './route.ts';
import { createRowLabeller, serverTable } from './servers.ts';

export function serviceScreen(view: PageView, route: PageRoute): ComponentChildren {
  const [service] = view.services.items;
  if (service === undefined)
    return el(
      'div.card.empty',
      `${route.service} does not exist. `,
      h('a', { href: '#' }, 'Show all services'),
    );
  const unlessShown = createMessageFilter(view.problems.items);
  return [
    el(
      'div.heading',
      el('h1', formatName(service.object)),
      badge(service.state),
      el('span.muted', service.state !== 'Ready' && (unlessShown(service.message) || service.reason)),
    ),
    urgentProblemsSection(view, route),
    settingsList(service),
    section(
      'Real servers',
      el('div.card.servers', serverTable(view, service, true)),
      pager(service.servers, route),
    ),
    charts(view, service),
    tableSection('Directors', service.directors, [
      ['Director', 'name', ({ name }) => name],
      stateColumn(unlessShown),
      [
        'VIPs held',
        '',
        ({ addresses }) => el('code', addresses === undefined ? '–' : addresses.join(', ') || 'none'),
      ],
      ['Active', 'number', ({ traffic }) => formatFigure(traffic?.activeConnections)],
      ['Conn/s', 'number', ({ traffic }) => formatFigure(traffic?.connectionsPerSecond)],
    ]),
    tableSection('Listeners', service.listeners, [
      ['Listener', 'name', ({ name }) => name],
      stateColumn(unlessShown),
      ['Port', '', ({ port, hostname }) => joinParts(port, hostname)],
      ['Routes', 'number', ({ attachedRoutes }) => formatFigure(attachedRoutes)],
      ['Open', 'number', ({ openConnections }) => formatFigure(openConnections)],
    ]),
    tableSection('Routes', service.routes, [
      ['Route', 'name', ({ object }) => `${object.kind} ${formatName(object)}`],
      stateColumn(unlessShown),
      ['Host names', '', ({ hostnames }) => formatShortList(hostnames, 5) || 'all'],
      ['Backends', '', ({ backends }) => formatShortList(backends, 5)],
    ]),
    tableSection('Conditions', service.conditions, [
      ['Type', 'name', ({ type }) => type],
      ['Status', '', ({ status }) => status],
      ['Reason', 'wide', ({ reason, message }) => [reason, el('small', unlessShown(message))]],
      ['Age', 'number', ({ lastTransitionTime }) => formatAge(lastTransitionTime, view.nowMs)],
    ]),
    eventSection(view, unlessShown),
  ];
}

/** Renders the settings of the service. `proof` says what has shown that it works, such as client traffic. */
function settingsList({
  object,
  addresses,
  ports,
  requested,
  scheduler,
  sourceNAT,
  healthChecks,
  location,
  proof,
}: ServiceView): ComponentChildren {
  const vipElements = addresses.map(({ ip, pool }) =>
    el('div', el('code', ip), pool && el('span.muted', ` pool ${pool}`)),
  );
  const rows: [string, ComponentChildren][] = [
    ['VIPs', vipElements.length > 0 ? vipElements : 'none'],
    ['Ports', formatShortList(ports, 20) || 'none'],
    [
      'Requested',
      requested && joinParts(requested.addresses.join(', '), formatShortList(requested.ports, 20)),
    ],
    ['Clients', requested?.sourceRanges && formatShortList(requested.sourceRanges, 20)],
    ['If down', requested?.whenUnavailable],
    ['Scheduler', scheduler],
    ['SNAT', sourceNAT === true && 'yes'],
    ['Health check', healthChecks && (formatShortList(healthChecks, 3) || 'none')],
    ['Proven', proof],
    ['Kind', object.kind],
    ['File', location],
  ];
  return el(
    'dl.card.facts',
    rows.map(([title, value]) => value && el('div', el('dt', title), el('dd', value))),
  );
}

function charts(view: PageView, service: ServiceView): ComponentChildren {
  const { history, servers } = service;
  if (history.active.every((value) => value === null)) return null;
  const chartedServers = servers.items.slice(0, maxLines);
  const rowLabelOf = createRowLabeller(service);
  const byServer = (title: string, key: 'rate' | 'active' | 'weight'): ComponentChildren =>
    h(Chart, {
      title,
      view,
      format: formatFigure,
      isStepped: key !== 'rate',
      lines: chartedServers.map((server) => ({
        label: joinParts(server.address, rowLabelOf(server)),
        series: server.history[key],
      })),
    });
  const lines = [
    { label: 'in', series: history.bytesIn },
    { label: 'out', series: history.bytesOut },
  ];
  return section(
    [
      'History',
      servers.total > chartedServers.length &&
        el('span.muted', ` of the first ${chartedServers.length} real servers above`),
    ],
    el(
      'div.charts',
      chartedServers.length > 0 && [
        byServer('New connections per second', 'rate'),
        byServer('Weight', 'weight'),
        byServer('Active connections', 'active'),
      ],
      h(Chart, { title: 'Traffic of the service', view, format: formatBitRate, lines }),
    ),
  );
}
