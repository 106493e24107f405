import { formatObjectRef } from '#api';
import type { Overview, ReportedProblem } from '#overview';

/** The problems of one reason, and those that follow from them. */
export interface ProblemGroup {
  readonly reason: string;
  readonly severity: ReportedProblem['severity'];
  readonly problems: readonly ReportedProblem[];
  readonly effects: readonly ReportedProblem[];
}

const ofDirectors: ReadonlySet<string> = new Set([
  'DirectorAbsent',
  'DirectorsPending',
  'DirectorsInMaintenance',
]);
const ofChecks: ReadonlySet<string> = new Set([
  'Degraded',
  'QuorumLost',
  'SorryServer',
  'NoneUp',
  'HealthIgnored',
]);

/** Groups problems so that one cause is told once, however many services it affects. Errors come first. */
export function groupProblems({ problems, services }: Overview): readonly ProblemGroup[] {
  const directorsOf = new Map(services.map(({ object, directors }) => [formatObjectRef(object), directors]));
  const byService = Map.groupBy(problems, ({ service }) => service && formatObjectRef(service));
  const general = byService.get(undefined) ?? [];
  const causeOf = ({ reason, service }: ReportedProblem): ReportedProblem | undefined => {
    if (reason === 'NotReconciled') return general.find((one) => one.reason === 'ControllerSilent');
    if (ofDirectors.has(reason)) {
      const own = (service && directorsOf.get(formatObjectRef(service))) ?? [];
      const isServing = (name: string): boolean =>
        own.some((one) => one.name === name && one.state === 'Ready');
      return general.find(({ object }) => object?.kind === 'Director' && !isServing(object.name));
    }
    if (!ofChecks.has(reason) || service === undefined) return undefined;
    return byService
      .get(formatObjectRef(service))
      ?.find((one) => one.directors !== undefined && !ofChecks.has(one.reason));
  };
  const groups = Map.groupBy(problems, (problem) => (causeOf(problem) ?? problem).reason);
  return [...groups]
    .map(([reason, members]) => ({
      reason,
      severity: members.some(({ severity }) => severity === 'error')
        ? ('error' as const)
        : ('warning' as const),
      problems: members.filter((one) => one.reason === reason),
      effects: members.filter((one) => one.reason !== reason),
    }))
    .toSorted((a, b) => Number(b.severity === 'error') - Number(a.severity === 'error'));
}
