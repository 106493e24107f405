import { isDueToMissingCertificate } from './closed-ports.ts';
import type { DirectorStats } from './director-stats.ts';
import { findService, keyOf } from './objects.ts';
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
export function withStats(statuses: Overview, allStats: readonly DirectorStats[]): Overview {
  const overview = { ...statuses, services: [...statuses.services, ...listDeleted(statuses, allStats)] };
  const owners = new Map(
    overview.services.flatMap(({ object, virtualServices }) =>
      virtualServices.map((name) => [keyOf({ ...object, kind: 'VirtualService', name }), object] as const),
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
    const service = owners.get(keyOf(item.service));
    return service === undefined ? [] : [{ ...item, service }];
  };
  const liveServices = Map.groupBy(
    allStats.flatMap(({ services }) => services),
    ({ object }) => keyOf(owners.get(keyOf(object))),
  );
  const reportedSubjects = new Set(overview.problems.flatMap(subjectsOf));
  const listeners = new Map(overview.services.map((service) => [keyOf(service.object), service.listeners]));
  const directorProblems = allStats.flatMap((stats) => stats.problems.flatMap(assignToService));
  const siblings = Map.groupBy(directorProblems, ({ service }) => keyOf(service));
  const problems = directorProblems
    .filter((problem) => !subjectsOf(problem).some((subject) => reportedSubjects.has(subject)))
    .filter(
      (problem) =>
        !isDueToMissingCertificate(
          problem,
          siblings.get(keyOf(problem.service)) ?? [],
          listeners.get(keyOf(problem.service)),
        ),
    );
  const newProblems = Map.groupBy(problems, ({ service }) => keyOf(service));
  return {
    ...overview,
    directors: joinDirectors(overview.directors, allStats),
    services: overview.services.map((service) => {
      const key = keyOf(service.object);
      return withNewProblems(joinService(service, liveServices.get(key) ?? []), newProblems.get(key) ?? []);
    }),
    problems: [...overview.problems, ...problems],
    events: [...overview.events, ...allStats.flatMap(({ events }) => events.flatMap(assignToService))],
  };
}

/** Returns the deleted VirtualServices that still drain. Only directors know them. */
function listDeleted(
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
      deleted.map((service) => [keyOf(service.object), { ...service, realServers: undefined }]),
    ).values(),
  ];
}

/**
 * Worsens the state of a service by problems that its status does not show yet, because a status lags behind the
 * directors. As in the controller, the worst director that gets clients decides.
 * @param newProblems the problems of the service that only directors report
 */
function withNewProblems(service: ServiceOverview, newProblems: readonly ReportedProblem[]): ServiceOverview {
  const holders = service.directors.filter(({ addresses = [] }) => addresses.length > 0);
  const active = holders.length > 0 ? holders : service.directors;
  const isOutage = ({ reason }: ReportedProblem): boolean =>
    active.some((director) => director.state === 'NotReady' && director.reason === reason);
  const outage = newProblems.find(isOutage);
  const [worst] = outage === undefined ? newProblems : [outage];
  if (worst === undefined) return service;
  const { reason, message } = worst;
  const explained: ExplainedState = {
    state: outage === undefined ? 'Degraded' : 'NotReady',
    reason,
    message,
  };
  return compareStates(explained, service) < 0 ? { ...service, ...explained } : service;
}

/**
 * Returns keys that identify a problem without its message. The controller repeats the problems of directors with other
 * messages, and they must not be listed twice.
 */
function subjectsOf({ service, object, reason, directors = [] }: ReportedProblem): readonly string[] {
  const refs = [service, object].filter((ref) => ref !== undefined);
  return (refs.length > 0 ? refs : directors.map((name) => ({ kind: 'Director', name }))).map(
    (ref) => `${keyOf(ref)} ${reason}`,
  );
}

function joinDirectors(
  known: readonly DirectorOverview[],
  allStats: readonly DirectorStats[],
): readonly DirectorOverview[] {
  const directors = new Map(known.map((director) => [director.name, director]));
  for (const { director } of allStats) {
    // If the controller counts a director as not responding, that state stays, even if the director responds to us.
    const before = directors.get(director.name);
    const isResponding = before?.isResponding ?? true;
    directors.set(director.name, isResponding ? { ...before, ...director } : { ...director, ...before });
  }
  return [...directors.values()];
}

function joinService(service: ServiceOverview, live: readonly ServiceOverview[]): ServiceOverview {
  if (live.length === 0) return service;
  const directors = new Map(service.directors.map((director) => [director.name, director]));
  const parts = live.flatMap((liveService) => liveService.directors).toSorted(compareStates);
  for (const [name, directorParts] of Map.groupBy(parts, (part) => part.name))
    for (const director of joinParts(directorParts)) directors.set(name, director);
  const hasRows = live.some(({ realServers }) => realServers !== undefined);
  const rows = live.flatMap(({ realServers = [] }) => realServers);
  const detailed = live.filter(({ healthChecks }) => healthChecks !== undefined);
  return {
    ...service,
    ...(detailed.length > 0 && {
      sourceNAT: detailed.some(({ sourceNAT }) => sourceNAT),
      healthChecks: [...new Set(detailed.flatMap(({ healthChecks = [] }) => healthChecks))],
    }),
    directors: [...directors.values()],
    realServers: hasRows ? joinRows(service.realServers ?? [], rows) : service.realServers,
    traffic: sumTraffic(live.map(({ traffic }) => traffic)),
  };
}

/** @param parts the VirtualServices of one service on one director, the worst first */
function joinParts(parts: readonly ServiceOnDirector[]): readonly ServiceOnDirector[] {
  return parts.slice(0, 1).map((worst) => ({
    ...worst,
    addresses: [...new Set(parts.flatMap(({ addresses = [] }) => addresses))],
    traffic: sumTraffic(parts.map(({ traffic }) => traffic)),
  }));
}

/** Reasons for which only the controller knows the cause. */
const vagueReasons: ReadonlySet<string> = new Set(['Drained', 'Removed', 'FromLoad']);

/** Live rows replace those from statuses, and take from them what directors do not know. */
function joinRows(
  known: readonly RealServerOverview[],
  live: readonly RealServerOverview[],
): readonly RealServerOverview[] {
  const endpoints = new Map(
    known.filter(({ director }) => director === undefined).map((row) => [ipOf(row), row]),
  );
  const liveIps = new Set(live.map(ipOf));
  const liveDirectors = new Set(live.map(({ director }) => director));
  const completed = live.map((row) => {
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
  const others = known.filter((row) =>
    row.director === undefined ? !liveIps.has(ipOf(row)) : !liveDirectors.has(row.director),
  );
  return [...completed, ...others];
}

/** Returns the address without its port. */
export function ipOf({ address }: Pick<RealServerOverview, 'address'>): string {
  return /^\[(.+)\]:\d+$/.exec(address)?.[1] ?? /^([^:]+):\d+$/.exec(address)?.[1] ?? address;
}
