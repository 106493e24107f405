import { formatObjectRef } from '#api';
import { formatCount, objectKey, withoutZeroPort } from '#base';
import {
  compareStates,
  describeForwarding,
  describeServingProof,
  formatErrorShare,
  formatResponses,
  sumRealServers,
  type BackendOverview,
  type DirectorOverview,
  type ExplainedState,
  type ListenerSetOverview,
  type Overview,
  formatRoleWithReason,
  type OverviewEvent,
  type ReportedProblem,
  type RouteOverview,
  type ServerCounts,
  type ServiceOverview,
  type SummedRealServer,
  type Traffic,
  type PoolOverview,
} from '#overview';
import {
  cutList,
  formatAmount,
  formatDuration,
  formatFields,
  formatTable,
  wrap,
  type Row,
} from './screen.ts';

export interface InspectContext {
  /** It has only what concerns the inspected object. */
  readonly overview: Overview;
  /** Whether long lists are printed in full. */
  readonly isFull: boolean;
}

/** How many entries of each list fit on a screen. */
const maxEntries = { problems: 4, directors: 6, servers: 10, services: 10, routes: 5, events: 5 } as const;

/**
 * Formats a service for `inspect`. `countsSwitches` is `Only` if all its real servers are pods of the L7 switch
 * (HAProxy). `describeServingProof` says what has shown that the service works, such as client traffic.
 */
export function formatService(service: ServiceOverview, context: InspectContext): string {
  const { requested, addresses, ports, counts, traffic, location, object, virtualServices } = service;
  const grantedAddresses = addresses.map(({ ip, pool }) =>
    pool === undefined ? ip : `${ip} (pool ${pool})`,
  );
  const forwarding = new Set(
    service.realServers?.flatMap((row) => describeForwarding(row.forwarding, service) ?? []),
  );
  const isGenerated = object.kind !== 'VirtualService' && virtualServices.length > 0;
  return joinSections([
    formatHeadline(formatObjectRef(object), service, context),
    formatProblems(context),
    formatFields([
      ['Requested', requested && joinParts(requested.addresses, requested.ports)],
      ['Granted', grantedAddresses.length === 0 ? 'no address' : joinParts(grantedAddresses, ports)],
      ['Clients', requested?.sourceRanges?.join(', ')],
      ['If down', requested?.whenUnavailable],
      ['Balancing', joinParts([service.scheduler ?? '', ...forwarding].filter((word) => word !== ''))],
      ['Check', service.healthChecks && (service.healthChecks.join('; ') || 'none')],
      [
        service.countsSwitches === 'Only' ? 'L7 switches' : 'Servers',
        counts && formatCounts(counts, service),
      ],
      ['Traffic', traffic && formatTraffic(traffic)],
      ['HTTP', service.responses && formatResponses(service.responses)],
      ['Proven', describeServingProof(service)],
      ['Served as', isGenerated ? `VirtualService ${virtualServices.join(', ')}` : undefined],
      ['Defined in', location],
    ]),
    formatDirectors(service, context),
    formatListeners(service, context),
    formatRoutes(service, context),
    formatBackends(service.routes ?? [], context),
    formatServers(service, context),
    formatEvents(context),
    formatMissingParts(context),
  ]);
}

export function formatRoute(route: RouteOverview, context: InspectContext): string {
  const { object, hostnames, parents = [], backends } = route;
  const realServers = context.overview.services
    .flatMap((service) => service.realServers ?? [])
    .filter(({ backend }) => backend !== undefined && backends.includes(backend));
  const hasHostnames = object.kind !== 'TCPRoute' && object.kind !== 'UDPRoute';
  return joinSections([
    formatHeadline(formatObjectRef(object), route, context),
    formatProblems(context),
    formatFields([['Hostnames', hasHostnames ? hostnames.join(', ') || '*' : undefined]]),
    formatTable(
      ['ATTACHED TO', 'STATE'],
      parents.map((parent) => ({ cells: [formatObjectRef(parent.object), formatState(parent)] })),
    ),
    formatBackends([route], context),
    formatServers({ realServers }, context),
    formatEvents(context),
    formatMissingParts(context),
  ]);
}

export function formatListenerSet(set: ListenerSetOverview, context: InspectContext): string {
  return joinSections([
    formatHeadline(formatObjectRef(set.object), set, context),
    formatProblems(context),
    formatFields([['Attached to', set.gateway && formatObjectRef(set.gateway)]]),
    formatListeners(set, context),
    formatRoutes(set, context),
    formatMissingParts(context),
  ]);
}

export function formatPool(pool: PoolOverview, context: InspectContext): string {
  const { name, ranges, isDefault, size, allocated } = pool;
  const { services, source } = context.overview;
  const rows = services.flatMap((service) =>
    service.addresses
      .filter((address) => address.pool === name)
      .map(({ ip }) => ({ cells: [ip, formatObjectRef(service.object), formatState(service)] })),
  );
  const { shown, leftOutNote } = limitList(rows, 'services', context);
  return joinSections([
    formatHeadline(`AddressPool ${name}`, pool, context),
    formatProblems(context),
    formatFields([
      ['Addresses', ranges.join(', ') || 'none'],
      ['Intercepts', pool.interceptedNetworks?.join(', ')],
      ['Default', isDefault ? 'yes' : 'no'],
      ['Used', size && `${allocated ?? 0} of ${size}`],
      ['Listed', source.namespace && `the VIPs of the namespace ${source.namespace}; -A lists all`],
    ]),
    formatTable(['VIP', 'SERVICE', 'STATE'], shown) + leftOutNote,
    formatEvents(context),
    formatMissingParts(context),
  ]);
}

export function formatDirector(director: DirectorOverview, context: InspectContext): string {
  const { name, role, addresses, version, kernelRelease, startedAt, counts, traffic, conditions } = director;
  // The condition Owner says whether the director is the VRRP master.
  const election = conditions.find(({ type }) => type === 'Owner');
  const drained = conditions.find(({ type }) => type === 'Drained');
  const heldVips = addresses && cutList(addresses, context.isFull ? Infinity : 8);
  return joinSections([
    formatHeadline(`Director ${name}`, director, context),
    formatProblems(context),
    formatFields([
      ['Address', director.address],
      ['Version', version && joinParts([version, ...(kernelRelease ? [`Linux ${kernelRelease}`] : [])])],
      ['Started', startedAt && `${ageOf(startedAt, context)} ago`],
      [
        'Failover',
        role &&
          (election
            ? `${role} for ${ageOf(election.lastTransitionTime, context)} (${election.reason})`
            : role),
      ],
      ['Rank', formatRoleWithReason(director)],
      [
        'Holds',
        heldVips &&
          (heldVips.shown.join(', ') || 'no VIP') +
            (heldVips.leftOutCount > 0 ? ` and ${heldVips.leftOutCount} more` : ''),
      ],
      ['Draining', drained?.message],
      [
        'Serves',
        counts &&
          `${formatCount(counts.virtualServices, 'VirtualService')}, ${formatCount(counts.realServers, 'real server')}` +
            ` (${counts.failing} failing, ${counts.draining} draining)`,
      ],
      ['Traffic', traffic && formatTraffic(traffic)],
    ]),
    formatBgpSessions(director, context),
    formatServicesOf(name, context),
    formatEvents(context),
    formatMissingParts(context),
  ]);
}

function formatBgpSessions(
  { isResponding, bgpSessions = [] }: DirectorOverview,
  context: InspectContext,
): string {
  const rows = bgpSessions.map(({ peer, address, state, since, error, announced, prefixes }): Row => {
    const shown = context.isFull ? prefixes : prefixes.slice(0, 8);
    const more = announced > shown.length ? ` and ${announced - shown.length} more` : '';
    return {
      cells: [
        peer,
        address,
        isResponding ? state : 'Unknown',
        ageOf(since, context),
        formatOptionalAmount(announced),
      ],
      note: error ?? shown.join(', ') + more,
    };
  });
  return formatTable(['BGP PEER', 'ADDRESS', 'STATE', 'FOR', 'ANNOUNCED'], rows);
}

function joinSections(sections: readonly string[]): string {
  return `${sections.filter((section) => section !== '').join('\n\n')}\n`;
}

function joinParts(...parts: readonly (readonly string[])[]): string {
  return parts
    .map((part) => part.join(', '))
    .filter((part) => part !== '')
    .join('; ');
}

/** Ages count from the time at which the overview was read, so that the text depends on no clock. */
function ageOf(instant: string, { overview }: InspectContext): string {
  return formatDuration(Date.parse(overview.readAt) - Date.parse(instant));
}

function limitList<Item>(
  items: readonly Item[],
  listName: keyof typeof maxEntries,
  { isFull }: InspectContext,
): { readonly shown: readonly Item[]; readonly leftOutNote: string } {
  const { shown, leftOutCount } = cutList(items, isFull ? Infinity : maxEntries[listName]);
  return { shown, leftOutNote: leftOutCount === 0 ? '' : `\n  … and ${leftOutCount} more; --full lists all` };
}

function formatState({ state, reason }: ExplainedState): string {
  const word = { Ready: 'Ready', Degraded: 'Degraded', NotReady: 'NOT READY', Unknown: 'UNKNOWN' }[state];
  return state === 'Ready' || reason === state ? word : `${word} (${reason})`;
}

function formatHeadline(name: string, explained: ExplainedState, { overview }: InspectContext): string {
  const isReported =
    explained.state === 'Ready' || overview.problems.some(({ message }) => message === explained.message);
  const cause = isReported || explained.message === '' ? '' : `\n${wrap(explained.message, '  ')}`;
  return wrap(`${name}: ${formatState(explained)}`) + cause;
}

function formatProblems(context: InspectContext): string {
  // The list is cut, so no warning may come before an error.
  const sorted = context.overview.problems.toSorted(
    (a, b) => Number(b.severity === 'error') - Number(a.severity === 'error'),
  );
  const { shown, leftOutNote } = limitList(sorted, 'problems', context);
  return shown.map((problem) => formatProblem(problem, context)).join('\n') + leftOutNote;
}

function formatProblem(problem: ReportedProblem, context: InspectContext): string {
  const { severity, object, directors = [], location, reason, message, remedy, since } = problem;
  const omitsDirectors =
    context.overview.source.kind === 'Host' || object?.kind === 'Director' || directors.length === 0;
  const details = [
    ...(object === undefined ? [] : [formatObjectRef(object)]),
    ...(omitsDirectors ? [] : [`on ${directors.join(', ')}`]),
    ...(since === undefined ? [] : [`for ${ageOf(since, context)}`]),
  ];
  return [
    wrap(
      details.length === 0 ? reason : `${reason}: ${details.join(', ')}`,
      severity === 'error' ? 'ERROR    ' : 'Warning  ',
    ),
    wrap(message, '  Cause  '),
    ...(location === undefined ? [] : [wrap(location, '  Where  ')]),
    ...(remedy === undefined ? [] : [wrap(remedy, '  Fix    ')]),
  ].join('\n');
}

function formatCounts(
  { total, serving, failing, draining }: ServerCounts,
  { realServers = [] }: ServiceOverview,
): string {
  const hasBackup = realServers.some(({ state, reason }) => state === 'Serving' && reason === 'SorryServer');
  if (total === 0) return hasBackup ? 'only the backup, which serves' : 'none';
  // A full server has reached its upper threshold of connections.
  const fullServerCount = new Set(
    realServers.flatMap(({ reason, address }) => (reason === 'Full' ? address : [])),
  ).size;
  return [
    `${serving} of ${total} ${fullServerCount > 0 ? `are up, ${fullServerCount} full` : 'get new connections'}`,
    ...(failing > 0 ? [`${failing} failing`] : []),
    ...(draining > 0 ? [`${draining} draining`] : []),
    ...(hasBackup ? ['the backup serves'] : []),
  ].join(', ');
}

function formatTraffic(traffic: Traffic): string {
  const {
    activeConnections,
    inactiveConnections,
    connectionsPerSecond,
    bytesInPerSecond,
    bytesOutPerSecond,
  } = traffic;
  const open = `${formatAmount(activeConnections)} active, ${formatAmount(inactiveConnections)} inactive`;
  if (connectionsPerSecond === undefined) return open;
  const rate = (bytes = 0): string => `${formatAmount(8 * bytes, ' ')}bit/s`;
  return `${open}, ${formatAmount(connectionsPerSecond)} conn/s; ${rate(bytesInPerSecond)} in, ${rate(bytesOutPerSecond)} out`;
}

function formatOptionalAmount(value: number | undefined): string | undefined {
  return value === undefined ? undefined : formatAmount(value);
}

function formatDirectors(service: ServiceOverview, context: InspectContext): string {
  const { shown, leftOutNote } = limitList(service.directors.toSorted(compareStates), 'directors', context);
  const reported = new Set([service.message, ...context.overview.problems.map(({ message }) => message)]);
  const rows = shown.map((entry): Row => {
    const director = context.overview.directors.find(({ name }) => name === entry.name);
    const message = entry.state === 'Ready' || reported.has(entry.message) ? undefined : entry.message;
    const heldVipCount = entry.addresses?.length;
    return {
      cells: [
        entry.name,
        formatState(entry),
        director?.role,
        heldVipCount === undefined
          ? undefined
          : heldVipCount === 0
            ? 'no'
            : heldVipCount < service.addresses.length
              ? 'some'
              : 'yes',
        formatOptionalAmount(entry.traffic?.activeConnections),
        formatOptionalAmount(entry.traffic?.connectionsPerSecond),
      ],
      note: [director && formatRoleWithReason(director), message].filter(Boolean).join('. '),
    };
  });
  return formatTable(['DIRECTOR', 'STATE', 'VRRP', 'HOLDS VIP', 'ACTIVE', 'CONN/S'], rows) + leftOutNote;
}

function formatListeners(
  { listeners = [] }: Pick<ServiceOverview, 'listeners'>,
  context: InspectContext,
): string {
  const { shown, leftOutNote } = limitList(listeners.toSorted(compareStates), 'routes', context);
  const rows = shown.map((listener) => ({
    cells: [
      listener.name,
      listener.port,
      listener.hostname,
      formatState(listener),
      formatOptionalAmount(listener.attachedRoutes),
      formatOptionalAmount(listener.openConnections),
    ],
  }));
  return formatTable(['LISTENER', 'PORT', 'HOSTNAME', 'STATE', 'ROUTES', 'ACTIVE'], rows) + leftOutNote;
}

function formatRoutes({ routes = [] }: Pick<ServiceOverview, 'routes'>, context: InspectContext): string {
  const { shown, leftOutNote } = limitList(routes.toSorted(compareStates), 'routes', context);
  const formatFirst = (items: readonly string[]): string => {
    const { shown: first, leftOutCount } = cutList(items, context.isFull ? Infinity : 3);
    return first.join(', ') + (leftOutCount > 0 ? ` and ${leftOutCount} more` : '');
  };
  const rows = shown.map((route) => ({
    cells: [formatObjectRef(route.object), formatState(route)],
    note: `${formatFirst(route.hostnames) || '*'} -> ${formatFirst(route.backends) || 'no backend'}`,
  }));
  return formatTable(['ROUTE', 'STATE'], rows) + leftOutNote;
}

/** Lists each backend once, those without a ready pod first. */
function formatBackends(routes: readonly RouteOverview[], context: InspectContext): string {
  const countReady = ({ pods }: BackendOverview): number | undefined =>
    pods?.filter(({ state }) => state === 'Ready').length;
  const backendsByName = new Map(
    routes.flatMap(({ backendDetails = [] }) => backendDetails).map((backend) => [backend.name, backend]),
  );
  const sorted = [...backendsByName.values()]
    .filter(({ pods, responses }) => pods !== undefined || Boolean(responses?.total))
    .toSorted((a, b) => Number(countReady(b) === 0) - Number(countReady(a) === 0));
  const { shown, leftOutNote } = limitList(sorted, 'servers', context);
  const rows = shown.map((backend): Row => {
    const { name, pods, responses } = backend;
    const { shown: first, leftOutCount } = cutList(pods ?? [], context.isFull ? Infinity : 3);
    const names = first.map(({ podName, address, state }) =>
      [podName, address, state !== 'Ready' && `(${state})`].filter(Boolean).join(' '),
    );
    return {
      cells: [
        name,
        pods && `${countReady(backend)}/${pods.length}`,
        formatOptionalAmount(responses?.total),
        responses?.total ? formatErrorShare(responses) : undefined,
      ],
      note: names.join(', ') + (leftOutCount > 0 ? ` and ${leftOutCount} more` : ''),
    };
  });
  return formatTable(['BACKEND', 'READY PODS', 'RESPONSES', '5XX'], rows) + leftOutNote;
}

function formatServers(
  { realServers = [] }: Pick<ServiceOverview, 'realServers'>,
  context: InspectContext,
): string {
  const all = sumRealServers(realServers);
  const { shown, leftOutNote } = limitList(all, 'servers', context);
  const groupOf = ({ ipvsService, backend }: SummedRealServer): string =>
    ipvsService ?? backend ?? 'Not in IPVS';
  const hasGroups = new Set(all.map(groupOf)).size > 1;
  const rows = [...Map.groupBy(shown, groupOf)].flatMap(([group, servers]) =>
    servers.map((server, index) => ({
      ...describeServer(server, context),
      heading: hasGroups && index === 0 ? group : undefined,
    })),
  );
  return (
    formatTable(['REAL SERVER', 'STATE', 'WEIGHT', 'ACTIVE', 'INACT', 'CONN/S', 'LAST PROBE'], rows) +
    leftOutNote
  );
}

function describeServer(server: SummedRealServer, context: InspectContext): Row {
  const { address, state, traffic, health, rows } = server;
  const weights = rows.flatMap(({ weight }) => weight ?? []);
  const [lowest, highest] = [Math.min(...weights), Math.max(...weights)];
  const probe = health?.lastProbe;
  const result =
    probe?.result === 'Passed'
      ? `ok${probe.durationMs === undefined ? '' : ` ${Math.ceil(probe.durationMs)}ms`}`
      : 'failed';
  return {
    cells: [
      withoutZeroPort(address),
      state,
      weights.length === 0 ? undefined : lowest === highest ? String(lowest) : `${lowest}-${highest}`,
      formatOptionalAmount(traffic?.activeConnections),
      formatOptionalAmount(traffic?.inactiveConnections),
      formatOptionalAmount(traffic?.connectionsPerSecond),
      probe && `${result}, ${ageOf(probe.at, context)} ago`,
    ],
    note: explainServer(server, context),
  };
}

/**
 * Returns the note below a server's row. A server that serves with its configured weight needs none. `rows` has the
 * server's state on each director.
 */
function explainServer(server: SummedRealServer, context: InspectContext): string | undefined {
  const { state, reason, message, podName, nodeName, health, drain, rows, weight, configuredWeight } = server;
  const result = health?.lastProbe?.result ?? 'Passed';
  const hasFailedProbe = state !== 'Failing' && result !== 'Passed';
  const pod = podName && `pod ${podName}${nodeName === undefined ? '' : ` on ${nodeName}`}`;
  const identity = server.isSwitch ? `L7 switch ${pod ?? 'pod'}` : pod;
  if (reason === 'Configured' && !hasFailedProbe) return server.isSwitch && identity;
  const directors = rows.filter((row) => row.state === state).flatMap(({ director }) => director ?? []);
  const { source, directors: allDirectors } = context.overview;
  const isOnSomeDirectors =
    source.kind === 'Cluster' && directors.length > 0 && directors.length < allDirectors.length;
  const failsCheck = state === 'Failing' && reason !== 'ConnectionsRefused';
  const since = failsCheck ? health?.since : drain?.since;
  const leftMs = drain && Date.parse(drain.deadline) - Date.parse(context.overview.readAt);
  return [
    reason !== 'Configured' && (message ? `${reason}: ${message.replace(/\.$/, '')}` : reason),
    failsCheck && health?.lastProbe?.result === 'Passed' && 'recovering',
    hasFailedProbe && `last probe: ${result}`,
    state === 'Serving' &&
      configuredWeight !== undefined &&
      weight !== configuredWeight &&
      `configured weight ${configuredWeight}`,
    since !== undefined && `for ${ageOf(since, context)}`,
    leftMs !== undefined && `drain ends within ${formatDuration(leftMs)}`,
    isOnSomeDirectors && `on ${directors.join(', ')}`,
    identity ?? false,
  ]
    .filter((part) => part !== false)
    .join('; ');
}

/** Lists the services of a director: those that are not ready come first, and then the busiest. */
function formatServicesOf(director: string, context: InspectContext): string {
  const all = context.overview.services
    .flatMap((service) =>
      service.directors
        .filter(({ name }) => name === director)
        .map((onDirector) => ({ service, onDirector })),
    )
    .toSorted(
      ({ onDirector: a }, { onDirector: b }) =>
        compareStates(a, b) || (b.traffic?.activeConnections ?? 0) - (a.traffic?.activeConnections ?? 0),
    );
  const { shown, leftOutNote } = limitList(all, 'services', context);
  const rows = shown.map(({ service: { object, addresses }, onDirector }) => ({
    cells: [
      objectKey(object),
      formatState(onDirector),
      addresses[0] && `${addresses[0].ip}${addresses.length > 1 ? ` +${addresses.length - 1}` : ''}`,
      formatOptionalAmount(onDirector.traffic?.activeConnections),
      formatOptionalAmount(onDirector.traffic?.connectionsPerSecond),
    ],
  }));
  return formatTable(['SERVICE', 'STATE', 'VIP', 'ACTIVE', 'CONN/S'], rows) + leftOutNote;
}

function formatEvents(context: InspectContext): string {
  const { events, source, directors } = context.overview;
  const { shown } = limitList(events.toReversed(), 'events', context);
  const formatEvent = ({ at, reason, message, director, count = 1 }: OverviewEvent): string => {
    const place =
      director !== undefined && source.kind === 'Cluster' && directors.length > 1 ? ` on ${director}` : '';
    return wrap(
      `${reason}${count > 1 ? ` (${count} times)` : ''}${place}: ${message}`,
      `  ${ageOf(at, context).padStart(4)} ago  `,
    );
  };
  return shown.length === 0 ? '' : ['Recent events', ...shown.toReversed().map(formatEvent)].join('\n');
}

/** Formats the notes on what could not be read. */
function formatMissingParts({ overview }: InspectContext): string {
  return overview.gaps.map(({ message }) => wrap(message, 'Missing  ')).join('\n');
}
