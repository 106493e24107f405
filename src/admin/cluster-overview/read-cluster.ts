import { apiGroup } from '#api';
import { LvsError } from '#base';
import {
  addressPoolType,
  directorType,
  gatewayClassType,
  gatewayType,
  grpcRouteType,
  httpRouteType,
  ingressClassType,
  ingressType,
  listenerSetType,
  loadBalancerServiceSelector,
  parseGateway,
  parseGatewayClass,
  parseIngress,
  parseIngressClass,
  parseListenerSet,
  parseService,
  realServerType,
  serviceType,
  tcpRouteType,
  tlsRouteType,
  udpRouteType,
  virtualServiceType,
  type ClusterConnection,
} from '#cluster';
import { ingressController } from '#gateway';
import { isKubeError, leaseType, type KubeObject, type ResourceType } from '#kube';
import type { OverviewQuery } from '#overview';
import {
  readDirector,
  readEvent,
  readLease,
  readPool,
  readRealServer,
  readRoute,
  readVirtualService,
} from './records.ts';
import type { Listing, Watches } from './watches.ts';

const eventType: ResourceType = {
  group: '',
  version: 'v1',
  plural: 'events',
  kind: 'Event',
  isNamespaced: true,
};
const routeTypes = [httpRouteType, grpcRouteType, tlsRouteType, tcpRouteType, udpRouteType];

/** Where the controller is. Without a namespace, it is searched for. */
export interface ControllerLocation {
  readonly controllerNamespace: string | undefined;
  readonly leaseName: string;
}

/**
 * The controller's namespace in the documented installation. It is tried if the user may not list Leases in all
 * namespaces.
 */
export const usualNamespace = 'lvs-system';

export type ClusterObjects = Awaited<ReturnType<typeof readCluster>>;

/** Reads every kind that the overview shows. `focus` is the object that the user inspects, if any. */
export async function readCluster(
  watches: Watches,
  { namespace, focus }: OverviewQuery,
  location: ControllerLocation & { readonly hasGatewayApi: boolean },
) {
  const [virtualServices, realServers, services, directors, pools, events, leases, gatewayApi] =
    await Promise.all([
      watches.read(virtualServiceType, readVirtualService, { namespace }),
      watches.read(realServerType, readRealServer, { namespace }),
      watches.read(serviceType, parseService, { ...loadBalancerServiceSelector, namespace }),
      watches.read(directorType, readDirector),
      watches.read(addressPoolType, readPool),
      readEvents(watches, namespace, focus?.kind === gatewayType.kind),
      readLeases(watches, location),
      location.hasGatewayApi ? readGatewayApi(watches, namespace, focus?.kind) : undefined,
    ]);
  return { virtualServices, realServers, services, directors, pools, events, leases, gatewayApi };
}

/**
 * Reads the controller's events.
 * @param tryAllNamespaces is set for a Gateway, because Ingresses of any namespace may use it, and report their
 * problems only as events
 */
export async function readEvents(watches: Watches, namespace: string | undefined, tryAllNamespaces: boolean) {
  const fieldSelector = `reportingComponent=${apiGroup}/controller`;
  const all = tryAllNamespaces ? await watches.read(eventType, readEvent, { fieldSelector }) : undefined;
  // `isListed` is false if no list request has succeeded, as when the user lacks the permission.
  return all?.isListed === true ? all : watches.read(eventType, readEvent, { namespace, fieldSelector });
}

async function readLeases(watches: Watches, { controllerNamespace, leaseName }: ControllerLocation) {
  const read = (namespace: string | undefined) =>
    watches.read(leaseType, readLease, { namespace, fieldSelector: `metadata.name=${leaseName}` });
  const leases = await read(controllerNamespace);
  if (!isForbidden(leases) || controllerNamespace !== undefined) return leases;
  const usualLeases = await read(usualNamespace);
  return usualLeases.items.length > 0 ? usualLeases : leases;
}

/**
 * Reads the objects of the Gateway API and the Ingresses.
 * @param inspectedKind the kind of the object that the user inspects, if any
 */
export async function readGatewayApi(
  watches: Watches,
  namespace: string | undefined,
  inspectedKind: string | undefined,
) {
  // Objects of any namespace may attach to a Gateway or a ListenerSet.
  const isParentInspected = inspectedKind === gatewayType.kind || inspectedKind === listenerSetType.kind;
  const read = async <T>(
    type: ResourceType,
    parse: (object: KubeObject) => T,
    tryAllNamespaces = isParentInspected,
  ) => {
    const all = tryAllNamespaces ? await watches.read(type, parse, {}) : undefined;
    return all?.isListed === true ? all : watches.read(type, parse, { namespace });
  };
  const [gateways, classes, routes, listenerSets, ingressClasses] = await Promise.all([
    watches.read(gatewayType, parseGateway, { namespace }),
    watches.read(gatewayClassType, parseGatewayClass),
    Promise.all(routeTypes.map((type) => read(type, readRoute))),
    read(listenerSetType, parseListenerSet, isParentInspected || inspectedKind?.endsWith('Route') === true),
    watches.read(ingressClassType, parseIngressClass),
  ]);
  const mayHaveOurClass =
    !ingressClasses.isListed ||
    ingressClasses.items.some(({ controller }) => controller === ingressController);
  const ingresses =
    mayHaveOurClass || inspectedKind === ingressType.kind ? await read(ingressType, parseIngress) : undefined;
  return { gateways, classes, routes, listenerSets, ingressClasses, ingresses };
}

export function isForbidden({ failure }: Listing<unknown>): boolean {
  return failure?.kind === 'Forbidden';
}

/**
 * Finds out by API discovery, which every user may read, whether our CRDs and the Gateway API are installed. A list
 * request would not do, because the API server responds with Forbidden before it would respond with NotFound.
 * @throws LvsError if the API server cannot be used, or lacks our kinds
 */
export async function discoverKinds(
  connection: ClusterConnection,
  cluster: string,
): Promise<{ readonly hasGatewayApi: boolean }> {
  // This reads the credentials first, because a login may take longer than a request is allowed to.
  await connection.serverAddress();
  const [isInstalled, hasGatewayApi] = await Promise.all(
    [apiGroup, gatewayType.group].map((group) => hasGroup(connection, group, cluster)),
  );
  if (isInstalled === true) return { hasGatewayApi: hasGatewayApi === true };
  throw new LvsError(
    'LVS_KUBE_NOT_FOUND',
    `lvs-operator is not installed in ${cluster}: it has no API group ${apiGroup}.`,
    {
      hint: 'Install the chart, or choose another cluster with --context.',
    },
  );
}

async function hasGroup({ client }: ClusterConnection, group: string, cluster: string): Promise<boolean> {
  try {
    await client.transport.request({ method: 'GET', path: `/apis/${group}`, timeoutMs: 15_000 });
    return true;
  } catch (cause) {
    if (!isKubeError(cause)) throw cause;
    if (cause.code === 'LVS_KUBE_NOT_FOUND') return false;
    const [problem, hint] =
      cause.code === 'LVS_KUBE_DENIED'
        ? ['rejects your credentials', 'Log in again.']
        : ['cannot be reached', 'Check the context, and try "kubectl version".'];
    throw new LvsError(cause.code, `The API server of ${cluster} ${problem}: ${cause.answer}.`, {
      cause,
      hint,
    });
  }
}
