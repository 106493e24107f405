import { formatObjectRef, objectRefOf, findEmptySelectorWarning, readWarnings, type ObjectRef } from '#api';
import { compareText, formatCidr, formatTime, objectKey, parseObjectKey } from '#base';
import { gatewayType, isOwnerOfType, serviceType } from '#cluster';
import { isOurListenerSet } from '#controller';
import {
  findService,
  isGatewayAttachmentKind,
  type ExplainedState,
  type MissingData,
  type Overview,
  type OverviewQuery,
  type PoolOverview,
  type ReportedProblem,
} from '#overview';
import { isGatewayServer } from '#plan';
import { describeDirector, isRetired, problemsOfDirector } from './describe-directors.ts';
import { describeListenerSet, describeListenerSetWithRoutes } from './describe-listener-sets.ts';
import { describeGateway, describeService } from './describe-owners.ts';
import { describeRoute, parentRefTo } from './describe-routes.ts';
import { collectFailedChecks, describeEndpoints } from './describe-servers.ts';
import {
  describeVirtualService,
  type DescribedService,
  type ServiceContext,
} from './describe-virtual-service.ts';
import { findCondition, stateOfProblems, notReconciledProblem, problemOf } from './findings.ts';
import { listRoutes } from './list-routes.ts';
import type { ClusterObjects } from './read-cluster.ts';
import type { PoolRecord, RealServerRecord, RouteRecord, VirtualServiceRecord } from './records.ts';
import { listMissingData, withNamespaceHint, type Listing } from './watches.ts';

/**
 * The time past a Lease's expiry before the controller counts as down. A new leader needs a moment to take over, and
 * the times are whole seconds.
 */
const takeoverMs = 5000;

/**
 * Describes a cluster by the statuses and events of its objects. Problems are ordered from causes to effects. `gaps`
 * notes the parts of the cluster that could not be read. `query.focus` is the object that the user inspects, if any.
 */
export function describeCluster(
  objects: ClusterObjects,
  query: OverviewQuery,
  { name, nowMs }: { readonly name: string; readonly nowMs: number },
): Overview {
  const directors = objects.directors.items
    .filter((director) => !isRetired(director))
    .toSorted((a, b) => compareText(a.name, b.name));
  const pools = objects.pools.items.toSorted((a, b) => compareText(a.metadata.name, b.metadata.name));
  const realServers = Map.groupBy(objects.realServers.items, ({ metadata: { namespace }, spec }) =>
    objectKey({ namespace, name: spec.virtualServiceRef?.name ?? '' }),
  );
  const failedChecks = collectFailedChecks(directors);
  const serversOf = ({ namespace }: Pick<ObjectRef, 'namespace'>, virtualService: string) =>
    realServers.get(objectKey({ namespace, name: virtualService })) ?? [];
  const routes = listRoutes(objects, nowMs);
  const described = describeServices(objects, routes, ({ metadata }) => ({
    realServers: serversOf(metadata, metadata.name),
    directors,
    failedChecks,
  }));
  const allServices = described.map(({ service }) => service);
  const focus = query.focus && findService({ services: allServices }, query.focus);
  // Maps each object to the service (Service, Gateway or VirtualService) under which it is shown.
  const serviceByObject = new Map<string, ObjectRef>();
  const truncatedServers: RealServerRecord[] = [];
  const services = allServices.map((service) => {
    const { object, virtualServices } = service;
    const servers = virtualServices.flatMap((virtualService) => serversOf(object, virtualService));
    const parts = virtualServices.map((virtualService) => ({
      ...object,
      kind: 'VirtualService',
      name: virtualService,
    }));
    for (const part of [
      object,
      ...parts,
      ...servers.map(objectRefOf),
      ...(service.routes ?? []).map((route) => route.object),
    ])
      serviceByObject.set(formatObjectRef(part), object);
    if (query.detail !== 'RealServers' && service !== focus) return service;
    truncatedServers.push(
      ...servers.filter(({ status }) => (status.counts?.endpoints ?? 0) > status.endpoints.length),
    );
    return {
      ...service,
      realServers: servers.flatMap((server) => describeEndpoints(server, failedChecks, directors)),
    };
  });
  for (const { service, problems } of described)
    for (const { object } of problems)
      if (object?.kind === 'ListenerSet') serviceByObject.set(formatObjectRef(object), service.object);
  const controllerProblems = problemsOfController(objects, nowMs);
  const isApiUnreadable = objects.virtualServices.failure?.kind === 'Unreadable';
  // Without a working controller or API server, a status may be out of date, so a Ready or Degraded state becomes
  // Unknown.
  const markIfStale = <Item extends ExplainedState>(item: Item): Item =>
    (isApiUnreadable || controllerProblems.length > 0) &&
    item.state !== 'NotReady' &&
    item.state !== 'Unknown'
      ? { ...item, ...(isApiUnreadable ? apiServerSilentState : controllerSilentState) }
      : item;
  const belongsToNoService = ({ object }: ReportedProblem): boolean =>
    object !== undefined &&
    !serviceByObject.has(formatObjectRef(object)) &&
    (query.namespace ?? object.namespace) === object.namespace;
  return {
    schemaVersion: 1,
    source: { kind: 'Cluster', name, namespace: query.namespace },
    readAt: formatTime(nowMs),
    problems: [
      ...controllerProblems,
      ...(isEmpty(objects.directors, directors) ? [noDirectors] : directors.flatMap(problemsOfDirector)),
      ...(isEmpty(objects.pools, pools) ? [noPools] : pools.flatMap(problemsOfPool)),
      ...[objects.pools, objects.directors, objects.virtualServices, objects.realServers].flatMap(
        problemsOfMalformed,
      ),
      ...described.flatMap(({ service, problems }) =>
        problems.map((problem) => ({ ...problem, service: service.object })),
      ),
      ...problemsOfAttachments(objects, routes).filter(belongsToNoService),
      ...problemsOfMissingGateways(objects.gatewayApi, query),
    ],
    gaps: [...gapsOfCluster(objects, query), ...truncatedServers.map(truncatedGap)],
    directors: directors.map(describeDirector).map(markIfStale),
    pools: pools.map(describePool).map(markIfStale),
    services: services.map((service) =>
      markIfStale({ ...service, directors: service.directors.map(markIfStale) }),
    ),
    ...(query.focus?.kind === 'ListenerSet' && {
      listenerSets: describeListenerSets(objects).map(markIfStale),
    }),
    events: describeEvents(objects.events.items, serviceByObject),
  };
}

function describeListenerSets({ gatewayApi }: ClusterObjects): NonNullable<Overview['listenerSets']> {
  const routes = gatewayApi?.routes.flatMap(({ items }) => items) ?? [];
  return gatewayApi?.listenerSets.items.map((set) => describeListenerSetWithRoutes(set, routes)) ?? [];
}

/**
 * A Service or Gateway repeats the events of the objects that are generated from it. Of such a pair, only the event of
 * the Service or Gateway is kept.
 */
function describeEvents(
  events: ClusterObjects['events']['items'],
  serviceByObject: ReadonlyMap<string, ObjectRef>,
): Overview['events'] {
  const keyOf = (object: ObjectRef, { reason, message }: (typeof events)[number]): string =>
    `${formatObjectRef(object)} ${reason} ${message}`;
  const reported = new Set(events.map((event) => keyOf(event.object, event)));
  return events.flatMap((event) => {
    const { object } = event;
    const service = serviceByObject.get(formatObjectRef(object));
    if (service !== undefined && service.kind !== object.kind && reported.has(keyOf(service, event)))
      return [];
    return { ...event, service, director: object.kind === 'Director' ? object.name : undefined };
  });
}

function describeServices(
  { virtualServices, services, gatewayApi }: ClusterObjects,
  routes: readonly RouteRecord[],
  contextOf: (virtualService: VirtualServiceRecord) => ServiceContext,
): readonly DescribedService[] {
  const byOwner = new Map(
    virtualServices.items.map((virtualService) => [
      formatObjectRef(ownerOf(virtualService)),
      describeVirtualService(virtualService, contextOf(virtualService)),
    ]),
  );
  const takeGenerated = (
    kind: string,
    { namespace, name }: { readonly namespace: string; readonly name: string },
  ) => {
    const key = formatObjectRef({ kind, namespace, name });
    const generated = byOwner.get(key);
    byOwner.delete(key);
    return generated;
  };
  const gatewayContext = {
    classes: gatewayApi?.classes.isListed === true ? gatewayApi.classes.items : undefined,
    routes,
    listenerSets: gatewayApi?.listenerSets.items ?? [],
  };
  const servicesAndGateways = [
    ...services.items.map((service) => describeService(service, takeGenerated('Service', service))),
    ...(gatewayApi?.gateways.items ?? []).map((gateway) =>
      describeGateway(gateway, takeGenerated('Gateway', gateway), gatewayContext),
    ),
  ];
  const orderOf = ({ service: { object } }: DescribedService): string =>
    `${object.namespace} ${object.name} ${object.kind}`;
  return [...servicesAndGateways, ...byOwner.values()].toSorted((a, b) =>
    compareText(orderOf(a), orderOf(b)),
  );
}

/** Returns the Service or Gateway from which a VirtualService is generated, or else the VirtualService itself. */
export function ownerOf(virtualService: VirtualServiceRecord): ObjectRef {
  const { namespace, controller } = virtualService.metadata;
  const isGenerated =
    controller !== undefined && [serviceType, gatewayType].some((type) => isOwnerOfType(type, controller));
  return isGenerated
    ? { kind: controller.kind, namespace, name: controller.name }
    : objectRefOf(virtualService);
}

const controllerSilentState: ExplainedState = {
  state: 'Unknown',
  reason: 'ControllerSilent',
  message: 'No controller works, so its last status may be out of date.',
};

const apiServerSilentState: ExplainedState = {
  state: 'Unknown',
  reason: 'ApiServerSilent',
  message: 'The API server cannot be read, so its last status may be out of date.',
};

/** An idle controller writes nothing but its Lease, so that is the only sign of its life. */
function problemsOfController({ leases }: ClusterObjects, nowMs: number): readonly ReportedProblem[] {
  if (!leases.isListed || leases.failure !== undefined) return [];
  const effect =
    'Directors keep serving, but changes of pods and objects are not applied, and statuses are stale.';
  const { reason } = controllerSilentState;
  if (leases.items.length === 0) {
    const where =
      leases.namespace === undefined ? '' : ` in namespace ${leases.namespace} (see --controller-namespace)`;
    return [
      {
        severity: 'error',
        reason,
        message: `No controller has started: there is no Lease of one${where}. ${effect}`,
      },
    ];
  }
  // Any tenant can create a Lease of this name, so an expired Lease is reported even if another namespace has a fresh
  // one.
  const lease = leases.items.find(
    (candidate) => !candidate.isHeld || nowMs - candidate.renewedMs > candidate.durationMs + takeoverMs,
  );
  if (lease === undefined) return [];
  const { namespace, name } = lease;
  const since = formatTime(lease.renewedMs);
  const ambiguityHint =
    leases.items.length > 1
      ? ' Several namespaces have such a Lease. If this is not that of the controller, delete it or pass --controller-namespace.'
      : '';
  const message = `No controller in namespace ${namespace} has held the Lease since ${since}. ${effect}${ambiguityHint}`;
  return [{ severity: 'error', object: { kind: 'Lease', namespace, name }, reason, message, since }];
}

/** Whether the cluster is known to have no such object. A list that has failed does not show that. */
function isEmpty({ isListed, malformed }: Listing<unknown>, items: readonly unknown[]): boolean {
  return isListed && items.length + malformed.length === 0;
}

const noDirectors: ReportedProblem = {
  severity: 'error',
  reason: 'NoDirectors',
  message: 'The cluster has no director.',
};
const noPools: ReportedProblem = {
  severity: 'warning',
  reason: 'NoDefaultPool',
  message: 'The cluster has no AddressPool.',
};

function describePool(pool: PoolRecord): PoolOverview {
  const { metadata, spec, ranges, status } = pool;
  return {
    name: metadata.name,
    ...stateOfProblems(problemsOfPool(pool), { reason: 'Ready', message: '' }),
    ranges,
    ...(spec.intercept && { interceptedNetworks: spec.intercept.networks.map(formatCidr) }),
    isDefault: spec.default,
    size: status.counts?.addresses,
    allocated: status.counts?.allocated,
  };
}

function problemsOfPool(pool: PoolRecord): readonly ReportedProblem[] {
  const object = objectRefOf(pool);
  const ready = findCondition(pool.status.conditions, 'Ready');
  const isOutdated = (ready?.observedGeneration ?? Infinity) < (pool.metadata.generation ?? 0);
  if (ready === undefined || ready.status === 'Unknown' || isOutdated) return [notReconciledProblem(object)];
  if (ready.status !== 'True') return [problemOf('error', object, ready)];
  const outsidePool = findCondition(pool.status.conditions, 'OutsidePool', 'True');
  const emptySelector = findEmptySelectorWarning(pool.spec);
  const statusWarnings = readWarnings(pool.status.conditions).filter(
    ({ reason }) => reason !== emptySelector?.reason,
  );
  return [outsidePool, emptySelector, ...statusWarnings].flatMap((warning) =>
    warning ? problemOf('warning', object, warning) : [],
  );
}

function problemsOfMalformed({ type: { kind }, malformed }: Listing<unknown>): readonly ReportedProblem[] {
  return malformed.map(({ key, message }) => {
    const { namespace, name } = parseObjectKey(key);
    const object = { kind, ...(namespace !== undefined && { namespace }), name };
    return problemOf('error', object, { reason: 'Invalid', message: `It cannot be parsed: ${message}` });
  });
}

/**
 * Returns the problems of all RealServers, routes and ListenerSets, which are the objects that attach to a service. The
 * caller keeps those of objects that belong to no service of the overview.
 */
function problemsOfAttachments(
  { realServers, gatewayApi }: ClusterObjects,
  routes: readonly RouteRecord[],
): readonly ReportedProblem[] {
  return [
    ...realServers.items.flatMap((realServer) => {
      const rejection = findCondition(realServer.status.conditions, 'Accepted', 'False');
      return rejection === undefined || isGatewayServer(realServer)
        ? []
        : [problemOf('warning', objectRefOf(realServer), rejection)];
    }),
    ...routes.flatMap((route) => describeRoute(route).problems),
    ...(gatewayApi?.listenerSets.items ?? [])
      .filter(isOurListenerSet)
      .flatMap((listenerSet) => describeListenerSet(listenerSet).problems),
  ];
}

/** No controller writes a status for a parent that does not exist, so a misspelt name leaves no other trace. */
function problemsOfMissingGateways(
  gatewayApi: ClusterObjects['gatewayApi'],
  query: OverviewQuery,
): readonly ReportedProblem[] {
  if (gatewayApi?.gateways.isListed !== true) return [];
  const { items, malformed } = gatewayApi.gateways;
  const gatewayKeys = new Set([...items.map(objectKey), ...malformed.map(({ key }) => key)]);
  const isRead = (namespace: string): boolean => (query.namespace ?? namespace) === namespace;
  const sets = gatewayApi.listenerSets.items.map(({ namespace, name, gateway }) => ({
    kind: 'ListenerSet',
    namespace,
    name,
    parentRefs: gateway === undefined ? [] : [parentRefTo(gateway)],
  }));
  return [...gatewayApi.routes.flatMap((listing) => listing.items), ...sets].flatMap(
    ({ kind, namespace, name, parentRefs }) =>
      parentRefs
        .filter((parent) => parent.group === gatewayType.group && parent.kind === gatewayType.kind)
        .filter(
          (parent) => isRead(namespace) && isRead(parent.namespace) && !gatewayKeys.has(objectKey(parent)),
        )
        .map((parent) =>
          problemOf(
            'warning',
            { kind, namespace, name },
            { reason: 'GatewayNotFound', message: `There is no Gateway ${objectKey(parent)}.` },
          ),
        ),
  );
}

/** Returns a note for each kind of object that the overview needs and that could not be read. */
function gapsOfCluster(
  { leases, gatewayApi, ...coreListings }: ClusterObjects,
  { focus }: OverviewQuery,
): readonly MissingData[] {
  const gaps = [
    ...Object.values(coreListings).flatMap((listing) => listMissingData(listing)),
    ...listMissingData(leases, 'whether the controller works').map((gap) =>
      withNamespaceHint(gap, 'controller'),
    ),
  ];
  if (gatewayApi === undefined) {
    const message = 'The cluster has no Gateways, because the CRDs of the Gateway API are not installed.';
    return focus?.kind === 'Gateway' || isGatewayAttachmentKind(focus?.kind)
      ? [...gaps, { subject: 'Gateways', reason: 'Unsupported', message }]
      : gaps;
  }
  const { gateways, classes, routes, listenerSets, ingressClasses, ingresses } = gatewayApi;
  // Most clusters use neither ListenerSets nor Ingresses, so a missing right to read them is a gap only if there is a
  // sign of their use.
  const usesListenerSets =
    focus?.kind === 'ListenerSet' ||
    gateways.items.some(({ allowedListeners }) => allowedListeners.from !== 'None');
  const hasIngresses =
    [focus, ...coreListings.events.items.map(({ object }) => object)].some(
      (ref) => ref?.kind === 'Ingress',
    ) || gateways.items.some(({ listeners }) => listeners.some(({ tls }) => tls?.hasIngressCertificates));
  const listings: readonly Listing<unknown>[] = [
    gateways,
    ...routes,
    ...(gateways.items.length > 0 ? [classes] : []),
    ...(usesListenerSets ? [listenerSets] : []),
    ...(hasIngresses && ingresses ? [ingressClasses, ingresses] : []),
  ];
  return [...gaps, ...listings.flatMap((listing) => listMissingData(listing))];
}

function truncatedGap(realServer: RealServerRecord): MissingData {
  const { endpoints, counts } = realServer.status;
  const message = `The status of ${formatObjectRef(objectRefOf(realServer))} lists only ${endpoints.length} of its ${counts?.endpoints} endpoints.`;
  return { subject: 'real servers', reason: 'Truncated', message };
}
