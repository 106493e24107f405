import { readWarnings, type Condition, type ObjectRef } from '#api';
import type { ExplainedState, ReportedProblem } from '#overview';

export function conditionOf(
  conditions: readonly Condition[],
  type: string,
  status?: Condition['status'],
): Condition | undefined {
  return conditions.find((one) => one.type === type && (status === undefined || one.status === status));
}

export function problemOf(
  severity: ReportedProblem['severity'],
  object: ObjectRef,
  { reason, message, lastTransitionTime: since }: Pick<Condition, 'reason' | 'message'> & Partial<Condition>,
): ReportedProblem {
  // The default statuses of CRDs are dated 1970.
  return { severity, object, reason, message, since: Date.parse(since ?? '') > 0 ? since : undefined };
}

/** The first error gives the state, or else the first warning. */
export function stateOf(
  problems: readonly ReportedProblem[],
  well: Pick<ExplainedState, 'reason' | 'message'>,
): ExplainedState {
  const worst =
    problems.find(isOutage) ?? problems.find(({ severity }) => severity === 'error') ?? problems[0];
  const { reason, message } = worst ?? well;
  if (worst === undefined) return { state: 'Ready', reason, message };
  return {
    state: isOutage(worst) ? 'NotReady' : 'Degraded',
    reason,
    message,
  };
}

/** These two errors leave other clients served, and the condition Ready true. */
function isOutage({ severity, reason }: ReportedProblem): boolean {
  return severity === 'error' && reason !== 'PortDown' && reason !== 'ClaimedByAnotherHost';
}

export function notReconciled(object: ObjectRef): ReportedProblem {
  return problemOf('error', object, {
    reason: 'NotReconciled',
    message: 'The controller has not written a status for the current spec yet.',
  });
}

export function warningsOf(object: ObjectRef, conditions: readonly Condition[]): readonly ReportedProblem[] {
  return readWarnings(conditions).map((one) =>
    problemOf(one.reason === 'PortDown' ? 'error' : 'warning', object, one),
  );
}
