import { readWarnings, type Condition, type ObjectRef } from '#api';
import type { ExplainedState, ReportedProblem } from '#overview';

export function findCondition(
  conditions: readonly Condition[],
  type: string,
  status?: Condition['status'],
): Condition | undefined {
  return conditions.find(
    (condition) => condition.type === type && (status === undefined || condition.status === status),
  );
}

export function problemOf(
  severity: ReportedProblem['severity'],
  object: ObjectRef,
  { reason, message, lastTransitionTime: since }: Pick<Condition, 'reason' | 'message'> & Partial<Condition>,
): ReportedProblem {
  // The default statuses of CRDs are dated 1970.
  return { severity, object, reason, message, since: Date.parse(since ?? '') > 0 ? since : undefined };
}

/**
 * Derives a state from problems. The first error that takes the object out of service gives the reason, or else the
 * first other error, or else the first warning.
 * @param healthy the reason and message if there is no problem
 */
export function stateOfProblems(
  problems: readonly ReportedProblem[],
  healthy: Pick<ExplainedState, 'reason' | 'message'>,
): ExplainedState {
  const worst =
    problems.find(isOutage) ?? problems.find(({ severity }) => severity === 'error') ?? problems[0];
  const { reason, message } = worst ?? healthy;
  if (worst === undefined) return { state: 'Ready', reason, message };
  return {
    state: isOutage(worst) ? 'NotReady' : 'Degraded',
    reason,
    message,
  };
}

/**
 * Whether a problem takes its object out of service. The errors PortDown and ClaimedByAnotherHost do not: other clients
 * are still served, and the condition Ready stays true.
 */
function isOutage({ severity, reason }: ReportedProblem): boolean {
  return severity === 'error' && reason !== 'PortDown' && reason !== 'ClaimedByAnotherHost';
}

export function notReconciledProblem(object: ObjectRef): ReportedProblem {
  return problemOf('error', object, {
    reason: 'NotReconciled',
    message: 'The controller has not written a status for the current spec yet.',
  });
}

export function warningsOf(object: ObjectRef, conditions: readonly Condition[]): readonly ReportedProblem[] {
  return readWarnings(conditions).map((warning) =>
    problemOf(warning.reason === 'PortDown' ? 'error' : 'warning', object, warning),
  );
}
