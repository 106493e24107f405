/**
 * The listeners of a ListenerSet are added to the record of its Gateway, so the code for ports, attachment and quotas
 * treats them like the Gateway's own. The Gateway's reconcile also writes the statuses of its ListenerSets.
 */
import { isSameList, memoizeWith, objectKey } from '#base';
import type { GatewayRecord, ListenerSetRecord } from '#cluster';
import { admitsNamespace, type LabelsOf } from './attachment.ts';
import { compareAge } from './compare-age.ts';

/**
 * Returns a Gateway that also has the listeners of the ListenerSets that it allows, after its own and oldest first. The
 * result is memoized, so the same inputs return the identical object.
 * @param listenerSets the ListenerSets that name the Gateway
 */
export function withListenerSets(
  gateway: GatewayRecord,
  listenerSets: readonly ListenerSetRecord[],
  labelsOf: LabelsOf,
): GatewayRecord {
  const sets = listenerSets
    .filter(({ namespace }) =>
      admitsNamespace(gateway.allowedListeners, namespace, gateway.namespace, labelsOf),
    )
    .toSorted(compareAge);
  return sets.length === 0 ? gateway : addListeners(gateway, sets);
}

const addListeners = memoizeWith(
  (gateway: GatewayRecord, sets: readonly ListenerSetRecord[]): GatewayRecord => {
    const added = sets.flatMap((set) =>
      set.listeners.map((listener) => ({
        ...listener,
        name: `${objectKey(set)}/${listener.name}`,
        origin: { set, name: listener.name },
      })),
    );
    return { ...gateway, listeners: [...gateway.listeners, ...added] };
  },
  isSameList,
);

/**
 * Returns a ListenerSet whose status has only the condition `Accepted`, so that other changes of the status cause no
 * work. The check of a Gateway's quotas needs that condition's `observedGeneration` to tell whether the ListenerSet was
 * edited. Other readers need nothing of the status.
 */
export function listenerSetOutline(set: ListenerSetRecord): ListenerSetRecord {
  const conditions = set.status.conditions.filter(({ type }) => type === 'Accepted');
  return { ...set, status: { conditions, listeners: [] } };
}
