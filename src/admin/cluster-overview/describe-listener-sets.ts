/** ListenerSets, as their conditions describe them. */
import { objectKey, parseObjectKey } from '#base';
import { gatewayType, textOf, type ListenerSetRecord } from '#cluster';
import { isListenerSet } from '#gateway';
import type { ListenerSetOverview, ReportedProblem } from '#overview';
import {
  describeListeners,
  describeRoute,
  isFailed,
  parentRefTo,
  stateOfConditions,
} from './describe-routes.ts';
import { problemOf, stateOfProblems } from './findings.ts';
import type { RouteRecord } from './records.ts';

export interface DescribedListenerSet {
  readonly set: Omit<ListenerSetOverview, 'routes'>;
  /** All are warnings, because the Gateway and its other listeners are not affected. */
  readonly problems: readonly ReportedProblem[];
}

export function describeListenerSet(record: ListenerSetRecord): DescribedListenerSet {
  const { namespace, name, gateway, status } = record;
  const object = { kind: 'ListenerSet', namespace, name };
  const parent = gateway === undefined ? undefined : parentRefTo(gateway);
  // The condition Programmed is left out, because a listener that fails only that one repeats a problem of the Gateway.
  const listenerProblems = status.listeners.flatMap(({ name: listener, conditions }) => {
    const listenerState = stateOfConditions(conditions.filter(({ type }) => type !== 'Programmed'));
    const message = `Listener ${listener}: ${listenerState.message}`;
    return isFailed(listenerState)
      ? [problemOf('warning', object, { reason: listenerState.reason, message })]
      : [];
  });
  const rejections = status.conditions.filter(
    (condition) => condition.type === 'Accepted' && condition.status === 'False',
  );
  const problems =
    listenerProblems.length > 0
      ? listenerProblems
      : rejections.map((rejection) => problemOf('warning', object, rejection));
  // The CRD's default status has only unknown conditions.
  const setState = stateOfConditions(status.conditions.filter((condition) => condition.status !== 'Unknown'));
  return {
    set: {
      object,
      gateway: parent && { kind: parent.kind, namespace: parent.namespace, name: parent.name },
      listeners: describeListeners(record),
      ...(setState.state === 'Ready' ? stateOfProblems(problems, setState) : setState),
    },
    problems,
  };
}

/**
 * Describes a ListenerSet together with its routes, for a user who inspects the ListenerSet itself.
 * @param routes routes whose references to ListenerSets have not been replaced by references to Gateways
 */
export function describeListenerSetWithRoutes(
  record: ListenerSetRecord,
  routes: readonly RouteRecord[],
): ListenerSetOverview {
  const attachedRoutes = routes.filter(({ parentRefs }) =>
    parentRefs.some((parent) => isListenerSet(parent) && objectKey(parent) === objectKey(record)),
  );
  const parent = { kind: 'ListenerSet', namespace: record.namespace, name: record.name };
  return {
    ...describeListenerSet(record).set,
    routes: attachedRoutes.map((route) => describeRoute(route, parent).route),
  };
}

/** Replaces each reference to a known ListenerSet, in the spec and in the status, by one to its Gateway. */
export function resolveListenerSetRefs(
  route: RouteRecord,
  sets: ReadonlyMap<string, ListenerSetRecord>,
): RouteRecord {
  if (!route.parentRefs.some(isListenerSet)) return route;
  const replace = <Ref extends { kind?: unknown; namespace?: unknown; name?: unknown }>(ref: Ref): Ref => {
    const key = objectKey({ namespace: textOf(ref.namespace) ?? route.namespace, name: String(ref.name) });
    const gateway = ref.kind === 'ListenerSet' ? sets.get(key)?.gateway : undefined;
    return gateway === undefined ? ref : { ...ref, kind: gatewayType.kind, ...parseObjectKey(gateway) };
  };
  return {
    ...route,
    parentRefs: route.parentRefs.map(replace),
    parents: route.parents.map((parent) => ({ ...parent, parentRef: replace(parent.parentRef) })),
  };
}
