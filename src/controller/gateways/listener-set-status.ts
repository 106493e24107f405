import { objectKey, type Problem } from '#base';
import type { GatewayStatus, ListenerSetRecord, ListenerSetStatus } from '#cluster';
import { isListenerBroken, createListenerStatusOf, type GatewayStatusInput } from './gateway-status.ts';
import { falseCondition, trueCondition, withConditions } from './own-conditions.ts';

/**
 * Our name, which begins each message of the condition Accepted. Once the Gateway is gone, nothing else shows that we
 * wrote a ListenerSet's status.
 */
const author = 'lvs-operator';

/**
 * Returns a function that computes the status of a ListenerSet that names this Gateway.
 * @param gatewayStatus the Gateway's new status
 */
export function createListenerSetStatusOf(
  input: GatewayStatusInput,
  gatewayStatus: GatewayStatus,
): (set: ListenerSetRecord) => ListenerSetStatus {
  const { gateway, now } = input;
  const statusOf = createListenerStatusOf(input);
  // The `origin` of a listener names the ListenerSet that it comes from.
  const bySet = Map.groupBy(input.listeners, ({ listener: { origin } }) => origin && objectKey(origin.set));
  const isRejected = gatewayStatus.conditions.some(
    ({ type, status }) => type === 'Accepted' && status === 'False',
  );
  const parent = `Gateway ${objectKey(gateway)}`;
  return (set) => {
    const setListeners = bySet.get(objectKey(set));
    if (setListeners === undefined) {
      const message = `the allowedListeners of ${parent} do not admit namespace ${set.namespace}.`;
      return rejectedSetStatus(set, { reason: 'NotAllowed', message }, now);
    }
    if (isRejected)
      return rejectedSetStatus(
        set,
        { reason: 'ParentNotAccepted', message: `${parent} is not accepted.` },
        now,
      );
    const listeners = setListeners.map((attached) => statusOf(attached, set));
    const isBrokenByIndex = setListeners.map((attached) => isListenerBroken(attached, input));
    const validConditions = listeners
      .filter((_, index) => isBrokenByIndex[index] === false)
      .flatMap(({ conditions }) => conditions.filter(({ type }) => type === 'Programmed'));
    // As in a Gateway, the condition `Programmed` stays false while a new listener does not accept connections yet. A
    // broken listener, which a user must repair, is ignored for that condition.
    const programmed =
      validConditions.find(({ reason }) => reason === 'Pending') ??
      validConditions.find(({ status }) => status === 'True') ??
      validConditions[0];
    if (programmed === undefined) {
      const problem: Problem = {
        reason: 'ListenersNotValid',
        message: 'no listener is valid; see their conditions.',
      };
      return { ...rejectedSetStatus(set, problem, now), listeners };
    }
    const { type, status, reason, message } = programmed;
    const accepted = isBrokenByIndex.includes(true)
      ? trueCondition(
          'Accepted',
          'ListenersNotValid',
          `${author} serves only some of its listeners; see their conditions.`,
        )
      : trueCondition('Accepted', 'Accepted', `${author} serves its listeners.`);
    const desired = [accepted, { type, status, reason, message }];
    return { conditions: withConditions(set.status.conditions, desired, { ...set, now }), listeners };
  };
}

/** Returns the status of a ListenerSet whose Gateway does not exist, or undefined if we have never written one. */
export function orphanedSetStatus(set: ListenerSetRecord, now: string): ListenerSetStatus | undefined {
  const problem: Problem = {
    reason: 'ParentNotAccepted',
    message: 'its parentRef names no Gateway that exists.',
  };
  return isOurListenerSet(set) ? rejectedSetStatus(set, problem, now) : undefined;
}

/** Whether we have written its status. */
export function isOurListenerSet({ status }: ListenerSetRecord): boolean {
  return status.conditions.some(({ type, message }) => type === 'Accepted' && message.startsWith(author));
}

function rejectedSetStatus(
  { status, generation }: ListenerSetRecord,
  problem: Problem,
  now: string,
): ListenerSetStatus {
  const message = `${author} does not serve it: ${problem.message}`;
  const desired = ['Accepted', 'Programmed'].map((type) => falseCondition(type, problem.reason, message));
  return { conditions: withConditions(status.conditions, desired, { generation, now }), listeners: [] };
}
