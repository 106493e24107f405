import { isDueToMissingCertificate } from './closed-ports.ts';
import type { DirectorStats } from './director-stats.ts';
import { findService, keyOfRef } from './objects.ts';
import type {
  DirectorOverview,
  ExplainedState,
  Overview,
  ReportedProblem,
  RealServerOverview,
  ServiceOnDirector,
  ServiceOverview,
} from './overview.ts';
import { compareStates, sumTraffic } from './sums.ts';

/**
 * Adds the live figures of directors to an overview that was built from statuses. Whatever belongs to other
 * namespaces is left out.
 */
export function withStats(statusOverview: Overview, allStats: readonly DirectorStats[]): Overview {
  const overview = {
    ...statusOverview,
    services: [...statusOverview.services, ...listDeletedServices(statusOverview, allStats)],
  };
  const owners = new Map(
    overview.services.flatMap(({ object, virtualServices }) =>
      virtualServices.map((name) => [keyOfRef({ ...object, kind: 'VirtualService', name }), object] as const),
    ),
  );
  const { namespace } = overview.source;
  // Directors name VirtualServices. This replaces them by the Service or Gateway that they belong to, and drops the
  // items of other namespaces.
  const assignToService = <Item extends Pick<ReportedProblem, 'object' | 'service'>>(
    item: Item,
  ): readonly Item[] => {
    const isForeign = namespace !== undefined && (item.object?.namespace ?? namespace) !== namespace;
    if (item.service === undefined) return isForeign ? [] : [item];
    const service = owners.get(keyOfRef(item.service));
    return service === undefined ? [] : [{ ...item, service }];
  };
  const liveServices = Map.groupBy(
    allStats.flatMap(({ services }) => services),
    ({ object }) => keyOfRef(owners.get(keyOfRef(object))),
  );
  const reportedKeys = new Set(overview.problems.flatMap(problemKeysOf));
  const listeners = new Map(
    overview.services.map((service) => [keyOfRef(service.object), service.listeners]),
  );
  const directorProblems = allStats.flatMap((stats) => stats.problems.flatMap(assignToService));
  const problemsByService = Map.groupBy(directorProblems, ({ service }) => keyOfRef(service));
  const problems = directorProblems
    .filter((problem) => !problemKeysOf(problem).some((problemKey) => reportedKeys.has(problemKey)))
    .filter(
      (problem) =>
        !isDueToMissingCertificate(
          problem,
          problemsByService.get(keyOfRef(problem.service)) ?? [],
          listeners.get(keyOfRef(problem.service)),
        ),
    );
  const newProblems = Map.groupBy(problems, ({ service }) => keyOfRef(service));
  return {
    ...overview,
    directors: joinDirectors(overview.directors, allStats),
    services: overview.services.map((service) => {
      const key = keyOfRef(service.object);
      return withNewProblems(joinService(service, liveServices.get(key) ?? []), newProblems.get(key) ?? []);
    }),
    problems: [...overview.problems, ...problems],
    events: [...overview.events, ...allStats.flatMap(({ events }) => events.flatMap(assignToService))],
  };
}

/** Returns the deleted VirtualServices that still drain. Only directors know them. */
function listDeletedServices(
  { services, source }: Overview,
  allStats: readonly DirectorStats[],
): readonly ServiceOverview[] {
  const deleted = allStats
    .flatMap((stats) => stats.services)
    .filter(
      ({ object, reason }) =>
        reason === 'Deleted' &&
        (source.namespace ?? object.namespace) === object.namespace &&
        findService({ services }, object) === undefined,
    );
  return [
    ...new Map(
      deleted.map((service) => [keyOfRef(service.object), { ...service, realServers: undefined }]),
    ).values(),
  ];
}

/**
 * Worsens the state of a service by problems that its status does not show yet, because a status lags behind the
 * directors. As in the controller, the state follows the worst of the directors that get clients.
 * @param newProblems the problems of the service that only directors report
 */
function withNewProblems(service: ServiceOverview, newProblems: readonly ReportedProblem[]): ServiceOverview {
  const vipHolders = service.directors.filter(({ addresses = [] }) => addresses.length > 0);
  const activeDirectors = vipHolders.length > 0 ? vipHolders : service.directors;
  const isOutage = ({ reason }: ReportedProblem): boolean =>
    activeDirectors.some((director) => director.state === 'NotReady' && director.reason === reason);
  const outage = newProblems.find(isOutage);
  const [worst] = outage === undefined ? newProblems : [outage];
  if (worst === undefined) return service;
  const { reason, message } = worst;
  const newState: ExplainedState = {
    state: outage === undefined ? 'Degraded' : 'NotReady',
    reason,
    message,
  };
  return compareStates(newState, service) < 0 ? { ...service, ...newState } : service;
}

/**
 * Returns keys that identify a problem without its message. The controller repeats the problems of directors with other
 * messages, and they must not be listed twice.
 */
function problemKeysOf({ service, object, reason, directors = [] }: ReportedProblem): readonly string[] {
  const refs = [service, object].filter((ref) => ref !== undefined);
  return (refs.length > 0 ? refs : directors.map((name) => ({ kind: 'Director', name }))).map(
    (ref) => `${keyOfRef(ref)} ${reason}`,
  );
}

function joinDirectors(
  statusDirectors: readonly DirectorOverview[],
  allStats: readonly DirectorStats[],
): readonly DirectorOverview[] {
  const directors = new Map(statusDirectors.map((director) => [director.name, director]));
  for (const { director } of allStats) {
    // If the controller counts a director as not responding, that state stays, even if the director responds to us.
    const statusDirector = directors.get(director.name);
    const isResponding = statusDirector?.isResponding ?? true;
    directors.set(
      director.name,
      isResponding ? { ...statusDirector, ...director } : { ...director, ...statusDirector },
    );
  }
  return [...directors.values()];
}

function joinService(service: ServiceOverview, liveServices: readonly ServiceOverview[]): ServiceOverview {
  if (liveServices.length === 0) return service;
  const directors = new Map(service.directors.map((director) => [director.name, director]));
  const parts = liveServices.flatMap((liveService) => liveService.directors).toSorted(compareStates);
  for (const [name, directorParts] of Map.groupBy(parts, (part) => part.name))
    for (const director of joinParts(directorParts)) directors.set(name, director);
  const hasRows = liveServices.some(({ realServers }) => realServers !== undefined);
  const rows = liveServices.flatMap(({ realServers = [] }) => realServers);
  const servicesWithDetails = liveServices.filter(({ healthChecks }) => healthChecks !== undefined);
  return {
    ...service,
    ...(servicesWithDetails.length > 0 && {
      sourceNAT: servicesWithDetails.some(({ sourceNAT }) => sourceNAT),
      healthChecks: [...new Set(servicesWithDetails.flatMap(({ healthChecks = [] }) => healthChecks))],
    }),
    directors: [...directors.values()],
    realServers: hasRows ? joinRows(service.realServers ?? [], rows) : service.realServers,
    traffic: sumTraffic(liveServices.map(({ traffic }) => traffic)),
  };
}

/**
 * Merges what one director reports for the VirtualServices of one service into a single entry.
 * @param parts one entry for each VirtualService, the worst state first
 */
function joinParts(parts: readonly ServiceOnDirector[]): readonly ServiceOnDirector[] {
  return parts.slice(0, 1).map((worst) => ({
    ...worst,
    addresses: [...new Set(parts.flatMap(({ addresses = [] }) => addresses))],
    traffic: sumTraffic(parts.map(({ traffic }) => traffic)),
  }));
}

/**
 * The reasons that a director gives for a server's state or weight without knowing their cause. The controller knows
 * it, so its reason replaces these.
 */
const vagueReasons: ReadonlySet<string> = new Set(['Drained', 'Removed', 'FromLoad']);

/**
 * Merges two lists of real servers. The live rows from directors replace those from statuses, and take from them what
 * directors do not know, such as pod names.
 */
function joinRows(
  statusRows: readonly RealServerOverview[],
  liveRows: readonly RealServerOverview[],
): readonly RealServerOverview[] {
  const endpoints = new Map(
    statusRows.filter(({ director }) => director === undefined).map((row) => [ipOf(row), row]),
  );
  const liveIps = new Set(liveRows.map(ipOf));
  const liveDirectors = new Set(liveRows.map(({ director }) => director));
  const completedRows = liveRows.map((row) => {
    const endpoint = endpoints.get(ipOf(row));
    if (endpoint === undefined) return row;
    const { podName, nodeName, isSwitch, state, reason, message } = endpoint;
    const hasMatchingState = (state === 'Serving') === (row.state === 'Serving') && reason !== 'Configured';
    const hasBetterReason = hasMatchingState && vagueReasons.has(row.reason) && reason !== row.reason;
    return {
      ...row,
      podName,
      nodeName,
      ...(isSwitch && { isSwitch }),
      ...(hasBetterReason && { reason, message }),
    };
  });
  const statusOnlyRows = statusRows.filter((row) =>
    row.director === undefined ? !liveIps.has(ipOf(row)) : !liveDirectors.has(row.director),
  );
  return [...completedRows, ...statusOnlyRows];
}

/** Returns the address without its port. */
export function ipOf({ address }: Pick<RealServerOverview, 'address'>): string {
  return /^\[(.+)\]:\d+$/.exec(address)?.[1] ?? /^([^:]+):\d+$/.exec(address)?.[1] ?? address;
}
