import { keyOfRef } from './objects.ts';
import type { Overview, ReportedProblem, ServiceOverview } from './overview.ts';

/** The problems with one reason, and the `effects`: problems with other reasons that follow from them. */
export interface ProblemGroup {
  readonly reason: string;
  readonly severity: ReportedProblem['severity'];
  readonly problems: readonly ReportedProblem[];
  readonly effects: readonly ReportedProblem[];
}

/** The reasons of a service that follow from a problem of a director. */
const directorReasons: ReadonlySet<string> = new Set([
  'DirectorAbsent',
  'DirectorsPending',
  'DirectorsInMaintenance',
]);
/** The reasons of a service that follow from failed health checks. */
const checkReasons: ReadonlySet<string> = new Set([
  'Degraded',
  'QuorumLost',
  'SorryServer',
  'NoneUp',
  'HealthIgnored',
]);

/** Groups problems so that each cause is reported once, however many services it affects. Errors come first. */
export function groupProblems({
  problems,
  services,
}: Pick<Overview, 'problems' | 'services'>): readonly ProblemGroup[] {
  const serviceByKey = new Map(services.map((service) => [keyOfRef(service.object), service]));
  const byService = Map.groupBy(problems, ({ service }) => keyOfRef(service));
  const generalProblems = byService.get(keyOfRef(undefined)) ?? [];
  const causeOf = ({ reason, service }: ReportedProblem): ReportedProblem | undefined => {
    if (reason === 'NotReconciled')
      return generalProblems.find((problem) => problem.reason === 'ControllerSilent');
    if (directorReasons.has(reason)) {
      const serviceDirectors = serviceByKey.get(keyOfRef(service))?.directors ?? [];
      const isServing = (name: string): boolean =>
        serviceDirectors.some((director) => director.name === name && director.state === 'Ready');
      return generalProblems.find(({ object }) => object?.kind === 'Director' && !isServing(object.name));
    }
    if (!checkReasons.has(reason) || service === undefined) return undefined;
    // Failed checks are then not the only cause of a shortage, and its message names the other one.
    if (reason !== 'Degraded' && hasUnusedServers(serviceByKey.get(keyOfRef(service)))) return undefined;
    return byService
      .get(keyOfRef(service))
      ?.find((problem) => problem.directors !== undefined && !checkReasons.has(problem.reason));
  };
  const groups = Map.groupBy(problems, (problem) => (causeOf(problem) ?? problem).reason);
  return [...groups]
    .map(([reason, members]) => ({
      reason,
      severity: members.some(({ severity }) => severity === 'error')
        ? ('error' as const)
        : ('warning' as const),
      problems: members.filter((member) => member.reason === reason),
      effects: members.filter((member) => member.reason !== reason),
    }))
    .toSorted((a, b) => Number(b.severity === 'error') - Number(a.severity === 'error'));
}

/** Whether a service has servers that get no clients although they do not fail, such as drained ones. */
function hasUnusedServers(service: ServiceOverview | undefined): boolean {
  const { total = 0, serving = 0, failing = 0 } = service?.counts ?? {};
  return total > serving + failing;
}
