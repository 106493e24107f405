import {
  apiVersion,
  isRealServerWarning,
  readWarnings,
  type AddressPoolConditionType,
  type Condition,
  type RealServerConditionType,
  type VirtualServiceConditionType,
  type RealServerResource,
} from '#api';
import type { Reason } from '#base';
import type { EventNote, EventRecorder } from '#kube';
import { storedConditions } from './real-server-status.ts';

export type TransitionEvent = Pick<EventNote, 'type' | 'reason' | 'action' | 'note'>;

/**
 * The events for a change of a status: one for each condition that changes, none for conditions that still wait. If
 * only a count differs, there is no event.
 */
export function listTransitionEvents(
  before: readonly Condition[],
  after: readonly Condition[],
): readonly TransitionEvent[] {
  return after.flatMap((condition) => {
    const last = before.find(({ type }) => type === condition.type);
    if (condition.type === 'Warnings') return describeNewWarnings(before, after);
    const isSame = last?.status === condition.status && last.reason === condition.reason;
    return isSame ? [] : describeTransition(condition, last);
  });
}

/** Records the events for new conditions of a RealServer. */
export function recordTransitions(
  recorder: EventRecorder,
  realServer: RealServerResource,
  conditions: readonly Condition[],
): void {
  const { name, namespace, uid = '' } = realServer.metadata;
  const regarding = { apiVersion, kind: realServer.kind, name, namespace, uid };
  const before = storedConditions(realServer);
  for (const note of listTransitionEvents(before, conditions)) recorder.record({ regarding, ...note });
}

/**
 * The warnings that get no event, because they affect all VirtualServices at once, or come with the event of another
 * condition.
 */
const warningsWithoutEvent: readonly Reason[] = ['DirectorAbsent', 'ConntrackFull', 'PortDown'];

/**
 * Returns an event for each new warning, because `kubectl describe service` shows events but no conditions. Warnings
 * about a RealServer are left out, because it has its own events.
 */
function describeNewWarnings(
  before: readonly Condition[],
  after: readonly Condition[],
): readonly TransitionEvent[] {
  const skippedReasons = new Set([
    ...warningsWithoutEvent,
    ...readWarnings(before).map(({ reason }) => reason),
  ]);
  return readWarnings(after)
    .filter((warning) => !skippedReasons.has(warning.reason) && !isRealServerWarning(warning))
    .map(({ reason, message }) => ({ type: 'Warning', reason, action: 'Check', note: message }));
}

type ConditionType = AddressPoolConditionType | RealServerConditionType | VirtualServiceConditionType;

function describeTransition(condition: Condition, last: Condition | undefined): readonly TransitionEvent[] {
  const { status, reason, message: note } = condition;
  const isTrue = status === 'True';
  const subject = condition.type as ConditionType;
  switch (subject) {
    case 'Accepted':
      if (isTrue) return [{ type: 'Normal', reason: 'Accepted', action: 'Allocate', note }];
      // Waiting for an address is not an error.
      return [{ type: reason === 'AddressNotFree' ? 'Normal' : 'Warning', reason, action: 'Allocate', note }];
    case 'AddressAssigned':
      if (!isTrue) return [];
      return reason === 'OutsidePool'
        ? [{ type: 'Warning', reason, action: 'Allocate', note }]
        : [{ type: 'Normal', reason: 'AddressAssigned', action: 'Allocate', note }];
    case 'Programmed':
      if (isTrue) return [{ type: 'Normal', reason, action: 'Program', note }];
      return needsNoEvent(reason) ? [] : [{ type: 'Warning', reason, action: 'Program', note }];
    case 'RealServersAvailable':
      if (isTrue && isPartialFailure(reason))
        return [{ type: 'Warning', reason: 'RealServersFailing', action: 'Check', note }];
      if (isTrue) return [{ type: 'Normal', reason: 'RealServersAvailable', action: 'Resolve', note }];
      // A VirtualService that never had real servers is just new, which needs no warning.
      return last?.status === 'True'
        ? [{ type: 'Warning', reason: 'RealServersUnavailable', action: 'Resolve', note }]
        : [];
    case 'ClientsServed':
      return [{ type: 'Warning', reason, action: 'Check', note }];
    case 'AddressInUse':
      return [{ type: 'Warning', reason: 'AddressInUse', action: 'Announce', note }];
    case 'WeightsFromLoad':
      return reason === 'SlowerThanBefore' ? [{ type: 'Warning', reason, action: 'Weigh', note }] : [];
    case 'LoadSourcesAvailable':
      return [{ type: 'Warning', reason, action: 'Weigh', note }];
    case 'Misconfigured':
      return [{ type: 'Warning', reason, action: 'Resolve', note }];
    case 'OutsidePool':
      return [{ type: 'Warning', reason, action: 'Allocate', note }];
    case 'Ready':
    case 'Reconciling':
    case 'Stalled':
    case 'ResolvedEndpoints':
    case 'Healthy':
    case 'Warnings':
      return [];
    default:
      // The compiler asks here whether a new type deserves an event.
      subject satisfies never;
      return [];
  }
}

/** Clients are served, but not by all real servers. */
function isPartialFailure(reason: string): boolean {
  return reason === 'Degraded' || reason === 'HealthIgnored';
}

/**
 * Whether a reason of the condition Programmed needs no event. DirectorAbsent and Uninstalled affect all
 * VirtualServices at once, so the event is recorded on the Directors instead.
 */
function needsNoEvent(reason: string): boolean {
  return programmedReasonsWithoutEvent.has(reason);
}

const programmedReasonsWithoutEvent: ReadonlySet<string> = new Set([
  'DirectorsPending',
  'NoAddress',
  'NoDirectors',
  'AddressNotFree',
  'DirectorAbsent',
  'Uninstalled',
]);
