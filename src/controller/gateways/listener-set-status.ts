import { objectKey, type Problem } from '#base';
import type { GatewayStatus, ListenerSetRecord, ListenerSetStatus } from '#cluster';
import { isSilent, listenerStatuses, type GatewayStatusInput } from './gateway-status.ts';
import { fails, holds, withConditions } from './own-conditions.ts';

/** Begins each message of the condition Accepted. Without the Gateway, nothing else tells that a status is ours. */
const author = 'lvs-operator';

/**
 * Returns a function that computes the status of a ListenerSet that names this Gateway.
 * @param ofGateway the Gateway's new status
 */
export function listenerSetStatuses(
  input: GatewayStatusInput,
  ofGateway: GatewayStatus,
): (set: ListenerSetRecord) => ListenerSetStatus {
  const { gateway, now } = input;
  const statusOf = listenerStatuses(input);
  const bySet = Map.groupBy(input.listeners, ({ listener: { origin } }) => origin && objectKey(origin.set));
  const isRejected = ofGateway.conditions.some(
    ({ type, status }) => type === 'Accepted' && status === 'False',
  );
  const parent = `Gateway ${objectKey(gateway)}`;
  return (set) => {
    const own = bySet.get(objectKey(set));
    if (own === undefined) {
      const message = `the allowedListeners of ${parent} do not admit namespace ${set.namespace}.`;
      return rejected(set, { reason: 'NotAllowed', message }, now);
    }
    if (isRejected)
      return rejected(set, { reason: 'ParentNotAccepted', message: `${parent} is not accepted.` }, now);
    const listeners = own.map((attached) => statusOf(attached, set));
    const areSilent = own.map((attached) => isSilent(attached, input));
    const ofValid = listeners
      .filter((_, index) => areSilent[index] === false)
      .flatMap(({ conditions }) => conditions.filter(({ type }) => type === 'Programmed'));
    // As in a Gateway, a new listener holds back the condition, and one that needs a repair does not.
    const programmed =
      ofValid.find(({ reason }) => reason === 'Pending') ??
      ofValid.find(({ status }) => status === 'True') ??
      ofValid[0];
    if (programmed === undefined) {
      const problem: Problem = {
        reason: 'ListenersNotValid',
        message: 'no listener is valid; see their conditions.',
      };
      return { ...rejected(set, problem, now), listeners };
    }
    const { type, status, reason, message } = programmed;
    const accepted = areSilent.includes(true)
      ? holds(
          'Accepted',
          'ListenersNotValid',
          `${author} serves only some of its listeners; see their conditions.`,
        )
      : holds('Accepted', 'Accepted', `${author} serves its listeners.`);
    const desired = [accepted, { type, status, reason, message }];
    return { conditions: withConditions(set.status.conditions, desired, { ...set, now }), listeners };
  };
}

/** Returns the status of a ListenerSet whose Gateway does not exist, or undefined if we have never written one. */
export function withoutParent(set: ListenerSetRecord, now: string): ListenerSetStatus | undefined {
  const problem: Problem = {
    reason: 'ParentNotAccepted',
    message: 'its parentRef names no Gateway that exists.',
  };
  return isOurListenerSet(set) ? rejected(set, problem, now) : undefined;
}

/** Whether we have written its status. */
export function isOurListenerSet({ status }: ListenerSetRecord): boolean {
  return status.conditions.some(({ type, message }) => type === 'Accepted' && message.startsWith(author));
}

function rejected(
  { status, generation }: ListenerSetRecord,
  problem: Problem,
  now: string,
): ListenerSetStatus {
  const message = `${author} does not serve it: ${problem.message}`;
  const desired = ['Accepted', 'Programmed'].map((type) => fails(type, problem.reason, message));
  return { conditions: withConditions(status.conditions, desired, { generation, now }), listeners: [] };
}
