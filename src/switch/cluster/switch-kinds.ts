import type { AddressPoolResource, BalancingPolicyResource } from '../../api/index.ts';
import { isSameList } from '../../base/index.ts';
import type { Logger } from '../../base/index.ts';
import {
  addressPoolType,
  backendTlsPolicyType,
  balancingPolicyType,
  configMapType,
  endpointSliceIndexes,
  endpointSliceType,
  gatewayClassType,
  gatewayType,
  grpcRouteType,
  httpRouteType,
  livePods,
  namespaceType,
  nodeType,
  parseBackendTlsPolicy,
  parseEndpointSlice,
  parseGateway,
  parseGatewayClass,
  parseGrpcRoute,
  parseHttpRoute,
  parseNamespace,
  parseNode,
  parseReferenceGrant,
  parserOf,
  parseServicePorts,
  parseSwitchService,
  parseTlsRoute,
  podIndexes,
  podParser,
  podType,
  referenceGrantType,
  serviceType,
  switchServices,
  tlsRouteType,
  watchKind,
} from '../../cluster/index.ts';
import type {
  BackendTlsPolicyRecord,
  ClusterConnection,
  EndpointSliceIndex,
  EndpointSliceRecord,
  GatewayClassRecord,
  GatewayRecord,
  HttpRoute,
  NamespaceRecord,
  NodeRecord,
  PodRecord,
  ReferenceGrantRecord,
  ServicePortsRecord,
  SwitchServiceRecord,
  TlsRoute,
  WatchedKind,
} from '../../cluster/index.ts';
import type { ResourceType } from '../../kube/index.ts';

type RouteIndex = 'gateway' | 'service';

/** What a switch needs to know of a cluster. It writes nothing there. */
export interface SwitchKinds {
  readonly gatewayClasses: WatchedKind<GatewayClassRecord>;
  readonly gateways: WatchedKind<GatewayRecord, 'namespace'>;
  readonly httpRoutes: WatchedKind<HttpRoute, RouteIndex>;
  readonly grpcRoutes: WatchedKind<HttpRoute, RouteIndex>;
  readonly backendTlsPolicies: WatchedKind<BackendTlsPolicyRecord, 'service'>;
  readonly tlsRoutes: WatchedKind<TlsRoute, RouteIndex>;
  readonly referenceGrants: WatchedKind<ReferenceGrantRecord, 'namespace'>;
  readonly services: WatchedKind<ServicePortsRecord>;
  readonly endpointSlices: WatchedKind<EndpointSliceRecord, EndpointSliceIndex>;
  /** Whether an endpoint is the pod that its slice says. */
  readonly pods: WatchedKind<PodRecord, 'address'>;
  /** Whether a person takes one out of service. */
  readonly nodes: WatchedKind<NodeRecord>;
  readonly namespaces: WatchedKind<NamespaceRecord>;
  readonly addressPools: WatchedKind<AddressPoolResource>;
  readonly balancingPolicies: WatchedKind<BalancingPolicyResource>;
  /** By which the controller tells where the clients of each Gateway arrive. */
  readonly switchServices: WatchedKind<SwitchServiceRecord>;
}

const indexes = {
  gateway: ({ parentRefs }: HttpRoute | TlsRoute) => keysOf(parentRefs),
  service: ({ backendRefs }: HttpRoute | TlsRoute) => keysOf(backendRefs),
};

/** @param namespace of the switches */
export function watchSwitchKinds(
  connection: ClusterConnection,
  logger: Logger,
  namespace: string,
): SwitchKinds {
  const basics = (type: ResourceType) => ({ connection, type, logger });
  /** Of the Gateway API, which may be installed later. */
  const optional = (type: ResourceType) => ({ ...basics(type), isOptional: true });
  return {
    gatewayClasses: watchKind({ ...optional(gatewayClassType), parse: parseGatewayClass }),
    gateways: watchKind({
      ...optional(gatewayType),
      parse: parseGateway,
      indexes: { namespace: ({ namespace }: GatewayRecord) => [namespace] },
    }),
    httpRoutes: watchKind({ ...optional(httpRouteType), parse: parseHttpRoute, indexes }),
    grpcRoutes: watchKind({ ...optional(grpcRouteType), parse: parseGrpcRoute, indexes }),
    backendTlsPolicies: watchKind({
      ...optional(backendTlsPolicyType),
      parse: parseBackendTlsPolicy,
      indexes: { service: servicesOfPolicy },
    }),
    tlsRoutes: watchKind({ ...optional(tlsRouteType), parse: parseTlsRoute, indexes }),
    referenceGrants: watchKind({
      ...optional(referenceGrantType),
      parse: parseReferenceGrant,
      indexes: { namespace: (grant: ReferenceGrantRecord) => [grant.namespace] },
    }),
    services: watchKind({ ...basics(serviceType), parse: parseServicePorts }),
    endpointSlices: watchKind({
      ...basics(endpointSliceType),
      parse: parseEndpointSlice,
      indexes: endpointSliceIndexes,
    }),
    pods: watchKind({
      ...basics(podType),
      ...livePods,
      parse: podParser(),
      indexes: { address: podIndexes.address },
    }),
    nodes: watchKind({ ...basics(nodeType), parse: parseNode }),
    namespaces: watchKind({ ...basics(namespaceType), parse: parseNamespace }),
    addressPools: watchKind({ ...basics(addressPoolType), parse: parserOf('AddressPool') }),
    balancingPolicies: watchKind({ ...basics(balancingPolicyType), parse: parserOf('BalancingPolicy') }),
    switchServices: watchKind({
      ...basics(serviceType),
      ...switchServices(namespace),
      parse: parseSwitchService,
    }),
  };
}

export function listKinds(kinds: SwitchKinds): readonly WatchedKind<unknown>[] {
  return Object.values(kinds) as WatchedKind<unknown>[];
}

/**
 * Calls the listener with each change that could matter. Pods of other Services come and go all the time.
 * @returns a function that ends it
 */
export function followSwitchKinds(kinds: SwitchKinds, onChange: () => void): () => void {
  const isUsed = (service: string) => isBackend(service, kinds);
  const { services, endpointSlices, pods, nodes, ...others } = kinds;
  const unsubscribe = [
    services.store.subscribe((change) => {
      if (change.kind === 'listed' || isUsed(change.key)) onChange();
    }),
    endpointSlices.store.subscribe((change) => {
      const slice = 'after' in change ? change.after : 'before' in change ? change.before : undefined;
      if (slice === undefined || isUsed(`${slice.namespace}/${slice.serviceName}`)) onChange();
    }),
    pods.store.subscribe((change) => {
      if (change.kind === 'listed') return onChange();
      const isSame = change.kind === 'changed' && isSameList(change.before.ips, change.after.ips);
      const slices = isSame ? [] : endpointSlices.store.byIndex('pod', change.key);
      if (slices.some(({ namespace, serviceName }) => isUsed(`${namespace}/${serviceName}`))) onChange();
    }),
    nodes.store.subscribe((change) => {
      // Each node writes its status every few minutes.
      const isSame =
        change.kind === 'changed' &&
        change.before.isDraining === change.after.isDraining &&
        change.before.isUnschedulable === change.after.isUnschedulable;
      if (!isSame) onChange();
    }),
    ...Object.values(others).map(({ store }) => store.subscribe(onChange)),
  ];
  return () => {
    for (const end of unsubscribe) end();
  };
}

function keysOf(refs: readonly { readonly namespace: string; readonly name: string }[]): readonly string[] {
  return [...new Set(refs.map(({ namespace, name }) => `${namespace}/${name}`))];
}

/** The Services that a BackendTLSPolicy names. */
function servicesOfPolicy({ namespace, targets }: BackendTlsPolicyRecord): readonly string[] {
  return [...new Set(targets.map(({ name }) => `${namespace}/${name}`))];
}

function isBackend(service: string, { httpRoutes, grpcRoutes, tlsRoutes }: SwitchKinds): boolean {
  return [httpRoutes, grpcRoutes, tlsRoutes].some(
    ({ store }) => store.byIndex('service', service).length > 0,
  );
}

/** The ConfigMaps by which the pods of routes prove who they are, as `namespace/name`. */
export function findAuthorities(kinds: SwitchKinds): ReadonlySet<string> {
  const policies = [...kinds.backendTlsPolicies.store.values()].filter((policy) =>
    servicesOfPolicy(policy).some((service) => isBackend(service, kinds)),
  );
  return new Set(
    policies.flatMap(({ namespace, authorityRefs }) =>
      authorityRefs.flatMap(({ group, kind, name }) =>
        group === configMapType.group && kind === configMapType.kind ? [`${namespace}/${name}`] : [],
      ),
    ),
  );
}
