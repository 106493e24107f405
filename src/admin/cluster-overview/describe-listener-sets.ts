/** ListenerSets, as their conditions describe them. */
import { objectKey, parseObjectKey } from '#base';
import { gatewayType, textOf, type ListenerSetRecord } from '#cluster';
import { isListenerSet } from '#gateway';
import type { ListenerSetOverview, ReportedProblem } from '#overview';
import { describeListeners, describeRoute, isFailed, parentRefTo, stateOfPart } from './describe-routes.ts';
import { problemOf, stateOf } from './findings.ts';
import type { RouteRecord } from './records.ts';

export interface DescribedListenerSet {
  readonly set: Omit<ListenerSetOverview, 'routes'>;
  /** They are warnings, because the Gateway and its other listeners are not affected. */
  readonly problems: readonly ReportedProblem[];
}

export function describeListenerSet(record: ListenerSetRecord): DescribedListenerSet {
  const { namespace, name, gateway, status } = record;
  const object = { kind: 'ListenerSet', namespace, name };
  const parent = gateway === undefined ? undefined : parentRefTo(gateway);
  // A listener that is only not programmed repeats a problem of the Gateway.
  const ofListeners = status.listeners.flatMap(({ name: listener, conditions }) => {
    const own = stateOfPart(conditions.filter(({ type }) => type !== 'Programmed'));
    const message = `Listener ${listener}: ${own.message}`;
    return isFailed(own) ? [problemOf('warning', object, { reason: own.reason, message })] : [];
  });
  const rejections = status.conditions.filter((one) => one.type === 'Accepted' && one.status === 'False');
  const problems =
    ofListeners.length > 0 ? ofListeners : rejections.map((one) => problemOf('warning', object, one));
  // The CRD's default status has only unknown conditions.
  const explained = stateOfPart(status.conditions.filter((one) => one.status !== 'Unknown'));
  return {
    set: {
      object,
      gateway: parent && { kind: parent.kind, namespace: parent.namespace, name: parent.name },
      listeners: describeListeners(record),
      ...(explained.state === 'Ready' ? stateOf(problems, explained) : explained),
    },
    problems,
  };
}

/** @param routes as they were read, with their references to ListenerSets */
export function describeListenerSetAlone(
  record: ListenerSetRecord,
  routes: readonly RouteRecord[],
): ListenerSetOverview {
  const attached = routes.filter(({ parentRefs }) =>
    parentRefs.some((parent) => isListenerSet(parent) && objectKey(parent) === objectKey(record)),
  );
  const parent = { kind: 'ListenerSet', namespace: record.namespace, name: record.name };
  return {
    ...describeListenerSet(record).set,
    routes: attached.map((route) => describeRoute(route, parent).route),
  };
}

/** Replaces each reference to a known ListenerSet, in the spec and in the status, by one to its Gateway. */
export function withGatewaysOfSets(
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
