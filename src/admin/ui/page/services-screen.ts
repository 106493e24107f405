/** The first screen: problems, totals, and each service as VIP, directors and real servers. */
import { h, type ComponentChildren } from 'preact';
import type { ServiceOnDirector } from '#overview';
import type { ServiceView, PageView } from '../view.ts';
import { ClientConnections } from './connections.ts';
import { badge, el, pager, toneOf, type AnyState } from './elements.ts';
import { formatBitRate, formatCount, formatFigure, formatShortList, joinParts } from './format.ts';
import { problemStrip } from './problems.ts';
import { linkTo, type PageRoute } from './route.ts';
import { serverTable } from './servers.ts';
import { serviceLink, serviceTable } from './service-table.ts';
import { sparkline } from './sparklines.ts';

const maxDirectors = 3;
const maxAddresses = 4;

export function servicesScreen(view: PageView, route: PageRoute): ComponentChildren {
  const { items, total } = view.services;
  const emptyMessage = route.search
    ? 'No service matches the search.'
    : 'There are no services yet. Those that you add will appear here.';
  return [
    problemStrip(view, route),
    route.search
      ? h('p', { class: 'muted', role: 'status' }, `${formatCount(total, 'service')} found`)
      : tiles(view),
    view.client !== undefined && h(ClientConnections, { client: view.client }),
    total === 0 ? el('div.card.empty', emptyMessage) : layoutSwitch(view, route),
    el(
      'div.services',
      view.layout === 'table' && total > 0
        ? serviceTable(view)
        : items.map((service) => serviceCard(view, service)),
    ),
    pager(view.services, route),
  ];
}

function layoutSwitch({ layout }: PageView, { search }: PageRoute): ComponentChildren {
  const other = layout === 'table' ? 'cards' : 'table';
  const text = other === 'table' ? 'Show as a table' : 'Show as cards';
  return el('div.list-head', el('h2', 'Services'), h('a', { href: linkTo({ search, layout: other }) }, text));
}

function tile(
  title: string,
  [value, suffix]: readonly [string, string?],
  below: ComponentChildren,
): ComponentChildren {
  return el(
    'div.card.tile',
    el('dt', title),
    el('dd', el('strong', value), ' ', el('span.muted', suffix)),
    el('dd', below),
  );
}

function formatShare(part: number, total: number, word: string): readonly [string, string] {
  return total === 0 ? ['–', 'none listed'] : [formatFigure(part), `of ${formatFigure(total)} ${word}`];
}

function countBadge(count: number | undefined, state: AnyState, word: string): ComponentChildren {
  return Boolean(count) && badge(state, `${formatFigure(count)} ${word}`);
}

function tiles(view: PageView): ComponentChildren {
  const { servicesByState, servers, traffic, history } = view.totals;
  const { Ready = 0, Degraded = 0, NotReady = 0, Unknown = 0 } = servicesByState;
  const silentCount = view.directors.filter(({ isResponding }) => !isResponding).length;
  const {
    connectionsPerSecond: rate,
    activeConnections,
    bytesInPerSecond: bytesIn,
    bytesOutPerSecond = 0,
  } = traffic ?? {};
  const bytes = history.bytesIn.map((value, at) =>
    value === null ? null : value + (history.bytesOut[at] ?? 0),
  );
  return el(
    'dl.tiles',
    tile('Services', formatShare(Ready + Degraded, Ready + Degraded + NotReady + Unknown, 'serving'), [
      countBadge(NotReady, 'NotReady', 'not ready'),
      countBadge(Degraded, 'Degraded', 'degraded'),
      countBadge(Unknown, 'Unknown', 'unknown'),
    ]),
    tile('Directors', formatShare(view.directors.length - silentCount, view.directors.length, 'responding'), [
      countBadge(silentCount, 'NotReady', 'silent'),
      countBadge(
        view.directors.filter(({ isInMaintenance }) => isInMaintenance).length,
        'Draining',
        'in maintenance',
      ),
    ]),
    tile('Real servers', formatShare(servers.serving, servers.total, 'serving'), [
      countBadge(servers.failing, 'Failing', 'failing'),
      countBadge(servers.draining, 'Draining', 'draining'),
    ]),
    tile(
      'Connections',
      [
        rate === undefined ? '–' : `${formatFigure(rate)}/s`,
        traffic ? `${formatFigure(activeConnections)} active` : '',
      ],
      sparkline(view, history.rate),
    ),
    tile(
      'Traffic',
      [formatBitRate(bytesIn === undefined ? undefined : bytesIn + bytesOutPerSecond)],
      sparkline(view, bytes),
    ),
  );
}

function serviceCard(view: PageView, service: ServiceView): ComponentChildren {
  const {
    id,
    object,
    state,
    addresses,
    ports,
    scheduler,
    traffic,
    directors,
    servers,
    routes = [],
  } = service;
  const problemText = state === 'Ready' ? '' : service.message || service.reason;
  const href = linkTo({ service: id });
  // Directors that carry traffic or are not ready are chosen before those that stand by. They are shown in their usual
  // order.
  const shownDirectors = directors
    .toSorted((a, b) => Number(isStandby(a)) - Number(isStandby(b)))
    .slice(0, maxDirectors);
  const moreLink = (count: number, noun: string): ComponentChildren =>
    count > 0 && h('a', { class: 'more', href, tabIndex: -1 }, formatCount(count, `more ${noun}`));
  return h(
    'article',
    { key: id, class: `card service ${toneOf(state)}` },
    el(
      'div.vip',
      el('div.title', el('h2', serviceLink(service)), badge(state)),
      addresses.slice(0, maxAddresses).map(({ ip }) => el('code.address', ip)),
      moreLink(addresses.length - maxAddresses, 'VIP'),
      addresses.length === 0 && el('p.muted', 'No VIP'),
      el('small', joinParts(formatShortList(ports, 4), scheduler, object.kind)),
      routes.length > 0 &&
        el(
          'small',
          `${formatCount(routes.length, 'route')}: ${formatShortList(
            routes.map((route) => route.hostnames[0] ?? route.object.name),
            2,
          )}`,
        ),
      h('small', { class: 'finding', title: problemText }, problemText),
      traffic?.connectionsPerSecond !== undefined &&
        el(
          'div.flow',
          sparkline(view, service.history.rate),
          el('span', el('strong', formatFigure(traffic.connectionsPerSecond)), ' conn/s'),
        ),
    ),
    el(
      'div.via',
      el('h3', 'Directors'),
      el('ul', directors.filter((director) => shownDirectors.includes(director)).map(directorItem)),
      directors.length === 0 && el('p.note', 'None'),
      moreLink(directors.length - maxDirectors, 'director'),
    ),
    el(
      'div.servers',
      serverTable(view, service, false),
      moreLink(servers.total - servers.items.length, 'real server'),
    ),
  );
}

function isStandby({ state, addresses, traffic }: ServiceOnDirector): boolean {
  return state === 'Ready' && addresses?.length === 0 && !traffic?.connectionsPerSecond;
}

function directorItem(director: ServiceOnDirector): ComponentChildren {
  const { name, state, reason, traffic } = director;
  const rate = traffic?.connectionsPerSecond;
  const text = isStandby(director)
    ? 'holds no VIP'
    : joinParts(state !== 'Ready' && reason, rate !== undefined && `${formatFigure(rate)} conn/s`);
  const isIdle = isStandby(director) || state === 'Unknown';
  const holdsVip = Boolean(director.addresses?.length);
  return el(
    isIdle ? 'li.standby' : 'li',
    badge(state, name),
    el('small', text || (holdsVip ? 'holds the VIP' : state)),
  );
}
