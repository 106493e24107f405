import { formatObjectRef, objectRefOf, warnOfEmptySelector, readWarnings, type ObjectRef } from '#api';
import { compareText, formatCidr, formatTime, objectKey, parseObjectKey } from '#base';
import { gatewayType, isOwnerOfType, serviceType } from '#cluster';
import { isOurListenerSet } from '#controller';
import {
  findService,
  isAttachedKind,
  type ExplainedState,
  type Gap,
  type Overview,
  type OverviewQuery,
  type PoolOverview,
  type ReportedProblem,
} from '#overview';
import { isGenerated } from '#plan';
import { describeDirector, isRetired, problemsOfDirector } from './describe-directors.ts';
import { describeListenerSet, describeListenerSetAlone } from './describe-listener-sets.ts';
import { describeGateway, describeService } from './describe-owners.ts';
import { describeRoute, parentRefTo } from './describe-routes.ts';
import { collectFailedChecks, describeEndpoints } from './describe-servers.ts';
import {
  describeVirtualService,
  type DescribedService,
  type ServiceSurroundings,
} from './describe-virtual-service.ts';
import { conditionOf, stateOf, notReconciled, problemOf } from './findings.ts';
import { listRoutes } from './list-routes.ts';
import type { ClusterObjects } from './read-cluster.ts';
import type { PoolRecord, RealServerRecord, RouteRecord, VirtualServiceRecord } from './records.ts';
import { gapsOf, withNamespaceHint, type Listing } from './watches.ts';

/** A new leader needs a moment after the Lease has expired, and the times are whole seconds. */
const takeoverMs = 5000;

/** Describes a cluster by the statuses and events of its objects. Problems are ordered from causes to effects. */
export function describeCluster(
  objects: ClusterObjects,
  query: OverviewQuery,
  { name, nowMs }: { readonly name: string; readonly nowMs: number },
): Overview {
  const directors = objects.directors.items
    .filter((one) => !isRetired(one))
    .toSorted((a, b) => compareText(a.name, b.name));
  const pools = objects.pools.items.toSorted((a, b) => compareText(a.metadata.name, b.metadata.name));
  const realServers = Map.groupBy(objects.realServers.items, ({ metadata: { namespace }, spec }) =>
    objectKey({ namespace, name: spec.virtualServiceRef?.name ?? '' }),
  );
  const checks = collectFailedChecks(directors);
  const serversOf = ({ namespace }: Pick<ObjectRef, 'namespace'>, virtualService: string) =>
    realServers.get(objectKey({ namespace, name: virtualService })) ?? [];
  const routes = listRoutes(objects, nowMs);
  const described = describeServices(objects, routes, ({ metadata }) => ({
    realServers: serversOf(metadata, metadata.name),
    directors,
    checks,
  }));
  const all = described.map(({ service }) => service);
  const focus = query.focus && findService({ services: all }, query.focus);
  const owners = new Map<string, ObjectRef>();
  const truncated: RealServerRecord[] = [];
  const services = all.map((service) => {
    const { object, virtualServices } = service;
    const servers = virtualServices.flatMap((one) => serversOf(object, one));
    const parts = virtualServices.map((one) => ({ ...object, kind: 'VirtualService', name: one }));
    for (const part of [
      object,
      ...parts,
      ...servers.map(objectRefOf),
      ...(service.routes ?? []).map((route) => route.object),
    ])
      owners.set(formatObjectRef(part), object);
    if (query.detail !== 'RealServers' && service !== focus) return service;
    truncated.push(
      ...servers.filter(({ status }) => (status.counts?.endpoints ?? 0) > status.endpoints.length),
    );
    return { ...service, realServers: servers.flatMap((one) => describeEndpoints(one, checks, directors)) };
  });
  for (const { service, problems } of described)
    for (const { object } of problems)
      if (object?.kind === 'ListenerSet') owners.set(formatObjectRef(object), service.object);
  const controller = problemsOfController(objects, nowMs);
  const isCutOff = objects.virtualServices.failure?.kind === 'Unreadable';
  const doubt = <Item extends ExplainedState>(item: Item): Item =>
    (isCutOff || controller.length > 0) && item.state !== 'NotReady' && item.state !== 'Unknown'
      ? { ...item, ...(isCutOff ? cutOff : stale) }
      : item;
  const isOwnerless = ({ object }: ReportedProblem): boolean =>
    object !== undefined &&
    !owners.has(formatObjectRef(object)) &&
    (query.namespace ?? object.namespace) === object.namespace;
  return {
    schemaVersion: 1,
    source: { kind: 'Cluster', name, namespace: query.namespace },
    readAt: formatTime(nowMs),
    problems: [
      ...controller,
      ...(isEmpty(objects.directors, directors) ? [noDirectors] : directors.flatMap(problemsOfDirector)),
      ...(isEmpty(objects.pools, pools) ? [noPools] : pools.flatMap(problemsOfPool)),
      ...[objects.pools, objects.directors, objects.virtualServices, objects.realServers].flatMap(
        problemsOfMalformed,
      ),
      ...described.flatMap(({ service, problems }) =>
        problems.map((problem) => ({ ...problem, service: service.object })),
      ),
      ...problemsOfStrays(objects, routes).filter(isOwnerless),
      ...problemsOfMissingGateways(objects.gatewayApi, query),
    ],
    gaps: [...gapsOfCluster(objects, query), ...truncated.map(truncatedGap)],
    directors: directors.map(describeDirector).map(doubt),
    pools: pools.map(describePool).map(doubt),
    services: services.map((service) => doubt({ ...service, directors: service.directors.map(doubt) })),
    ...(query.focus?.kind === 'ListenerSet' && { listenerSets: describeListenerSets(objects).map(doubt) }),
    events: describeEvents(objects.events.items, owners),
  };
}

function describeListenerSets({ gatewayApi }: ClusterObjects): NonNullable<Overview['listenerSets']> {
  const routes = gatewayApi?.routes.flatMap(({ items }) => items) ?? [];
  return gatewayApi?.listenerSets.items.map((set) => describeListenerSetAlone(set, routes)) ?? [];
}

/** A Service or Gateway repeats events of its generated objects. Only its own copy is kept. */
function describeEvents(
  events: ClusterObjects['events']['items'],
  owners: ReadonlyMap<string, ObjectRef>,
): Overview['events'] {
  const keyOf = (object: ObjectRef, { reason, message }: (typeof events)[number]): string =>
    `${formatObjectRef(object)} ${reason} ${message}`;
  const reported = new Set(events.map((event) => keyOf(event.object, event)));
  return events.flatMap((event) => {
    const { object } = event;
    const service = owners.get(formatObjectRef(object));
    if (service !== undefined && service.kind !== object.kind && reported.has(keyOf(service, event)))
      return [];
    return { ...event, service, director: object.kind === 'Director' ? object.name : undefined };
  });
}

function describeServices(
  { virtualServices, services, gatewayApi }: ClusterObjects,
  routes: readonly RouteRecord[],
  around: (virtualService: VirtualServiceRecord) => ServiceSurroundings,
): readonly DescribedService[] {
  const byOwner = new Map(
    virtualServices.items.map((one) => [
      formatObjectRef(ownerOf(one)),
      describeVirtualService(one, around(one)),
    ]),
  );
  const take = (kind: string, { namespace, name }: { readonly namespace: string; readonly name: string }) => {
    const key = formatObjectRef({ kind, namespace, name });
    const generated = byOwner.get(key);
    byOwner.delete(key);
    return generated;
  };
  const surroundings = {
    classes: gatewayApi?.classes.isKnown === true ? gatewayApi.classes.items : undefined,
    routes,
    listenerSets: gatewayApi?.listenerSets.items ?? [],
  };
  const owned = [
    ...services.items.map((one) => describeService(one, take('Service', one))),
    ...(gatewayApi?.gateways.items ?? []).map((one) =>
      describeGateway(one, take('Gateway', one), surroundings),
    ),
  ];
  const orderOf = ({ service: { object } }: DescribedService): string =>
    `${object.namespace} ${object.name} ${object.kind}`;
  return [...owned, ...byOwner.values()].toSorted((a, b) => compareText(orderOf(a), orderOf(b)));
}

export function ownerOf(virtualService: VirtualServiceRecord): ObjectRef {
  const { namespace, controller } = virtualService.metadata;
  const isGenerated =
    controller !== undefined && [serviceType, gatewayType].some((type) => isOwnerOfType(type, controller));
  return isGenerated
    ? { kind: controller.kind, namespace, name: controller.name }
    : objectRefOf(virtualService);
}

const stale: ExplainedState = {
  state: 'Unknown',
  reason: 'ControllerSilent',
  message: 'No controller works, so its last status may be out of date.',
};

const cutOff: ExplainedState = {
  state: 'Unknown',
  reason: 'ApiServerSilent',
  message: 'The API server cannot be read, so its last status may be out of date.',
};

/** An idle controller writes nothing but its Lease, so that is the only sign of its life. */
function problemsOfController({ leases }: ClusterObjects, nowMs: number): readonly ReportedProblem[] {
  if (!leases.isKnown || leases.failure !== undefined) return [];
  const effect =
    'Directors keep serving, but changes of pods and objects are not applied, and statuses are stale.';
  const { reason } = stale;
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
  // Any tenant can create a Lease of this name, so a fresh one excuses no other.
  const lease = leases.items.find(
    (one) => !one.isHeld || nowMs - one.renewedMs > one.durationMs + takeoverMs,
  );
  if (lease === undefined) return [];
  const { namespace, name } = lease;
  const since = formatTime(lease.renewedMs);
  const doubt =
    leases.items.length > 1
      ? ' Several namespaces have such a Lease. If this is not that of the controller, delete it or pass --controller-namespace.'
      : '';
  const message = `No controller in namespace ${namespace} has held the Lease since ${since}. ${effect}${doubt}`;
  return [{ severity: 'error', object: { kind: 'Lease', namespace, name }, reason, message, since }];
}

function isEmpty({ isKnown, malformed }: Listing<unknown>, items: readonly unknown[]): boolean {
  return isKnown && items.length + malformed.length === 0;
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
    ...stateOf(problemsOfPool(pool), { reason: 'Ready', message: '' }),
    ranges,
    ...(spec.intercept && { interceptedNetworks: spec.intercept.networks.map(formatCidr) }),
    isDefault: spec.default,
    size: status.counts?.addresses,
    allocated: status.counts?.allocated,
  };
}

function problemsOfPool(pool: PoolRecord): readonly ReportedProblem[] {
  const object = objectRefOf(pool);
  const ready = conditionOf(pool.status.conditions, 'Ready');
  const isOutdated = (ready?.observedGeneration ?? Infinity) < (pool.metadata.generation ?? 0);
  if (ready === undefined || ready.status === 'Unknown' || isOutdated) return [notReconciled(object)];
  if (ready.status !== 'True') return [problemOf('error', object, ready)];
  const outside = conditionOf(pool.status.conditions, 'OutsidePool', 'True');
  const empty = warnOfEmptySelector(pool.spec);
  const stated = readWarnings(pool.status.conditions).filter(({ reason }) => reason !== empty?.reason);
  return [outside, empty, ...stated].flatMap((one) => (one ? problemOf('warning', object, one) : []));
}

function problemsOfMalformed({ type: { kind }, malformed }: Listing<unknown>): readonly ReportedProblem[] {
  return malformed.map(({ key, message }) => {
    const { namespace, name } = parseObjectKey(key);
    const object = { kind, ...(namespace !== undefined && { namespace }), name };
    return problemOf('error', object, { reason: 'Invalid', message: `It cannot be parsed: ${message}` });
  });
}

/** Returns the problems of RealServers, routes and ListenerSets, for those that belong to no service of the overview. */
function problemsOfStrays(
  { realServers, gatewayApi }: ClusterObjects,
  routes: readonly RouteRecord[],
): readonly ReportedProblem[] {
  return [
    ...realServers.items.flatMap((one) => {
      const rejection = conditionOf(one.status.conditions, 'Accepted', 'False');
      return rejection === undefined || isGenerated(one)
        ? []
        : [problemOf('warning', objectRefOf(one), rejection)];
    }),
    ...routes.flatMap((one) => describeRoute(one).problems),
    ...(gatewayApi?.listenerSets.items ?? [])
      .filter(isOurListenerSet)
      .flatMap((one) => describeListenerSet(one).problems),
  ];
}

/** No controller writes a status for a parent that does not exist, so a misspelt name leaves no other trace. */
function problemsOfMissingGateways(
  gatewayApi: ClusterObjects['gatewayApi'],
  query: OverviewQuery,
): readonly ReportedProblem[] {
  if (gatewayApi?.gateways.isKnown !== true) return [];
  const { items, malformed } = gatewayApi.gateways;
  const known = new Set([...items.map(objectKey), ...malformed.map(({ key }) => key)]);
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
        .filter((parent) => isRead(namespace) && isRead(parent.namespace) && !known.has(objectKey(parent)))
        .map((parent) =>
          problemOf(
            'warning',
            { kind, namespace, name },
            { reason: 'GatewayNotFound', message: `There is no Gateway ${objectKey(parent)}.` },
          ),
        ),
  );
}

function gapsOfCluster(
  { leases, gatewayApi, ...own }: ClusterObjects,
  { focus }: OverviewQuery,
): readonly Gap[] {
  const gaps = [
    ...Object.values(own).flatMap((listing) => gapsOf(listing)),
    ...gapsOf(leases, 'whether the controller works').map((gap) => withNamespaceHint(gap, 'controller')),
  ];
  if (gatewayApi === undefined) {
    const message = 'The cluster has no Gateways, because the CRDs of the Gateway API are not installed.';
    return focus?.kind === 'Gateway' || isAttachedKind(focus?.kind)
      ? [...gaps, { subject: 'Gateways', reason: 'Unsupported', message }]
      : gaps;
  }
  const { gateways, classes, routes, listenerSets, ingressClasses, ingresses } = gatewayApi;
  // Most clusters use neither kind, and their users need no right to read them.
  const hasSets =
    focus?.kind === 'ListenerSet' ||
    gateways.items.some(({ allowedListeners }) => allowedListeners.from !== 'None');
  const hasIngresses =
    [focus, ...own.events.items.map(({ object }) => object)].some((one) => one?.kind === 'Ingress') ||
    gateways.items.some(({ listeners }) => listeners.some(({ tls }) => tls?.isForIngresses));
  const listings: readonly Listing<unknown>[] = [
    gateways,
    ...routes,
    ...(gateways.items.length > 0 ? [classes] : []),
    ...(hasSets ? [listenerSets] : []),
    ...(hasIngresses && ingresses ? [ingressClasses, ingresses] : []),
  ];
  return [...gaps, ...listings.flatMap((listing) => gapsOf(listing))];
}

function truncatedGap(realServer: RealServerRecord): Gap {
  const { endpoints, counts } = realServer.status;
  const message = `The status of ${formatObjectRef(objectRefOf(realServer))} lists only ${endpoints.length} of its ${counts?.endpoints} endpoints.`;
  return { subject: 'real servers', reason: 'Truncated', message };
}
