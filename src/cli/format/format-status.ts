import { formatObjectRef } from '#api';
import { formatCount, formatNumber, formatShortList } from '#base';
import {
  compareStates,
  formatRoleWithReason,
  groupProblems,
  isGatewayAttachmentKind,
  isMeantToServe,
  type ExplainedState,
  type MissingData,
  type Overview,
  type ProblemGroup,
  type ReportedProblem,
} from '#overview';
import { formatAmount, formatTable, wrap, type Row } from './screen.ts';

/** How many items of each kind are listed without `-o wide`. The rest are only counted. */
const shortLimits = { services: 30, messages: 3, names: 3 };
const noLimits = { services: Infinity, messages: Infinity, names: Infinity };
type Limits = typeof shortLimits;

/**
 * Formats the status of a host or a cluster for 80 columns, problems first.
 * @param details further sections, which follow the services
 */
export function formatStatus(overview: Overview, isWide: boolean, details: readonly string[] = []): string {
  const limits = isWide ? noLimits : shortLimits;
  const groups = groupProblems(overview);
  const sections = [
    formatHeadline(overview, groups),
    ...groups.map((group) => formatGroup(group, limits)),
    formatMissingParts(overview.gaps),
    formatDirectors(overview),
    formatBgpSessions(overview),
    formatPools(overview),
    formatServices(overview, limits),
    ...details,
    formatHint(overview),
  ];
  return `${sections.filter((section) => section !== '').join('\n\n')}\n`;
}

/**
 * Whether nothing is known to be broken, and every source that the user may read has responded. `gaps` are the notes on
 * what could not be read.
 */
export function isClusterHealthy({ problems, gaps }: Overview): boolean {
  return !problems.some(({ severity }) => severity === 'error') && !gaps.some(isFailure);
}

function isFailure({ reason }: MissingData): boolean {
  return reason === 'NotResponding' || reason === 'NotRunning' || reason === 'Unreadable';
}

function formatHeadline({ source, services, gaps }: Overview, groups: readonly ProblemGroup[]): string {
  const scope = source.namespace === undefined ? 'all namespaces' : `namespace ${source.namespace}`;
  // A service that is deleted, or belongs to another controller, is not counted.
  const ourServices = services.filter(isMeantToServe);
  const serving = ourServices.filter(({ state }) => state === 'Ready' || state === 'Degraded');
  const counts = [...Map.groupBy(groups, ({ severity }) => severity)].map(([severity, { length }]) =>
    formatCount(length, severity),
  );
  const isPartial = gaps.some(({ reason, subject }) => reason === 'Forbidden' && subject !== 'live figures');
  const noProblemsText = isPartial ? 'no problems in what you may read' : 'no problems';
  const summary = counts.join(', ') || (gaps.some(isFailure) ? 'incomplete' : noProblemsText);
  const place = source.kind === 'Cluster' ? `Context ${source.name}, ${scope}` : `Host ${source.name}`;
  const warning = groups[0]?.reason === 'ControllerSilent' ? 'No controller works. ' : '';
  return wrap(
    `${warning}${place}: ${formatNumber(serving.length)} of ${formatCount(ourServices.length, 'service')} ready; ${summary}.`,
  );
}

function formatGroup({ reason, severity, problems, effects }: ProblemGroup, limits: Limits): string {
  const byMessage = [...Map.groupBy(problems, ({ message }) => message)];
  const lines = byMessage.slice(0, limits.messages).map(([message, sameMessage]) => {
    const subjects = formatShortList(subjectsOf(sameMessage), limits.names);
    return wrap(subjects === '' ? message : `${subjects}: ${message}`, '  - ');
  });
  const rest = byMessage.slice(limits.messages).flatMap(([, sameMessage]) => sameMessage);
  if (rest.length > 0)
    lines.push(wrap(`Likewise ${formatShortList(subjectsOf(rest), limits.names)}.`, '  - '));
  // The `effects` of a group are other problems that result from its own.
  for (const [effect, sameReason] of Map.groupBy(effects, (problem) => problem.reason))
    lines.push(wrap(`${effect} for ${formatShortList(subjectsOf(sameReason), limits.names)}.`, '  Effect: '));
  for (const remedy of new Set(problems.flatMap((problem) => problem.remedy ?? [])))
    lines.push(wrap(remedy, '  Fix: '));
  return [wrap(`${severity.toUpperCase()} ${reason}`), ...lines].join('\n');
}

/**
 * Names the objects that have these problems, usually by their service. A route, Ingress or ListenerSet is named
 * itself, because it may belong to another team than its Gateway.
 */
function subjectsOf(problems: readonly ReportedProblem[]): readonly string[] {
  const subjects = problems.flatMap(({ service, object, location, message }) => {
    const ref = isGatewayAttachmentKind(object?.kind) ? object : (service ?? object);
    const name = ref && formatObjectRef(ref);
    if (location === undefined) return name ?? [];
    return name === undefined || message.includes(name) ? location : `${name} at ${location}`;
  });
  return [...new Set(subjects)];
}

function formatMissingParts(gaps: readonly MissingData[]): string {
  if (gaps.length === 0) return '';
  // Missing permissions for the Gateway API are joined, because the five kinds of routes would take five lines.
  const gapGroups = Map.groupBy(gaps, ({ permission, message }) =>
    permission?.resource.endsWith('.gateway.networking.k8s.io') === true
      ? message.replace(permission.resource, '')
      : message,
  );
  const lines = [...gapGroups.values()].flatMap((group) =>
    group.slice(0, 1).map(({ subject, message, permission }) => {
      if (group.length === 1 || permission === undefined) return wrap(`${subject}: ${message}`, '  - ');
      const kinds = group.map((gap) => gap.permission?.resource.split('.')[0]).join(', ');
      return wrap(
        `Gateway API: ${message.replace(permission.resource, `${kinds} (gateway.networking.k8s.io)`)}`,
        '  - ',
      );
    }),
  );
  return ['NOT SHOWN', ...lines].join('\n');
}

function formatDirectors({ directors }: Overview): string {
  return formatTable(
    ['DIRECTOR', 'ADDRESS', 'STATE', 'VRRP', 'VERSION', 'ACTIVE', 'CONN/S', 'VIPS'],
    directors.map((director) => ({
      cells: [
        director.name,
        director.address,
        // `Serving` is the reason of a director that is only degraded.
        director.reason === 'Serving' ? director.state : formatStateOrReason(director),
        director.role,
        director.version,
        formatRounded(director.traffic?.activeConnections),
        formatRounded(director.traffic?.connectionsPerSecond),
        director.addresses && formatFirstAndCount(director.addresses),
      ],
      note: formatRoleWithReason(director),
    })),
  );
}

function formatBgpSessions({ directors }: Overview): string {
  return formatCells(
    ['DIRECTOR', 'BGP PEER', 'ADDRESS', 'STATE', 'ANNOUNCED'],
    directors.flatMap(({ name, isResponding, bgpSessions = [] }) =>
      bgpSessions.map(({ peer, address, state, announced, prefixes: [first = 'none'] }) => [
        name,
        peer,
        address,
        isResponding ? state : 'Unknown',
        announced > 1 ? `${first} +${announced - 1}` : first,
      ]),
    ),
  );
}

function formatPools({ pools }: Overview): string {
  // The size of an IPv6 network has up to 39 digits.
  const sizeOf = (size: string): string =>
    size.length > 12 ? `2^${Math.round(Math.log2(Number(size)))}` : formatNumber(Number(size));
  return formatCells(
    ['POOL', 'STATE', 'USED', 'ADDRESSES'],
    pools.map((pool) => [
      pool.isDefault ? `${pool.name} (default)` : pool.name,
      formatStateOrReason(pool),
      pool.size && `${formatRounded(pool.allocated)}/${sizeOf(pool.size)}`,
      formatFirstAndCount([
        ...pool.ranges,
        ...(pool.interceptedNetworks ?? []).map((network) => `intercepts ${network}`),
      ]),
    ]),
  );
}

function formatServices({ services, source }: Overview, limits: Limits): string {
  const isOneNamespace = source.namespace !== undefined;
  if (services.length === 0)
    return isOneNamespace
      ? 'This namespace has no services. -A shows all namespaces.'
      : 'There are no services.';
  const sorted = services.toSorted(
    (a, b) => Number(isMeantToServe(b)) - Number(isMeantToServe(a)) || compareStates(a, b),
  );
  const rows = sorted.slice(0, limits.services).map((service): Row => {
    const { object, counts, addresses, traffic } = service;
    const name = `${object.kind === 'VirtualService' ? 'lvsvs' : object.kind.toLowerCase()}/${object.name}`;
    const vips = formatFirstAndCount(addresses.map(({ ip }) => ip));
    // A long IPv6 address would break every row of the table.
    const isLong = vips.length > 20;
    const cells = [
      isOneNamespace || (source.kind === 'Host' && object.namespace === 'default')
        ? name
        : `${name} -n ${object.namespace}`,
      formatStateOrReason(service),
      // `Only` means that the servers are all pods of the L7 switch (HAProxy).
      counts && `${counts.serving}/${counts.total}${service.countsSwitches === 'Only' ? ' L7' : ''}`,
      formatRounded(traffic?.connectionsPerSecond),
      isLong ? undefined : vips,
    ];
    return { cells, note: isLong ? `VIP ${vips}` : undefined };
  });
  const table = formatTable(['SERVICE', 'STATE', 'SERVERS', 'CONN/S', 'VIP'], rows);
  const rest = [...Map.groupBy(sorted.slice(limits.services), formatStateOrReason)].map(
    ([state, { length }]) => `${formatNumber(length)} ${state}`,
  );
  const more = rest.length === 0 ? [] : [wrap(`Not listed: ${rest.join(', ')}. -o wide lists all.`)];
  return [table, ...more].join('\n');
}

function formatHint({ source, services }: Overview): string {
  if (services.length === 0) return '';
  const flag = source.kind === 'Host' ? '' : ` -n ${source.namespace ?? 'NAMESPACE'}`;
  return `Details: lvs-operator inspect KIND/NAME${flag}`;
}

function formatStateOrReason({ state, reason }: ExplainedState): string {
  return state === 'Ready' ? state : reason;
}

function formatRounded(value: number | undefined): string | undefined {
  return value === undefined ? undefined : formatAmount(Math.round(value));
}

function formatFirstAndCount([first = 'none', ...others]: readonly string[]): string {
  return others.length === 0 ? first : `${first} +${others.length}`;
}

function formatCells(head: readonly string[], rows: readonly Row['cells'][]): string {
  return formatTable(
    head,
    rows.map((cells) => ({ cells })),
  );
}
