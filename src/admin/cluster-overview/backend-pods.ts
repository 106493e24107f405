import { formatObjectRef } from '#api';
import { compareText, objectKey } from '#base';
import { endpointSliceType, parseEndpointSlice, type EndpointSliceRecord } from '#cluster';
import type { BackendOverview, BackendPod, MissingData, RouteOverview } from '#overview';
import type { RouteRecord } from './records.ts';
import { listMissingData, type Watches } from './watches.ts';

export interface BackendPods {
  /** Returns the route with the pods of each of its backends. */
  readonly addPodsTo: (route: RouteOverview) => RouteOverview;
  /** Notes on what could not be read, for example because the user lacks a permission. */
  readonly gaps: readonly MissingData[];
}

/**
 * Reads the pods behind the backends of some routes from the EndpointSlices of their namespaces. A backend gets no pods
 * if its namespace could not be listed.
 */
export async function readBackendPods(
  watches: Watches,
  routes: readonly RouteRecord[],
): Promise<BackendPods> {
  const namespaces = new Set(
    routes.flatMap(({ services }) => [...services.values()].map((service) => service.namespace)),
  );
  const listings = await Promise.all(
    [...namespaces].map((namespace) => watches.read(endpointSliceType, parseEndpointSlice, { namespace })),
  );
  // `isListed` is false if the list request has not succeeded.
  const readNamespaces = new Set(
    listings.filter(({ isListed }) => isListed).map(({ namespace }) => namespace),
  );
  const slices = Map.groupBy(
    listings.flatMap(({ items }) => items),
    ({ namespace, serviceName }) => objectKey({ namespace, name: serviceName ?? '' }),
  );
  const records = new Map(routes.map((route) => [formatObjectRef(route), route]));
  const addPodsTo = (route: RouteOverview): RouteOverview => {
    const backendDetails = route.backends.map((name): BackendOverview => {
      const service = records.get(formatObjectRef(route.object))?.services.get(name);
      if (service === undefined || !readNamespaces.has(service.namespace)) return { name };
      return { name, pods: podsOf(slices.get(objectKey(service)) ?? []) };
    });
    return { ...route, backendDetails };
  };
  return { addPodsTo, gaps: listings.flatMap((listing) => listMissingData(listing, 'the pods of backends')) };
}

/** A dual-stack pod is in two slices, and is listed once. Pods that are not ready come first. */
function podsOf(slices: readonly EndpointSliceRecord[]): readonly BackendPod[] {
  const pods = new Map<string, BackendPod>();
  for (const { endpoints } of slices.toSorted((a, b) => compareText(b.addressType, a.addressType)))
    for (const { address, target, nodeName, isReady, isTerminating } of endpoints) {
      const state = isReady ? 'Ready' : isTerminating ? 'Terminating' : 'NotReady';
      pods.set(target?.name ?? address, { address, podName: target?.name, nodeName, state });
    }
  return [...pods]
    .toSorted(
      ([a, podA], [b, podB]) =>
        Number(podA.state === 'Ready') - Number(podB.state === 'Ready') || compareText(a, b),
    )
    .map(([, pod]) => pod);
}
