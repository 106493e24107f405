/** The table of real servers. The page of one service shows more columns than the list of all services. */
import { h, type ComponentChildren } from 'preact';
import type { ServerView, ServiceView, PageView } from '../view.ts';
import { badge, el, table, type Column } from './elements.ts';
import { formatAge, formatDuration, formatFigure, joinParts } from './format.ts';
import { maxValueOf, spanMsOf, sparkline, stateTimeline } from './sparklines.ts';

/**
 * Returns a function that gives a label to tell apart the rows of one address: their backend of the L7 switch, or their
 * IPVS service.
 */
export function createRowLabeller({
  servers,
  addresses,
  ports,
}: ServiceView): (server: ServerView) => string | undefined {
  const hasSeveralServices =
    addresses.length * ports.length > 1 ||
    new Set(servers.items.map(({ ipvsService }) => ipvsService)).size > 1;
  return ({ backend, ipvsService }) => backend ?? (hasSeveralServices ? ipvsService : undefined);
}

export function serverTable(view: PageView, service: ServiceView, isDetailed: boolean): ComponentChildren {
  const { items } = service.servers;
  if (items.length === 0) {
    const count = service.counts?.total ?? 0;
    return el(
      'p.note',
      count > 0
        ? `${service.counts?.serving} of ${count} real servers are serving.`
        : 'No real server is listed.',
    );
  }
  const highestRate = maxValueOf(...items.map(({ history }) => history.rate));
  const rowLabelOf = createRowLabeller(service);
  // A weight policy, a ramp or a shared weight scales all weights, so that the configured ones are no measure for them.
  const isUnscaled = items.some(
    ({ weight, configuredWeight }) => Boolean(weight) && weight === configuredWeight,
  );
  const inDetail = (column: Column<ServerView>): Column<ServerView>[] => (isDetailed ? [column] : []);
  // Each column is a tuple of its title, its CSS class, and a function that renders a cell.
  return table(items, [
    [
      'Real server',
      'server',
      (server) => [
        el('code', server.address),
        el(
          'small',
          joinParts(
            rowLabelOf(server),
            server.isSwitch && 'L7 switch',
            server.podName,
            isDetailed && joinParts(server.nodeName, server.forwarding),
          ),
        ),
      ],
    ],
    [
      'State',
      'status',
      (server) => {
        const text = explainState(server, view.nowMs);
        return [stateBadge(server), h('small', { title: text }, text)];
      },
    ],
    [
      `Last ${formatDuration(spanMsOf(view))}`,
      'picture states',
      ({ history }) => stateTimeline(view, history),
    ],
    ['Weight', 'number weight', (server) => describeWeight(server, isUnscaled)],
    ['Active', 'number active', ({ traffic }) => formatFigure(traffic?.activeConnections)],
    ...inDetail(['Inactive', 'number inactive', ({ traffic }) => formatFigure(traffic?.inactiveConnections)]),
    ['Conn/s', 'number rate', ({ traffic }) => formatFigure(traffic?.connectionsPerSecond)],
    ['', 'picture rates', ({ history }) => sparkline(view, history.rate, highestRate)],
    ...inDetail(['Last probe', 'probe', (server) => describeProbe(server, view.nowMs)]),
  ]);
}

/** A server whose clients fail is shown as failing, even if it passes its health check. */
function stateBadge({ state, isFailingClients }: ServerView): ComponentChildren {
  return isFailingClients === true ? badge('Failing', 'Clients fail') : badge(state);
}

function describeWeight(
  { weight, configuredWeight = weight }: ServerView,
  isUnscaled: boolean,
): ComponentChildren {
  const isLowered = (isUnscaled || !weight) && (weight ?? 0) < (configuredWeight ?? 0);
  return [el('span', formatFigure(weight)), isLowered && el('small', `of ${formatFigure(configuredWeight)}`)];
}

function explainState({ state, message, reason, drain }: ServerView, nowMs: number): string {
  if (state === 'Gone') return 'no longer listed';
  const deadline = drain && `drain ends within ${formatDuration(Date.parse(drain.deadline) - nowMs)}`;
  return joinParts(message ?? (reason !== 'Configured' && reason), deadline);
}

function describeProbe({ health }: ServerView, nowMs: number): ComponentChildren {
  if (health?.lastProbe === undefined) return '–';
  const { result, at, durationMs } = health.lastProbe;
  const took = durationMs !== undefined && `${formatFigure(durationMs)} ms`;
  return [result, el('small', joinParts(`${formatAge(at, nowMs)} ago`, took))];
}
