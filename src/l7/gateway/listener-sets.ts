/**
 * A ListenerSet's listeners join their Gateway's record, so ports, attachment and quotas have no second path. The
 * Gateway's reconcile also writes the statuses of its ListenerSets.
 */
import { isSameList, memoizeWith, objectKey } from '#base';
import type { GatewayRecord, ListenerSetRecord } from '#cluster';
import { admitsNamespace, type LabelsOf } from './attachment.ts';
import { compareAge } from './compare-age.ts';

/**
 * Returns a Gateway that also has the listeners of the ListenerSets that it allows, after its own and oldest first.
 * The same objects give the same object.
 * @param all the ListenerSets that name the Gateway
 */
export function withListenerSets(
  gateway: GatewayRecord,
  all: readonly ListenerSetRecord[],
  labelsOf: LabelsOf,
): GatewayRecord {
  const sets = all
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

/** A ListenerSet as others read it. Of its status, only the generation matters, for the quotas. */
export function listenerSetOutline(set: ListenerSetRecord): ListenerSetRecord {
  const conditions = set.status.conditions.filter(({ type }) => type === 'Accepted');
  return { ...set, status: { conditions, listeners: [] } };
}
