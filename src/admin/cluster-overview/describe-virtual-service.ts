import {
  blocksReady,
  describeRequest,
  hasWorkingPort,
  isRealServerWarning,
  listDestinations,
  objectRefOf,
  isStalled,
} from '#api';
import type { ReportedProblem, ServiceOverview } from '#overview';
import { serviceOnDirector } from './describe-directors.ts';
import {
  problemsOfChecks,
  problemsOfRealServer,
  warningsOfRealServer,
  type FailedChecks,
} from './describe-servers.ts';
import { conditionOf, stateOf, notReconciled, problemOf, warningsOf } from './findings.ts';
import type { DirectorRecord, RealServerRecord, VirtualServiceRecord } from './records.ts';

/** A service with its problems, causes first. */
export interface DescribedService {
  readonly service: ServiceOverview;
  readonly problems: readonly ReportedProblem[];
}

export interface ServiceSurroundings {
  readonly realServers: readonly RealServerRecord[];
  readonly directors: readonly DirectorRecord[];
  readonly checks: FailedChecks;
}

export function describeVirtualService(
  virtualService: VirtualServiceRecord,
  around: ServiceSurroundings,
): DescribedService {
  const { metadata, spec, status } = virtualService;
  const { conditions, counts } = status;
  const problems = problemsOf(virtualService, around);
  const failing = counts?.failing ?? 0;
  const service: ServiceOverview = {
    object: objectRefOf(virtualService),
    virtualServices: [metadata.name],
    ...stateOf(problems, conditionOf(conditions, 'Ready') ?? { reason: 'Ready', message: '' }),
    requested: describeRequest(spec),
    addresses: listDestinations(status).map(({ ip, pool }) => ({ ip, pool })),
    ports: status.ports.map(formatPort),
    scheduler: spec.scheduler,
    conditions,
    counts: counts && {
      total: counts.realServers,
      serving: Math.max(0, counts.serving - failing),
      failing,
      draining: counts.draining,
    },
    directors: around.directors.map((director) => serviceOnDirector(director, virtualService)),
  };
  return { service, problems };
}

export function formatPort({
  port,
  endPort,
  protocol,
}: {
  readonly port: number;
  readonly endPort?: number | undefined;
  readonly protocol: string;
}): string {
  return `${port}${endPort === undefined || endPort === port ? '' : `-${endPort}`}/${protocol}`;
}

function problemsOf(
  virtualService: VirtualServiceRecord,
  around: ServiceSurroundings,
): readonly ReportedProblem[] {
  const { metadata, status } = virtualService;
  const { conditions, counts } = status;
  const object = objectRefOf(virtualService);
  if (conditions.length === 0 || (status.observedGeneration ?? 0) < (metadata.generation ?? 0))
    return [notReconciled(object)];
  const rejection =
    conditionOf(conditions, 'Accepted', 'False') ?? conditionOf(conditions, 'AddressAssigned', 'False');
  // Without an address, directors and servers do not matter yet.
  if (rejection !== undefined && listDestinations(status).length === 0)
    return [problemOf('error', object, rejection)];
  const inUse = conditionOf(conditions, 'AddressInUse', 'True');
  const programmed = conditionOf(conditions, 'Programmed', 'False');
  // Directors report one after the other, and the first already serves.
  const isSpreading =
    programmed?.reason === 'DirectorsPending' && (counts?.programmed ?? 0) > 0 && !isStalled(conditions);
  const outside = conditions.filter(({ reason }) => reason === 'OutsidePool');
  const blind =
    conditionOf(conditions, 'LoadSourcesAvailable', 'False') ??
    conditions.find(({ type, reason }) => type === 'WeightsFromLoad' && withoutLoad.has(reason));
  const clients = conditionOf(conditions, 'ClientsServed', 'False');
  const isOutage = clients !== undefined && blocksReady(clients, conditions);
  return [
    ...[rejection, inUse].flatMap((one) => (one === undefined ? [] : problemOf('error', object, one))),
    // A director refuses an address in use, which is the same problem again.
    ...(programmed === undefined || (inUse !== undefined && programmed.reason === 'AddressInUse')
      ? []
      : [problemOf(isSpreading ? 'warning' : 'error', object, programmed)]),
    ...(clients === undefined ? [] : [problemOf(isOutage ? 'error' : 'warning', object, clients)]),
    ...around.realServers.flatMap(warningsOfRealServer),
    ...problemsOfServers(virtualService, around),
    ...[...outside, ...(blind ? [blind] : [])].map((one) => problemOf('warning', object, one)),
    ...warningsOf(object, conditions).filter((one) => !isRealServerWarning(one)),
  ];
}

/** A controller before 0.4.0 has no LoadSourcesAvailable, and shows a failed source only by these reasons. */
const withoutLoad: ReadonlySet<string> = new Set(['StaleMetrics', 'FewFreshMetrics', 'NoConnectionReadings']);

/** The reasons that only say that RealServers give no endpoints. The RealServers say why. */
const withoutEndpoints: ReadonlySet<string> = new Set(['NoRealServers', 'NoneServing']);

function problemsOfServers(
  virtualService: VirtualServiceRecord,
  { realServers, checks }: ServiceSurroundings,
): readonly ReportedProblem[] {
  const { conditions } = virtualService.status;
  const available = conditionOf(conditions, 'RealServersAvailable');
  if (available === undefined) return [];
  const severity = available.status === 'True' || hasWorkingPort(conditions) ? 'warning' : 'error';
  const causes = realServers.flatMap((realServer) => [
    ...problemsOfChecks(realServer, checks, severity),
    ...problemsOfRealServer(realServer, severity),
  ]);
  const isReported =
    available.reason === 'Serving' ||
    (available.reason === 'ServingWithWarnings' && conditionOf(conditions, 'Warnings') !== undefined) ||
    (causes.length > 0 && withoutEndpoints.has(available.reason));
  return isReported ? causes : [...causes, problemOf(severity, objectRefOf(virtualService), available)];
}
