import { statSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { formatObjectRef } from '#api';
import { formatTime, LvsError, objectKey, type Problem } from '#base';
import { describeStatus, statusFormat, type DirectorStatus } from '#director';
import { systemTimers } from '#kube';
import {
  findService,
  finishOverview,
  isRouteKind,
  joinConnections,
  parseConnectionList,
  parseDirectorStats,
  pollOverview,
  resolveFilter,
  type ConnectionFilter,
  type ConnectionList,
  type DirectorStats,
  type ExplainedState,
  type MissingData,
  type Overview,
  type OverviewQuery,
  type OverviewSource,
  type StatsQuery,
} from '#overview';
import { readStoredFile } from '#runtime';
import { formatDuration } from '../format/screen.ts';
import { askConnections, askStats } from '../process/ask-stats.ts';
import { systemClock } from '../system-clock.ts';
import { withSwitch } from './host-switch.ts';
import { checkStatusAge } from './status-age.ts';

type OverviewParts = Omit<Overview, 'schemaVersion' | 'source' | 'readAt'>;
const unknownResponse = { reason: 'Unreadable', cause: 'its response is unknown' } as const;
const emptyParts: OverviewParts = {
  problems: [],
  gaps: [],
  directors: [],
  pools: [],
  services: [],
  events: [],
};

/**
 * Opens the director and the L7 switch (HAProxy) of a state directory as a source of overviews. They are read from
 * their control sockets if possible, and else from their status files. Whatever cannot be read is noted in the `gaps`
 * of the overview.
 */
export function openHostSource({ stateDirectory }: { readonly stateDirectory: string }): OverviewSource {
  const read = (query: OverviewQuery): Promise<Overview> => readHost(stateDirectory, query);
  return {
    read,
    follow: (query, options) => pollOverview(() => read(query), systemTimers, options),
    findConnections: (filter) => findConnections(stateDirectory, filter),
    close: () => Promise.resolve(),
  };
}

async function findConnections(stateDirectory: string, filter: ConnectionFilter): Promise<ConnectionList> {
  const overview = await readHost(stateDirectory, { detail: 'Statuses', focus: filter.service });
  const response = await askConnections(stateDirectory, JSON.stringify(resolveFilter(filter, overview)));
  const list = 'line' in response ? parseConnectionList(response.line) : undefined;
  const { reason, cause } = 'line' in response ? unknownResponse : response;
  return joinConnections(
    [list ?? { subject: 'connections', reason, message: `The director lists no connections: ${cause}.` }],
    overview,
  );
}

async function readHost(stateDirectory: string, query: OverviewQuery): Promise<Overview> {
  const { detail, focus } = query;
  // Only the L7 switch knows which VirtualServices a route belongs to.
  const isRoute = isRouteKind(focus?.kind);
  const statsQuery = {
    detail: isRoute ? ('RealServers' as const) : detail,
    focus: focus === undefined ? [] : [objectKey(focus)],
  };
  const director = await readDirector(stateDirectory, statsQuery);
  const head = {
    schemaVersion: 1,
    source: { kind: 'Host', name: hostname() },
    readAt: formatTime(systemClock.wallMs()),
  } as const;
  const withoutSwitch = { ...head, ...(director ?? emptyParts) };
  const overview = await withSwitch(withoutSwitch, stateDirectory, statsQuery);
  if (director === undefined && overview === withoutSwitch)
    throw new LvsError('LVS_CONFIG_INVALID', `There is no status file in ${stateDirectory}.`, {
      hint: 'Start the director or the L7 switch, or name its --state-dir.',
    });
  return finishOverview(narrowToQuery(overview, query));
}

/** @returns undefined if no director has ever used the directory */
async function readDirector(stateDirectory: string, query: StatsQuery): Promise<OverviewParts | undefined> {
  const wantsOnlyStatuses = query.detail === 'Statuses';
  if (wantsOnlyStatuses && query.focus.length === 0) return readStatusFile(stateDirectory);
  const response = await askStats(stateDirectory, query);
  const stats = 'line' in response ? parseDirectorStats(response.line) : undefined;
  if (stats === undefined)
    return fallBackToStatusFile(
      readStatusFile(stateDirectory),
      'line' in response ? unknownResponse : response,
    );
  return describeLive(wantsOnlyStatuses ? withOtherServices(stats, readStatusFile(stateDirectory)) : stats);
}

/**
 * For a query that asks only about the inspected service (`focus`), the director describes only that one. This adds the
 * other services from its status file.
 */
function withOtherServices(stats: DirectorStats, stored: OverviewParts | undefined): DirectorStats {
  const live = new Set(stats.services.map(({ object }) => formatObjectRef(object)));
  const others = stored?.services.filter(({ object }) => !live.has(formatObjectRef(object))) ?? [];
  return { ...stats, services: [...stats.services, ...others] };
}

/** Falls back to the status file, and says why live figures are missing. */
function fallBackToStatusFile(
  stored: OverviewParts | undefined,
  { reason, cause }: Pick<MissingData, 'reason'> & { readonly cause: string },
): OverviewParts | undefined {
  if (stored === undefined && reason === 'NotRunning') return undefined;
  const gap: MissingData = {
    subject: 'live figures',
    director: hostname(),
    reason,
    message: `The director gives no live figures, pools or events: ${cause}.`,
  };
  const isSilent = reason === 'NotResponding' && stored?.directors[0]?.isResponding === true;
  const notRespondingCause = {
    reason,
    message: 'The director does not respond. All else is its last status.',
  };
  const parts = isSilent ? markStale(stored, notRespondingCause) : (stored ?? emptyParts);
  return { ...parts, gaps: [gap, ...parts.gaps] };
}

function describeLive({
  director,
  peers = [],
  problems,
  pools,
  services,
  events,
}: DirectorStats): OverviewParts {
  return { problems, gaps: [], directors: [director, ...peers], pools, services, events };
}

function readStatusFile(stateDirectory: string): OverviewParts | undefined {
  const path = join(stateDirectory, 'status.json');
  // A damaged file is only reported, and stays in place.
  const { value: status, problem } = readStoredFile(path, statusFormat, { renamesUnreadable: false });
  if (problem !== undefined)
    return {
      ...emptyParts,
      gaps: [{ subject: 'the status of the director', reason: 'Unreadable', message: problem }],
    };
  if (status === undefined) return undefined;
  const { director, peers = [], services, problems } = describeStatus(status, hostname());
  const parts = {
    ...emptyParts,
    directors: [director, ...peers],
    services,
    problems,
    gaps: findTruncated(status),
  };
  const writtenMs = statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0;
  const age = checkStatusAge(status, systemClock.wallMs() - writtenMs, stateDirectory);
  if (age.kind === 'current') return parts;
  const cause: Problem =
    age.kind === 'ended'
      ? { reason: 'NotRunning', message: 'The director is not running. All else is its last status.' }
      : {
          reason: 'StatusStale',
          message:
            age.kind === 'replaced'
              ? `The director runs (pid ${age.pid}), but cannot write its status. All else is from its previous process.`
              : `The director has not written its status for ${formatDuration(age.sinceMs)}, so it may be wrong now.`,
        };
  return markStale(parts, cause, formatTime(writtenMs));
}

/** Returns a gap for each list that the status file has cut short. */
function findTruncated({
  counts,
  virtualServices,
  failing,
  drains,
  problems,
}: DirectorStatus): readonly MissingData[] {
  const lists = [
    ['VirtualServices', virtualServices.length, counts.virtualServices],
    ['failing servers', failing.length, counts.failing],
    ['drains', drains.length, counts.drains],
    ['problems', problems.length, counts.problems],
  ] as const;
  return lists
    .filter(([, listed, all]) => listed < all)
    .map(([subject, listed, all]) => ({
      subject,
      reason: 'Truncated',
      message: `The status file lists only ${listed} of ${all} ${subject}.`,
    }));
}

/**
 * Marks an overview as out of date. The kernel may still forward as the last status says, so the state of each service
 * becomes Unknown instead of NotReady.
 */
function markStale(
  parts: OverviewParts,
  cause: Pick<ExplainedState, 'reason' | 'message'>,
  since?: string,
): OverviewParts {
  const unknown = { state: 'Unknown', ...cause } as const;
  return {
    ...parts,
    problems: [
      { severity: 'error', object: { kind: 'Director', name: hostname() }, ...cause, since },
      ...parts.problems,
    ],
    // The other directors are left out, because what a stale status says about them may no longer be true.
    directors: parts.directors
      .slice(0, 1)
      .map((director) => ({ ...director, ...unknown, isResponding: false })),
    services: parts.services.map((service) => ({
      ...service,
      ...unknown,
      directors: service.directors.map((director) => ({ ...director, ...unknown })),
    })),
  };
}

/** Leaves out other namespaces, and the real servers that were not asked for. */
function narrowToQuery(overview: Overview, { namespace, detail, focus }: OverviewQuery): Overview {
  const isShown = ({ object, service }: Pick<Overview['problems'][number], 'object' | 'service'>): boolean =>
    namespace === undefined || ((service ?? object)?.namespace ?? namespace) === namespace;
  const hasRoute = ({ routes = [] }: Overview['services'][number]): boolean =>
    routes.some(({ object }) => object.kind === focus?.kind && object.name === focus.name);
  const focused = focus && findService(overview, { ...focus, kind: 'VirtualService' });
  return {
    ...overview,
    problems: overview.problems.filter(isShown),
    events: overview.events.filter(isShown),
    services: overview.services
      .filter((service) => isShown(service) || hasRoute(service))
      .map((service) =>
        detail === 'RealServers' || service === focused || hasRoute(service)
          ? service
          : { ...service, realServers: undefined },
      ),
  };
}
