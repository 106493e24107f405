/** Turns manifests into the records that a cluster's watches give. A RealServer becomes the Service of its name. */
import {
  apiGroup,
  listExternalAuth,
  type RealServerResource,
  type RequestRoute,
  type TlsRouteResource,
  type VirtualServiceResource,
} from '#api';
import { compareText, objectKey, type ListChanges } from '#base';
import {
  gatewayType,
  listRefs,
  makeQuotas,
  parseBackendRef,
  parseBackendTlsPolicy,
  parseGateway,
  parseGatewayClass,
  parseGatewayRoute,
  parseListenerSet,
  parseReferenceGrant,
  parseServicePorts,
  serviceType,
  type BackendRef,
  type BackendTlsPolicyRecord,
  type GatewayClassRecord,
  type GatewayRecord,
  type HttpRoute,
  type ListenerSetRecord,
  type ParentRef,
  type ReferenceGrantRecord,
  type ServicePortsRecord,
  type TlsRoute,
} from '#cluster';
import { isListenerSet, withListenerSets, joinIngresses } from '#gateway';
import type { KubeObject } from '#kube';
import type { GroupedResources } from '#manifests';
import { listIngresses, type FolderIngress } from './folder-ingresses.ts';

export type Route = HttpRoute | TlsRoute;

type RouteResource = RequestRoute | TlsRouteResource;

/** Maps are by `namespace/name`. The routes and their RealServers can change. */
export class FolderRecords {
  /** Sorted by name, which is also their precedence for contested ports. */
  readonly gateways: ReadonlyMap<string, GatewayRecord>;
  readonly listenerSets: ReadonlyMap<string, ListenerSetRecord>;
  readonly labelsOf: (namespace: string) => Readonly<Record<string, string>> | undefined;
  readonly grants: readonly ReferenceGrantRecord[];
  readonly tlsPolicies: readonly BackendTlsPolicyRecord[];
  /** By name. */
  readonly gatewayClasses: ReadonlyMap<string, GatewayClassRecord>;
  readonly ingresses: readonly FolderIngress[];
  /** The backends of all Ingresses, by RealServer. */
  readonly ingressBackends: ReadonlyMap<string, readonly BackendRef[]>;
  /** By the key of their implicit Gateway. */
  readonly #virtualServices: ReadonlyMap<string, VirtualServiceResource>;
  readonly #byNamespace: ReadonlyMap<string, readonly VirtualServiceResource[]>;
  readonly #implicitGateways = new Map<string, GatewayRecord>();
  readonly #realServers: Map<string, RealServerResource>;
  readonly #externalServices: ReadonlyMap<string, ServicePortsRecord>;
  readonly #routes = new Map<RouteResource, Route>();
  /** The routes that name each RealServer. */
  readonly #users = new Map<string, Set<RouteResource>>();
  readonly #services = new Map<string, ServicePortsRecord | undefined>();

  constructor(resources: GroupedResources) {
    const labels = new Map(resources.namespaces.map(({ metadata }) => [metadata.name, metadata.labels]));
    // The API server gives each namespace this label. A namespace with an unreadable manifest matches no selector.
    this.labelsOf = (name) =>
      !labels.has(name) && resources.unreadableNamespaces.includes(name)
        ? undefined
        : { ...labels.get(name), 'kubernetes.io/metadata.name': name };
    this.listenerSets = byKey(resources.listenerSets.map(asObject).map(parseListenerSet));
    const sets = Map.groupBy(this.listenerSets.values(), ({ gateway }) => gateway);
    const quotas = makeQuotas(() => Infinity);
    this.gateways = byKey(
      byName(resources.gateways.map(asObject).map(parseGateway)).map((gateway) =>
        // Session cookies would be derived from the uid, which only some copies of a file have.
        withListenerSets({ ...gateway, quotas, uid: '' }, sets.get(objectKey(gateway)) ?? [], this.labelsOf),
      ),
    );
    this.grants = resources.referenceGrants
      .map(asObject)
      .map(parseReferenceGrant)
      .map((grant) => ({ ...grant, to: grant.to.map(asService) }));
    this.tlsPolicies = resources.backendTlsPolicies
      .map(asObject)
      .map(parseBackendTlsPolicy)
      .map((policy) => ({ ...policy, targets: policy.targets.map(asService) }));
    this.gatewayClasses = new Map(
      resources.gatewayClasses.map((one) => [one.metadata.name, parseGatewayClass(asObject(one))]),
    );
    this.#virtualServices = new Map(
      resources.virtualServices.map((one) => [
        objectKey({ namespace: one.metadata.namespace, name: implicitName(one.metadata.name) }),
        one,
      ]),
    );
    this.#byNamespace = Map.groupBy(resources.virtualServices, ({ metadata }) => metadata.namespace);
    this.#realServers = new Map(resources.realServers.map((one) => [objectKey(one.metadata), one]));
    this.#externalServices = byKey(resources.externalServices.map(asObject).map(parseServicePorts));
    this.ingresses = listIngresses(resources, (key) => this.snatRemedyOf(key));
    this.ingressBackends = Map.groupBy(
      this.listIngressRoutes().flatMap(({ backendRefs }) => backendRefs),
      objectKey,
    );
    for (const route of [...resources.httpRoutes, ...resources.tlsRoutes]) this.#add(route);
  }

  /** Lists the routes in the order of their names. */
  listRoutes(): readonly Route[] {
    return byName([...this.#routes.values()]);
  }

  listIngressRoutes(): readonly HttpRoute[] {
    const all = this.ingresses.flatMap(({ routes }) => routes);
    return joinIngresses(all, { gateway: (key) => this.gateways.get(key), labelsOf: this.labelsOf });
  }

  get realServers(): ReadonlyMap<string, RealServerResource> {
    return this.#realServers;
  }

  /** Returns the key of the Gateway that a route names, also by way of a ListenerSet. */
  gatewayKeyOf(parent: ParentRef): string {
    const key = objectKey(parent);
    return isListenerSet(parent) ? (this.listenerSets.get(key)?.gateway ?? '') : key;
  }

  /** A Gateway represents each VirtualService that routes name as a parent. No real Gateway can have such a name. */
  parent(key: string): GatewayRecord | undefined {
    const virtualService = this.#virtualServices.get(key);
    if (virtualService === undefined) return this.gateways.get(key);
    const gateway = this.#implicitGateways.get(key) ?? implicitGateway(virtualService);
    this.#implicitGateways.set(key, gateway);
    return gateway;
  }

  /** Finds the VirtualServices with an address of the Gateway or, if it lists none, the one with the Gateway's name. */
  virtualServicesOf(gateway: GatewayRecord): readonly VirtualServiceResource[] {
    const all = this.#byNamespace.get(gateway.namespace) ?? [];
    const desired = new Set<string | undefined>(gateway.addresses.map(({ value }) => value));
    if (desired.size > 0) return all.filter(({ spec }) => spec.addresses?.some(({ ip }) => desired.has(ip)));
    const name = virtualServiceOf(gateway) ?? gateway.name;
    return all.filter(({ metadata }) => metadata.name === name);
  }

  /** Returns undefined if the L7 switch sees the clients of a Gateway, and otherwise how it can. */
  snatRemedyOf(key: string): string | undefined {
    const gateway = this.parent(key);
    if (gateway === undefined) return undefined;
    const hiding = this.virtualServicesOf(gateway).find(
      (one) =>
        one.spec.forwarding.sourceNAT === true &&
        listSwitchablePorts(one).some(({ port }) => gateway.listeners.some((own) => own.port === port)),
    );
    return hiding && `use DR, TUN or NAT without sourceNAT in VirtualService ${objectKey(hiding.metadata)}`;
  }

  service(key: string): ServicePortsRecord | undefined {
    if (!this.#realServers.has(key)) return this.#externalServices.get(key);
    if (!this.#services.has(key)) {
      const routes = [...(this.#users.get(key) ?? [])].flatMap((one) => this.#routes.get(one) ?? []);
      const refs = routes.flatMap(({ backendRefs }) => backendRefs).filter((ref) => objectKey(ref) === key);
      this.#services.set(
        key,
        serviceRecord(this.#realServers.get(key), [...refs, ...(this.ingressBackends.get(key) ?? [])]),
      );
    }
    return this.#services.get(key);
  }

  /** @returns the changed records. A route changes with its RealServers, because it may take their port. */
  update(
    routes: ListChanges<RouteResource>,
    realServers: ListChanges<RealServerResource>,
  ): ListChanges<Route> {
    for (const { metadata } of realServers.removed) this.#realServers.delete(objectKey(metadata));
    for (const one of realServers.added) this.#realServers.set(objectKey(one.metadata), one);
    const users = new Set(
      [...realServers.removed, ...realServers.added].flatMap(({ metadata }) => [
        ...(this.#users.get(objectKey(metadata)) ?? []),
      ]),
    );
    for (const route of routes.removed) users.delete(route);
    return {
      removed: [...routes.removed, ...users].flatMap((route) => this.#remove(route) ?? []),
      added: [...users, ...routes.added].map((route) => this.#add(route)),
    };
  }

  #add(resource: RouteResource): Route {
    const route = routeRecord(resource, this.#realServers);
    this.#routes.set(resource, route);
    for (const key of route.backendRefs.map(objectKey)) {
      this.#users.set(key, (this.#users.get(key) ?? new Set<RouteResource>()).add(resource));
      this.#services.delete(key);
    }
    return route;
  }

  #remove(resource: RouteResource): Route | undefined {
    const route = this.#routes.get(resource);
    this.#routes.delete(resource);
    for (const key of route?.backendRefs.map(objectKey) ?? []) {
      this.#users.get(key)?.delete(resource);
      if (this.#users.get(key)?.size === 0) this.#users.delete(key);
      this.#services.delete(key);
    }
    return route;
  }
}

const implicitPrefix = 'VirtualService ';

function implicitName(virtualService: string): string {
  return `${implicitPrefix}${virtualService}`;
}

/** Returns the name of the VirtualService that an implicit Gateway represents, or undefined for a user's Gateway. */
export function virtualServiceOf({ name }: { readonly name: string }): string | undefined {
  return name.startsWith(implicitPrefix) ? name.slice(implicitPrefix.length) : undefined;
}

/** The L7 switch can serve only these ports. Other traffic arrives on varying ports, or is not TCP. */
export function listSwitchablePorts({
  spec,
}: VirtualServiceResource): VirtualServiceResource['spec']['ports'] {
  if (spec.portGrouping === 'Together') return [];
  return spec.ports.filter(({ protocol, endPort }) => protocol === 'TCP' && endPort === undefined);
}

/** Each port is an HTTP listener for all hosts. */
function implicitGateway(virtualService: VirtualServiceResource): GatewayRecord {
  const { namespace, name } = virtualService.metadata;
  const listeners = listSwitchablePorts(virtualService).map((port) => ({ ...port, protocol: 'HTTP' }));
  return parseGateway(asObject({ metadata: { namespace, name: implicitName(name) }, spec: { listeners } }));
}

function routeRecord(resource: RouteResource, realServers: FolderRecords['realServers']): Route {
  const parsed = parseGatewayRoute(resource.kind, asObject(resource));
  const route = {
    ...parsed,
    // A route without a creationTimestamp is the newest.
    createdAt: resource.metadata.creationTimestamp ?? 'never',
    hostnames: resource.spec.hostnames,
    parentRefs: parsed.parentRefs.map(asGateway),
  };
  const refOf = (written: Readonly<Record<string, unknown>>): BackendRef => {
    const ref = asService(parseBackendRef(written, route));
    const { ports = [] } = realServers.get(objectKey(ref))?.spec ?? {};
    return { ...ref, port: ref.port ?? (ports.length === 1 ? ports[0]?.port : undefined) };
  };
  if (resource.kind === 'TLSRoute')
    return {
      ...route,
      kind: resource.kind,
      backendRefs: resource.spec.rules.flatMap(({ backendRefs }) => backendRefs.map(refOf)),
    };
  const rules = resource.spec.rules.map((rule) => ({
    kind: 'supported' as const,
    rule,
    isProtected: route.sourceRanges !== undefined || listExternalAuth(rule).length > 0,
    backendRefs: rule.backendRefs.map(refOf),
    authRefs: listExternalAuth(rule).map(({ backendRef }) => refOf(backendRef)),
  }));
  return {
    ...route,
    kind: resource.kind,
    rules,
    backendRefs: rules.flatMap(listRefs),
  };
}

/** A RealServer that lists no ports has the ports that routes reference. */
function serviceRecord(
  realServer: RealServerResource | undefined,
  refs: readonly BackendRef[],
): ServicePortsRecord | undefined {
  if (realServer?.spec.addresses === undefined) return undefined;
  const { metadata, spec } = realServer;
  const ports =
    spec.ports.length > 0
      ? spec.ports
      : [...new Set(refs.flatMap(({ port }) => port ?? []))].map((port) => ({ port }));
  return parseServicePorts(asObject({ metadata, spec: { ports } }));
}

function asService<Ref extends { readonly group: string; readonly kind: string }>(ref: Ref): Ref {
  const isRealServer = ref.group === apiGroup && ref.kind === 'RealServer';
  return isRealServer ? { ...ref, group: serviceType.group, kind: serviceType.kind } : ref;
}

function asGateway(parent: ParentRef): ParentRef {
  const { group, kind } = gatewayType;
  return parent.kind === 'VirtualService'
    ? { ...parent, group, kind, name: implicitName(parent.name) }
    : parent;
}

function asObject({
  metadata,
  spec,
}: {
  readonly metadata: { readonly name: string; readonly namespace?: string };
  readonly spec: unknown;
}): KubeObject {
  return { apiVersion: '', kind: '', metadata: { ...metadata }, spec };
}

interface Named {
  readonly namespace: string;
  readonly name: string;
}

function byKey<Record extends Named>(records: readonly Record[]): ReadonlyMap<string, Record> {
  return new Map(records.map((record) => [objectKey(record), record]));
}

export function byName<Record extends Named>(records: readonly Record[]): readonly Record[] {
  return records.toSorted((a, b) => compareText(objectKey(a), objectKey(b)));
}
