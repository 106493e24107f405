import { formatObjectRef } from '#api';
import type { Overview, ReportedProblem } from '#overview';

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
export function groupProblems({ problems, services }: Overview): readonly ProblemGroup[] {
  const directorsOf = new Map(services.map(({ object, directors }) => [formatObjectRef(object), directors]));
  const byService = Map.groupBy(problems, ({ service }) => service && formatObjectRef(service));
  const generalProblems = byService.get(undefined) ?? [];
  const causeOf = ({ reason, service }: ReportedProblem): ReportedProblem | undefined => {
    if (reason === 'NotReconciled')
      return generalProblems.find((problem) => problem.reason === 'ControllerSilent');
    if (directorReasons.has(reason)) {
      const serviceDirectors = (service && directorsOf.get(formatObjectRef(service))) ?? [];
      const isServing = (name: string): boolean =>
        serviceDirectors.some((director) => director.name === name && director.state === 'Ready');
      return generalProblems.find(({ object }) => object?.kind === 'Director' && !isServing(object.name));
    }
    if (!checkReasons.has(reason) || service === undefined) return undefined;
    return byService
      .get(formatObjectRef(service))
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
