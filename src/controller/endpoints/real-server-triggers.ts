import { matchesLabels, type RealServerResource } from '#api';
import { isEqualJson, objectKey } from '#base';
import { labelIndexValue, type EndpointSliceRecord, type NodeRecord, type PodRecord } from '#cluster';
import { beforeAndAfterOf } from '#kube';
import { anyPodIndexKey, type EndpointStores } from '../stores/indexes.ts';
import { needsSameEndpoints, hasServingEndpoints, areAllServersDown } from './virtual-service-needs.ts';

/**
 * Calls `enqueue` for every RealServer now, and later for each one that a change may affect. The indexes are read for
 * the object both before and after the change, because a pod that loses a label affects the RealServers that selected
 * it. Changes of RealServerSlices are not watched here: `SliceView` reports them, because it can tell the controller's
 * own writes from those of others.
 *
 * @param isOwnStatusWrite whether a change of a RealServer is only the controller's own write of its status, and so
 * needs no reconcile
 * @returns a function that unsubscribes
 */
export function watchRealServerTriggers(
  stores: EndpointStores,
  enqueue: (key: string) => void,
  isOwnStatusWrite: (before: RealServerResource, after: RealServerResource) => boolean = () => false,
): () => void {
  const { pods, endpointSlices, realServers, virtualServices, nodes, servicePorts } = stores;
  const enqueueAll = (keys: Iterable<string>): void => {
    for (const key of keys) enqueue(key);
  };
  const subscriptions = [
    realServers.subscribe((change) => {
      if (change.kind === 'changed' && isOwnStatusWrite(change.before, change.after)) return;
      if (change.kind !== 'listed') enqueue(change.key);
    }),
    virtualServices.subscribe((change) => {
      if (change.kind === 'listed') return;
      const isSame =
        change.kind === 'changed' &&
        needsSameEndpoints(change.before, change.after) &&
        hasServingEndpoints(change.before) === hasServingEndpoints(change.after) &&
        areAllServersDown(change.before) === areAllServersDown(change.after);
      if (!isSame) enqueueAll(keysOfVirtualService(stores, change.key));
    }),
    pods.subscribe((change) => {
      if (change.kind === 'changed' && isEqualJson(change.before, change.after)) return;
      for (const pod of beforeAndAfterOf(change)) enqueueAll(keysOfPod(stores, pod));
    }),
    endpointSlices.subscribe((change) => {
      for (const slice of beforeAndAfterOf(change)) enqueueAll(keysOfService(stores, slice));
    }),
    servicePorts.subscribe((change) => {
      if (change.kind === 'changed' && isEqualJson(change.before, change.after)) return;
      for (const { namespace, name } of beforeAndAfterOf(change))
        enqueueAll(keysOfService(stores, { namespace, serviceName: name }));
    }),
    nodes.subscribe((change) => {
      const [before, after] =
        change.kind === 'changed' ? [change.before, change.after] : [undefined, ...beforeAndAfterOf(change)];
      if (after === undefined) return;
      // `annotationWarning` is about an annotation of ours on the node that has no effect. The statuses of the
      // RealServers report it.
      const isUnchanged =
        hasSameDrainState(before, after) &&
        before?.annotationWarning?.message === after.annotationWarning?.message;
      if (!isUnchanged) enqueueAll(keysOnNode(stores, after.name));
    }),
  ];
  enqueueAll([...realServers.keys(), ...realServers.malformed.keys()]);
  return () => {
    for (const unsubscribe of subscriptions) unsubscribe();
  };
}

/** The RealServers that a pod affects: those that select it, and those that list its address as a static one. */
export function keysOfPod(stores: EndpointStores, pod: PodRecord): ReadonlySet<string> {
  const { realServers, endpointSlices } = stores;
  const { namespace, name, labels, ips } = pod;
  const indexKeys = [
    ...Object.entries(labels).map(([key, value]) => labelIndexValue(namespace, key, value)),
    // The index has each selector under a label that it requires, or under `anyPodIndexKey` if it requires none.
    anyPodIndexKey(namespace),
  ];
  const keys = new Set<string>();
  for (const indexKey of indexKeys) {
    for (const { metadata, spec } of realServers.byIndex('selector', indexKey)) {
      if (spec.podSelector !== undefined && matchesLabels(spec.podSelector, labels)) {
        keys.add(objectKey(metadata));
      }
    }
  }
  const slices = [
    ...endpointSlices.byIndex('pod', objectKey({ namespace, name })),
    ...ips.flatMap((ip) => endpointSlices.byIndex('address', ip)),
  ];
  for (const slice of slices) for (const key of keysOfService(stores, slice)) keys.add(key);
  for (const ip of ips) {
    for (const { metadata } of realServers.byIndex('address', ip)) keys.add(objectKey(metadata));
  }
  return keys;
}

/**
 * Whether a node is drained and cordoned as before. `before` is undefined for a node that is new or gone, which is
 * compared with an undrained one.
 */
function hasSameDrainState(before: NodeRecord | undefined, after: NodeRecord): boolean {
  const { isDraining = false, isUnschedulable = false } = before ?? {};
  return isDraining === after.isDraining && isUnschedulable === after.isUnschedulable;
}

/**
 * Returns the RealServers that have endpoints on a node. It scans all pods without an index, because nodes are rarely
 * drained.
 */
function keysOnNode(stores: EndpointStores, nodeName: string): ReadonlySet<string> {
  const keys = new Set<string>();
  for (const pod of stores.pods.values()) {
    if (pod.nodeName === nodeName) for (const key of keysOfPod(stores, pod)) keys.add(key);
  }
  for (const slice of stores.endpointSlices.values()) {
    if (slice.endpoints.some((endpoint) => endpoint.nodeName === nodeName))
      for (const key of keysOfService(stores, slice)) keys.add(key);
  }
  return keys;
}

function keysOfService(
  { realServers }: EndpointStores,
  { namespace, serviceName }: Pick<EndpointSliceRecord, 'namespace' | 'serviceName'>,
): readonly string[] {
  if (serviceName === undefined) return [];
  return realServers
    .byIndex('service', objectKey({ namespace, name: serviceName }))
    .map(({ metadata }) => objectKey(metadata));
}

function keysOfVirtualService({ realServers }: EndpointStores, virtualServiceKey: string): readonly string[] {
  return realServers.byIndex('virtualService', virtualServiceKey).map(({ metadata }) => objectKey(metadata));
}
