/** Computes the condition `Ready` of a VirtualService; docs/reference/concepts.md explains it for users. */
import type { UndatedCondition, VirtualServiceConditionType } from '#api';
import { lookUpReason, type Problem } from '#base';
import type { VirtualServiceDecision } from '../decide.ts';
import { describeDirectors } from '../directors/live-directors.ts';
import type { ServerFault } from './server-faults.ts';

type Condition = UndatedCondition<VirtualServiceConditionType>;

/** Separates a message from its remedy, which tells the user what to do. */
const remedySeparator = '\nFix: ';

export function describeReady(
  decision: VirtualServiceDecision,
  conditions: readonly Condition[],
  warnings: readonly ServerFault[],
): Condition {
  const type = 'Ready';
  const blocker = conditions.find(
    (condition) => condition.status === 'False' && preventsReady(condition, decision),
  );
  if (blocker !== undefined) {
    // The message may quote the fault of a RealServer, whose remedy is more exact. A RealServer that only has no pods
    // (`isIdle`) is no cause.
    const cause =
      warnings.find(({ message, isIdle }) => isIdle !== true && blocker.message.includes(message)) ?? blocker;
    return { type, status: 'False', reason: blocker.reason, message: blocker.message + remedyOf(cause) };
  }
  // The table of reasons (`lookUpReason`) gives each reason a severity. For some reasons, it also names the type of
  // `condition` that reports them. A condition counts as a fault only if it has such a reason.
  const faults = [
    ...conditions.filter((condition) => lookUpReason(condition.reason).condition !== undefined),
    ...warnings.filter(({ isIdle }) => isIdle !== true),
  ].filter(({ reason }) => lookUpReason(reason).severity !== 'advice');
  // Failing clients matter most. Missing metrics harm clients least, so they must not hide another fault.
  const first =
    conditions.find((condition) => condition.type === 'ClientsServed') ??
    faults.find(({ reason }) => lookUpReason(reason).condition !== 'LoadSourcesAvailable') ??
    faults[0];
  if (first === undefined)
    return { type, status: 'True', reason: 'Ready', message: describeHealthy(decision) };
  const more = faults.length > 1 ? ' The other conditions name more problems.' : '';
  return { type, status: 'True', reason: 'Degraded', message: first.message + more + remedyOf(first) };
}

/**
 * Whether a false condition makes the service not Ready. `health` has the failed checks that directors report,
 * `unserved` their report of failing clients, and `reported` their other problems.
 */
function preventsReady(
  { type, reason }: Condition,
  { health, unserved, reported = [] }: VirtualServiceDecision,
): boolean {
  if (type === 'LoadSourcesAvailable') return false;
  // Directors report `PortDown` only if another port of the service still works.
  const hasWorkingPort = reported.some((problem) => problem.reason === 'PortDown');
  // Any host can send SYNs, so only evidence that a stranger cannot fake (`outage`) counts.
  if (type === 'ClientsServed') return unserved?.outage === true && !hasWorkingPort;
  return !(hasWorkingPort && reason === health?.worst.reason);
}

function describeHealthy({ programming: { inMaintenance } }: VirtualServiceDecision): string {
  const drained = inMaintenance.length === 0 ? '' : ` In maintenance: ${describeDirectors(inMaintenance)}.`;
  return `The directors have its current version, and real servers for it.${drained}`;
}

function remedyOf({ reason, remedy = lookUpReason(reason).remedy }: ServerFault): string {
  return remedy === undefined ? '' : remedySeparator + remedy;
}

export function withoutRemedy(message: string): string {
  return message.split(remedySeparator, 1).join('');
}

/** The problems that the plan and the directors have found, and that these conditions do not name. */
export function listWarnings(
  { assignment, programming, warnings, reported = [] }: VirtualServiceDecision,
  conditions: readonly Condition[],
): readonly Problem[] {
  if (assignment === undefined) return [];
  // An `absent` director should run but does not work, and a `stuck` one cannot apply changes. `Withdrawn` ones have
  // stopped for an uninstall.
  const { absent = [], stuck = [] } = programming;
  const namedByConditions = new Set<string>(conditions.flatMap(({ type, reason }) => [type, reason]));
  const controllerWarnings: Problem[] = [
    ...absent
      .filter(({ reason }) => reason !== 'Withdrawn')
      .map(({ message }) => ({ reason: 'DirectorAbsent' as const, message })),
    ...warnings,
  ];
  if (stuck.length > 0)
    controllerWarnings.push({
      reason: 'Refused',
      message: `The kernel or iptables refuses the changes of ${describeDirectors(stuck)}.`,
    });
  // Directors run the same plan, and so repeat its warnings.
  const others = reported.filter(
    ({ reason }) => !controllerWarnings.some((warning) => warning.reason === reason),
  );
  return [...controllerWarnings, ...others].filter(({ reason }) => !namedByConditions.has(reason));
}
