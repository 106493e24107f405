import { formatObjectRef, nearestWord, type ObjectRef } from '#api';
import {
  findService,
  isGatewayAttachmentKind,
  isRouteKind,
  type DirectorOverview,
  type ListenerSetOverview,
  type Overview,
  type ReportedProblem,
  type RouteOverview,
  type ServiceOverview,
  type PoolOverview,
} from '#overview';
import type { CommandSubject } from '../flags/subject.ts';

export function isRoute({ kind }: Pick<CommandSubject, 'kind'>): boolean {
  return isRouteKind(kind);
}

/** The object that the user has named for `inspect`, with the part of the overview that concerns it. */
export type FoundSubject =
  | { readonly pool: PoolOverview; readonly overview: Overview }
  | { readonly route: RouteOverview; readonly overview: Overview }
  | { readonly listenerSet: ListenerSetOverview; readonly overview: Overview }
  | { readonly service: ServiceOverview; readonly overview: Overview }
  | { readonly director: DirectorOverview; readonly overview: Overview };

/** Finds the subject, and narrows the overview to what concerns it. */
export function findSubject(
  overview: Overview,
  { kind, namespace, name }: CommandSubject,
): FoundSubject | undefined {
  if (kind === 'Director') {
    const [director, other] = overview.directors.filter(
      (candidate) => name === undefined || candidate.name === name,
    );
    const isUnambiguous = other === undefined || overview.source.kind === 'Host';
    return director && isUnambiguous
      ? { director, overview: narrowToDirector(overview, director) }
      : undefined;
  }
  if (kind === 'AddressPool') return findPool(overview, name);
  if (namespace === undefined || name === undefined) return undefined;
  if (isRoute({ kind })) return findRoute(overview, { kind, namespace, name });
  if (kind === 'ListenerSet') return findListenerSet(overview, { kind, namespace, name });
  const service =
    findService(overview, { kind, namespace, name }) ?? findHostGateway(overview, { kind, namespace, name });
  return service && { service, overview: narrowToService(overview, service) };
}

function findPool(overview: Overview, name: string | undefined): FoundSubject | undefined {
  const pool = overview.pools.find((candidate) => candidate.name === name);
  if (pool === undefined) return undefined;
  const isOfPool = ({ object }: Pick<ReportedProblem, 'object'>): boolean =>
    object?.kind === 'AddressPool' && object.name === name;
  return {
    pool,
    overview: {
      ...overview,
      pools: [pool],
      services: overview.services.filter(({ addresses }) =>
        addresses.some((address) => address.pool === name),
      ),
      problems: overview.problems.filter(
        (problem) => isOfPool(problem) || problem.reason === 'ControllerSilent',
      ),
      events: overview.events.filter(isOfPool),
    },
  };
}

function findRoute(overview: Overview, ref: ObjectRef): FoundSubject | undefined {
  const isOfRoute = ({ object }: Pick<ReportedProblem, 'object'>): boolean =>
    object !== undefined && formatObjectRef(object) === formatObjectRef(ref);
  const services = overview.services.filter(({ routes }) => routes?.some(isOfRoute));
  const routeOfService = services[0]?.routes?.find(isOfRoute);
  const route =
    overview.routes?.find(isOfRoute) ?? (routeOfService && describeHostRoute(routeOfService, services));
  if (route === undefined) return undefined;
  const narrowed = services.map((service) => narrowToService(overview, service));
  const isOfOtherRoute = ({ object }: ReportedProblem): boolean => object !== undefined && isRoute(object);
  const serviceProblems = narrowed
    .flatMap(({ problems }) => problems)
    .filter((problem) => !isOfOtherRoute(problem));
  return {
    route,
    overview: {
      ...overview,
      routes: [route],
      services,
      problems: [...new Set([...overview.problems.filter(isOfRoute), ...serviceProblems])],
      pools: [],
      events: overview.events.filter(isOfRoute),
    },
  };
}

function findListenerSet(overview: Overview, ref: ObjectRef): FoundSubject | undefined {
  const listenerSet = overview.listenerSets?.find(
    ({ object }) => formatObjectRef(object) === formatObjectRef(ref),
  );
  if (listenerSet === undefined) return undefined;
  const { gateway, routes } = listenerSet;
  const related = new Set(
    [ref, ...(gateway ? [gateway] : []), ...routes.map(({ object }) => object)].map(formatObjectRef),
  );
  const isRelated = ({ object }: Pick<ReportedProblem, 'object'>): boolean =>
    object !== undefined && related.has(formatObjectRef(object));
  return {
    listenerSet,
    overview: {
      ...overview,
      listenerSets: [listenerSet],
      services: overview.services.filter(isRelated),
      problems: overview.problems.filter(
        (problem) => isRelated(problem) || problem.reason === 'ControllerSilent',
      ),
      pools: [],
      events: [],
    },
  };
}

/**
 * On a standalone host, a route has no status. Its state is derived from its VirtualServices and from the servers of
 * its backends.
 */
function describeHostRoute(route: RouteOverview, services: readonly ServiceOverview[]): RouteOverview {
  const parents = services.map(({ object, state, reason, message }) => ({ object, state, reason, message }));
  const servers = services
    .flatMap(({ realServers = [] }) => realServers)
    .filter(({ backend }) => backend !== undefined && route.backends.includes(backend));
  const isDown = servers.length > 0 && !servers.some(({ state }) => state === 'Serving');
  const outage = isDown
    ? ({ state: 'NotReady', reason: 'NoneUp', message: 'No server of its backends gets requests.' } as const)
    : parents.find(({ state }) => state === 'NotReady');
  const { state, reason, message } = outage ?? route;
  return { ...route, state, reason, message, parents };
}

/**
 * On a standalone host, a Gateway has no entry of its own in the overview. Its listeners are shown with the
 * VirtualService of the same name.
 */
function findHostGateway(overview: Overview, ref: ObjectRef): ServiceOverview | undefined {
  if (overview.source.kind !== 'Host' || ref.kind !== 'Gateway') return undefined;
  const service = findService(overview, { ...ref, kind: 'VirtualService' });
  return service?.listeners === undefined ? undefined : service;
}

function narrowToService(overview: Overview, service: ServiceOverview): Overview {
  const key = formatObjectRef(service.object);
  const isOwn = (item: Pick<ReportedProblem, 'object' | 'service'>): boolean =>
    [item.service, item.object].some((ref) => ref !== undefined && formatObjectRef(ref) === key);
  const pools = new Set(service.addresses.map(({ pool }) => pool));
  const file = service.location?.replace(/(:\d+)+$/, ':');
  // A problem that belongs to no service may still be the cause. If this service is not Ready, all such problems are
  // shown. Otherwise only those are shown that concern a director, the whole system, or the service's file. With
  // L7 listeners, so are those of the L7 switch and of other objects in its namespace.
  const mayConcern = ({ service: owner, object, location }: ReportedProblem): boolean =>
    owner === undefined &&
    (service.state !== 'Ready' ||
      object?.kind === 'Director' ||
      (object === undefined && location === undefined) ||
      (service.listeners !== undefined &&
        (object?.kind === 'Switch' || object?.namespace === service.object.namespace)) ||
      (file !== undefined && location?.startsWith(file) === true));
  return {
    ...overview,
    services: [service],
    problems: [
      ...overview.problems.filter(isOwn),
      ...overview.problems.filter((problem) => !isOwn(problem) && mayConcern(problem)),
    ],
    pools: overview.pools.filter(({ name }) => pools.has(name)),
    events: overview.events.filter(isOwn),
  };
}

function narrowToDirector(overview: Overview, director: DirectorOverview): Overview {
  const { name } = director;
  const isItself = (ref: ObjectRef | undefined): boolean => ref?.kind === 'Director' && ref.name === name;
  return {
    ...overview,
    directors: [director],
    pools: [],
    services: overview.services.filter(({ directors }) => directors.some((entry) => entry.name === name)),
    problems: [
      ...overview.problems.filter(({ object }) => isItself(object)),
      ...overview.problems.filter(({ object, directors }) => !isItself(object) && directors?.includes(name)),
    ],
    events: overview.events.filter((event) => event.director === name || isItself(event.object)),
    gaps: overview.gaps.filter((gap) => (gap.director ?? name) === name),
  };
}

/** Lists the routes, Ingresses and ListenerSets of an overview. It has ListenerSets only while one is inspected. */
export function listGatewayAttachments({ services, listenerSets = [] }: Overview): readonly ObjectRef[] {
  const all = [...listenerSets, ...services.flatMap(({ routes = [] }) => routes)].map(({ object }) => object);
  return [...new Map(all.map((object) => [formatObjectRef(object), object])).values()];
}

function listObjectsOfKind(overview: Overview, kind: string): readonly ObjectRef[] {
  if (kind === 'Director') return overview.directors.map(({ name }) => ({ kind, name }));
  if (kind === 'AddressPool') return overview.pools.map(({ name }) => ({ kind, name }));
  return isGatewayAttachmentKind(kind)
    ? listGatewayAttachments(overview)
    : overview.services.map(({ object }) => object);
}

/** Says that the subject was not found, and names what the user may have meant. */
export function describeMissing(overview: Overview, { kind, namespace, name }: CommandSubject): string {
  const known = listObjectsOfKind(overview, kind);
  const list = (refs: readonly ObjectRef[]): string =>
    refs
      .slice(0, 5)
      .map(
        (ref) =>
          `${ref.kind.toLowerCase()}/${ref.name}${ref.namespace === namespace ? '' : ` -n ${ref.namespace}`}`,
      )
      .join(', ') + (refs.length > 5 ? ', …' : '');
  const plural = kind === 'Ingress' ? 'Ingresses' : `${kind}s`;
  // The `gaps` of the overview name what could not be read.
  const isUnreadable = overview.gaps.some(
    ({ subject, reason }) => subject === plural && reason !== 'Truncated' && reason !== 'Unsupported',
  );
  if (isUnreadable)
    return `${plural} cannot be read.${known.length === 0 ? '' : ` These can: ${list(known)}.`}`;
  if (name === undefined) return known.length === 0 ? 'There is no director.' : `Name one of ${list(known)}.`;
  if (['RealServer', 'Pod', 'Server'].includes(kind))
    return `${kind} "${name}" was not found in any service of the namespace ${namespace}.`;
  const type = kind === 'Service' && overview.source.kind === 'Cluster' ? ' of type LoadBalancer' : '';
  const missing = `${kind} "${name}"${type} was not found${namespace === undefined ? '' : ` in the namespace ${namespace}`}.`;
  const names = known.map((ref) => ref.name);
  const nearest = nearestWord(name, names) ?? names.find((candidate) => candidate.startsWith(name));
  const suggestions = known.filter((ref) => ref.name === nearest);
  const inSameNamespace = suggestions.filter((ref) => ref.namespace === namespace);
  if (suggestions.length > 0)
    return `${missing} Did you mean ${list(inSameNamespace.length > 0 ? inSameNamespace : suggestions)}?`;
  return known.length === 0 ? missing : `${missing} These exist: ${list(known)}.`;
}
