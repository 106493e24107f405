import { isSameList, memoizeWith, type Problem } from '#base';
import {
  defaultQuotas,
  gatewayControllerName,
  listenerSetType,
  type GatewayListener,
  type GatewayRecord,
  type ListenerSetRecord,
  type Quotas,
} from '#cluster';
import { isIngressRoute, type ServedRoute } from './attachment.ts';
import { compareAge } from './compare-age.ts';
import {
  addSizes,
  findExceeded,
  isWithin,
  measureRoutes,
  type UsageAccounting,
  type RouteSize,
} from './route-size.ts';

/**
 * This file applies the quotas to the routes of all Gateways. The quotas limit the size of the routes in HAProxy:
 * mainly `entries` of its route map, one for each pair of host name and path, and `conditions`, which are matches that
 * need more than that lookup, such as a test of a header.
 *
 * One search finds the next route that does not fit, and has to measure the routes several times. So after
 * `maxSearches` searches, all routes that are not yet admitted are rejected.
 */
const maxSearches = 16;

/** The number of listeners that the Gateway API allows a Gateway. */
const maxListeners = 64;

type Rejection = Problem<'LimitExceeded'>;

interface ListenerRoutes {
  readonly listener: Pick<GatewayListener, 'hostname'>;
  readonly routes: readonly ServedRoute[];
}

/** A Gateway with all routes that match its listeners. Its measurements are kept for as long as this object. */
export interface GatewayRoutes {
  readonly gateway: Pick<
    GatewayRecord,
    'namespace' | 'name' | 'createdAt' | 'generation' | 'status' | 'listeners'
  >;
  readonly listeners: readonly ListenerRoutes[];
}

/** The routes that one Gateway rejects because they exceed a quota. */
export type RoutesOverQuota = ReadonlyMap<ServedRoute, Rejection>;

/** What the routes of one Gateway use at most. */
export interface GatewayUsage {
  readonly size: RouteSize;
  readonly namespaces: ReadonlySet<string>;
}

/** A route at one Gateway. A route with several Gateways is admitted to each separately. */
interface Candidate {
  readonly route: ServedRoute;
  readonly gatewayRoutes: GatewayRoutes;
  /** A value of `admissionOrder`; a lower one is admitted first. */
  readonly order: number;
}

/**
 * Candidates are admitted in this order, and then by age. Age alone would let an edit of an old route, or a new
 * listener for it, displace newer routes. The order is derived from the statuses, so the controller and all L7 switches
 * agree on it.
 *
 * `accepted`: the route is unchanged since it was accepted. `ofEditedGateway`: the same, but its Gateway has changed.
 * `edited`: the route has changed since, or is of an Ingress. `new`: it is in its first generation and not accepted.
 * `other`: it is in a later generation and not accepted.
 */
const admissionOrder = { accepted: 0, ofEditedGateway: 1, edited: 2, new: 3, other: 4 } as const;

const zeroSize: RouteSize = { entries: 0, conditions: 0, bytes: 0, steps: 0, backends: 0 };

/** The last measurement of some routes of a Gateway, by their namespace. An edit then measures only its Gateways. */
const measurementCache = new WeakMap<
  GatewayRoutes,
  Map<string, { routes: readonly ServedRoute[]; size: RouteSize }>
>();

/**
 * Finds the routes that exceed a quota: first the quotas of each Gateway, and then the total for the L7 switches. If
 * the routes of a namespace at all Gateways together exceed its quota, it borrows unused room of the total, and loses
 * that room when another namespace needs it. Apart from that, a new or edited route never displaces an accepted route
 * of another namespace, and an edited Gateway never displaces a route of another Gateway.
 * @param gateways all that the L7 switches may serve
 */
export function findRoutesOverQuota(
  gateways: readonly GatewayRoutes[],
  quotas: Quotas = defaultQuotas,
): ReadonlyMap<GatewayRoutes, RoutesOverQuota> {
  if (allFit(gateways, quotas)) return new Map();
  const candidates = listCandidates(gateways);
  const rejectedAtGateway = new Map(
    [...Map.groupBy(candidates, ({ gatewayRoutes }) => gatewayRoutes)].flatMap(([gatewayRoutes, group]) =>
      allFit([gatewayRoutes], quotas) ? [] : [...rejectAtGateway(group, quotas)],
    ),
  );
  const rest = candidates.filter((candidate) => !rejectedAtGateway.has(candidate));
  const rejected = [...rejectedAtGateway, ...rejectInTotal(rest, quotas)];
  return new Map(
    [...Map.groupBy(rejected, ([{ gatewayRoutes }]) => gatewayRoutes)].map(([gatewayRoutes, group]) => [
      gatewayRoutes,
      new Map(group.map(([{ route }, rejection]) => [route, rejection])),
    ]),
  );
}

/** Returns the namespaces that are served beyond their quota. */
export function findNamespacesOverQuota(
  gateways: readonly GatewayRoutes[],
  routesOverQuota: ReadonlyMap<GatewayRoutes, RoutesOverQuota>,
  quotas: Quotas,
): readonly string[] {
  if (allFit(gateways, quotas)) return [];
  const served = listCandidates(gateways).filter(
    ({ gatewayRoutes, route }) => routesOverQuota.get(gatewayRoutes)?.has(route) !== true,
  );
  return [...byNamespace(served)]
    .filter(
      ([namespace, group]) => !isWithin(measureCandidates(group, { quotas, namespace }), quotas.namespace),
    )
    .map(([namespace]) => namespace);
}

function allFit(gateways: readonly GatewayRoutes[], quotas: Quotas): boolean {
  const usages = gateways.map((gatewayRoutes) => gatewayUsageOf(gatewayRoutes, quotas));
  return isSurelyWithinQuotas(usages, usages, quotas);
}

/** The limits that no single Gateway can exceed. A measurement may stop when it reaches them. */
function gatewayLimits({ gateway, total }: Quotas): Pick<RouteSize, 'entries' | 'conditions'> {
  return { entries: total.entries, conditions: gateway.conditions };
}

export const gatewayUsageOf = memoizeWith((gatewayRoutes: GatewayRoutes, quotas: Quotas): GatewayUsage => ({
  size: measureRoutes(gatewayRoutes.listeners, gatewayLimits(quotas)),
  namespaces: new Set(routesOf(gatewayRoutes).map(({ namespace }) => namespace)),
}));

/**
 * A cheap sufficient test that the `checked` Gateways reject no route and take no room from others. It passes if all
 * routes fit the total, these Gateways fit their quota, and their namespaces fit theirs even if each is charged for all
 * routes of the Gateways that it uses.
 */
export function isSurelyWithinQuotas(
  checked: readonly GatewayUsage[],
  all: readonly GatewayUsage[],
  quotas: Quotas = defaultQuotas,
): boolean {
  const namespaceUsages = new Map(
    checked.flatMap(({ namespaces }) => [...namespaces].map((name) => [name, zeroSize])),
  );
  for (const { size, namespaces } of all)
    for (const namespace of namespaces) {
      const usage = namespaceUsages.get(namespace);
      if (usage !== undefined) namespaceUsages.set(namespace, addSizes(usage, size));
    }
  return (
    isWithin(all.map(({ size }) => size).reduce(addSizes, zeroSize), quotas.total) &&
    checked.every(({ size }) => isWithin(size, quotas.gateway)) &&
    [...namespaceUsages.values()].every((usage) => isWithin(usage, quotas.namespace))
  );
}

/** Whether the status of a Gateway or ListenerSet is older than its spec. Its routes may then have grown since they were accepted. */
export function hasUnobservedEdit({
  generation,
  status,
}: Pick<ListenerSetRecord, 'generation' | 'status'>): boolean {
  return !status.conditions.some(
    (condition) => condition.type === 'Accepted' && condition.observedGeneration === generation,
  );
}

/** Whether the status of a route shows that the Gateway has accepted its current generation. */
export function isAlreadyAdmitted(route: ServedRoute, gateway: GatewayRoutes['gateway']): boolean {
  return admissionOrderOf(route, gateway) <= admissionOrder.ofEditedGateway;
}

/** Returns the routes of a Gateway that count for the quotas. TCPRoutes and UDPRoutes do not use the L7 switches. */
function routesOf({ listeners }: GatewayRoutes): readonly ServedRoute[] {
  return [...new Set(listeners.flatMap(({ routes }) => routes))].filter((route) => 'hostnames' in route);
}

/** Returns the oldest first. */
function listCandidates(gateways: readonly GatewayRoutes[]): readonly Candidate[] {
  return gateways
    .toSorted((a, b) => compareAge(a.gateway, b.gateway))
    .flatMap((gatewayRoutes) =>
      routesOf(gatewayRoutes).map((route) => ({
        route,
        gatewayRoutes,
        order: admissionOrderOf(route, gatewayRoutes.gateway),
      })),
    )
    .toSorted((a, b) => compareAge(a.route, b.route));
}

/**
 * Groups the candidates by namespace, each group in the order of admission within that namespace. There, an edited
 * route ranks like an accepted one, by its age.
 */
function byNamespace(candidates: readonly Candidate[]): ReadonlyMap<string, readonly Candidate[]> {
  const orderInNamespace = ({ order }: Candidate): number =>
    order === admissionOrder.edited ? admissionOrder.accepted : Math.min(order, admissionOrder.new);
  return Map.groupBy(
    candidates.toSorted((a, b) => orderInNamespace(a) - orderInNamespace(b)),
    ({ route }) => route.namespace,
  );
}

/**
 * Applies the quotas of one Gateway. Its routes slow each other's requests, so no namespace may exceed its quota here.
 * The quota of backends is left to `rejectInTotal`, because backends take only memory.
 */
function rejectAtGateway(
  candidates: readonly Candidate[],
  quotas: Quotas,
): ReadonlyMap<Candidate, Rejection> {
  const rejected = new Map(
    [...byNamespace(candidates)].flatMap(([namespace, group]) => [
      ...admitInOrder(group, (subset) => {
        const size = measureCandidates(subset, { quotas, namespace });
        return checkSize({ ...size, backends: 0 }, quotas, { namespace });
      }),
    ]),
  );
  const queue = candidates
    .filter((candidate) => !rejected.has(candidate))
    .toSorted((a, b) => a.order - b.order);
  return new Map([...rejected, ...admitInOrder(queue, (subset) => checkGateway(subset, quotas))]);
}

/**
 * Applies the total quota. Routes beyond the quota of their namespace are admitted last, into the room that is left.
 */
function rejectInTotal(candidates: readonly Candidate[], quotas: Quotas): ReadonlyMap<Candidate, Rejection> {
  const namespaces = byNamespace(candidates);
  const borrowed = new Set<Candidate>();
  const rejected = new Map<Candidate, Rejection>();
  for (const [namespace, group] of namespaces) {
    const options = { quotas, namespace };
    const check = (subset: readonly Candidate[]) =>
      checkSize(measureCandidates(subset, options), quotas, options);
    const overQuota = admitInOrder(group, check);
    if (overQuota.size === 0) continue;
    const maxConditionCopies = maxListeners * quotas.namespace.conditions;
    const withinConditionLimit = new Set(
      group.slice(
        0,
        countFitting(group, (subset) => countConditionCopies(subset, options) <= maxConditionCopies),
      ),
    );
    for (const [candidate, rejection] of overQuota)
      if (withinConditionLimit.has(candidate)) borrowed.add(candidate);
      else rejected.set(candidate, rejection);
  }
  const queue = candidates
    .filter((candidate) => !rejected.has(candidate))
    .toSorted((a, b) => Number(borrowed.has(a)) - Number(borrowed.has(b)) || a.order - b.order);
  const overTotalQuota = admitInOrder(queue, (subset) =>
    checkSize(measureCandidates(subset, { quotas }), quotas, 'total'),
  );
  // If only one namespace has routes, it can harm no other. It then keeps the routes that were accepted under higher
  // quotas.
  const isKept = ({ order, route }: Candidate): boolean =>
    namespaces.size === 1 && order < admissionOrder.new && !isIngressRoute(route);
  return new Map([...rejected, ...overTotalQuota].filter(([candidate]) => !isKept(candidate)));
}

/**
 * Counts the conditions of routes once for each listener, because each listener has its own copy. A namespace that
 * exceeds its quota gets no more copies than its quota would give it at one Gateway with `maxListeners`.
 */
function countConditionCopies(candidates: readonly Candidate[], options: MeasureOptions): number {
  return [...Map.groupBy(candidates, ({ gatewayRoutes }) => gatewayRoutes)].reduce(
    (sum, [{ listeners }, group]) => sum + listeners.length * measureCandidates(group, options).conditions,
    0,
  );
}

/**
 * Rejects each candidate that does not fit after those before it, and with it the later ones of its namespace.
 * @param check returns undefined if the candidates fit
 */
function admitInOrder(
  candidates: readonly Candidate[],
  check: (candidates: readonly Candidate[]) => Rejection | undefined,
): ReadonlyMap<Candidate, Rejection> {
  const rejected = new Map<Candidate, Rejection>();
  // Usually all accepted routes fit, so the search begins after them.
  let fittingCount = candidates.filter(({ order }) => order === admissionOrder.accepted).length;
  for (let searches = 1; ; searches++) {
    const queue = candidates.filter((candidate) => !rejected.has(candidate));
    fittingCount = countFitting(queue, (subset) => check(subset) === undefined, fittingCount);
    const first = queue[fittingCount];
    const rejection = first && check(queue.slice(0, fittingCount + 1));
    if (rejection === undefined) return rejected;
    for (const candidate of queue.slice(fittingCount))
      if (candidate.route.namespace === first?.route.namespace) rejected.set(candidate, rejection);
      else if (searches === maxSearches) rejected.set(candidate, tooManyWaiting);
  }
}

function admissionOrderOf(route: ServedRoute, gateway: GatewayRoutes['gateway']): number {
  // The status of an Ingress does not tell which version was accepted.
  if (isIngressRoute(route)) return admissionOrder.edited;
  const { namespace: routeNamespace, generation, parents } = route;
  const ownStatuses = parents.flatMap(
    ({ controllerName, conditions, parentRef: { kind, namespace = routeNamespace, name } }) => {
      const owners =
        kind === listenerSetType.kind
          ? gateway.listeners.flatMap(({ origin }) => origin?.set ?? [])
          : [gateway];
      const parent = owners.find((owner) => owner.namespace === namespace && owner.name === name);
      return controllerName === gatewayControllerName && parent !== undefined ? [{ parent, conditions }] : [];
    },
  );
  const accepted = ownStatuses
    .flatMap(({ conditions }) => conditions)
    // A route with unsupported rules counts as accepted. Those rules still use entries of the route map, so that their
    // requests fail.
    .find(
      ({ type, status, reason }) =>
        type === 'Accepted' && (status === 'True' || reason === 'UnsupportedValue'),
    );
  if (accepted === undefined) return generation > 1 ? admissionOrder.other : admissionOrder.new;
  if (accepted.observedGeneration !== generation) return admissionOrder.edited;
  return hasUnobservedEdit(gateway) || ownStatuses.some(({ parent }) => hasUnobservedEdit(parent))
    ? admissionOrder.ofEditedGateway
    : admissionOrder.accepted;
}

/**
 * Checks the routes of one Gateway against the quotas. A namespace is also charged for the entries and conditions that
 * its routes add to those of other namespaces. That sum is checked only for namespaces with a new or edited route.
 * @param candidates in the order of admission
 * @returns undefined if they fit
 */
function checkGateway(candidates: readonly Candidate[], quotas: Quotas): Rejection | undefined {
  const newOrEdited = candidates.filter(({ order }) => order > admissionOrder.ofEditedGateway);
  const namespaceUsages = new Map(
    newOrEdited.map(({ route }) => [route.namespace, { entries: 0, conditions: 0 }]),
  );
  const size = measureCandidates(candidates, { quotas, namespaceUsages });
  return [
    ...[...namespaceUsages].map(([namespace, usage]) => checkSize(usage, quotas, { namespace })),
    checkSize(size, quotas, 'gateway'),
    checkSize({ entries: size.entries }, quotas, 'total'),
  ].find((rejection) => rejection !== undefined);
}

interface MeasureOptions {
  readonly quotas: Quotas;
  /** Set if all candidates are of this namespace. */
  readonly namespace?: string;
  /** By namespace: the measurement adds the entries and conditions that each of these namespaces causes. */
  readonly namespaceUsages?: ReadonlyMap<string, { entries: number; conditions: number }>;
}

/** Gateways are measured apart, because their policies can keep them from sharing a backend. */
function measureCandidates(
  candidates: readonly Candidate[],
  { quotas, namespace, namespaceUsages }: MeasureOptions,
): RouteSize {
  const limit = namespace === undefined ? quotas.total : quotas.namespace;
  let sum = zeroSize;
  for (const [gatewayRoutes, group] of Map.groupBy(candidates, (candidate) => candidate.gatewayRoutes)) {
    const routes = group.map(({ route }) => route);
    const cached =
      measurementCache.get(gatewayRoutes) ??
      new Map<string, { routes: readonly ServedRoute[]; size: RouteSize }>();
    const last = cached.get(namespace ?? '');
    const accounting = namespaceUsages && accountingFor(routes, namespaceUsages);
    const size =
      accounting === undefined && last !== undefined && isSameList(last.routes, routes)
        ? last.size
        : measureRoutes(
            keepRoutes(gatewayRoutes.listeners, routes),
            namespace === undefined ? gatewayLimits(quotas) : limit,
            accounting,
          );
    measurementCache.set(gatewayRoutes, cached.set(namespace ?? '', { routes, size }));
    sum = addSizes(sum, size);
    if (!isWithin(sum, limit)) break;
  }
  return sum;
}

/** Returns undefined if none of the routes is in a namespace whose usage is tracked. */
function accountingFor(
  routes: readonly ServedRoute[],
  namespaceUsages: NonNullable<MeasureOptions['namespaceUsages']>,
): UsageAccounting | undefined {
  if (!routes.some(({ namespace }) => namespaceUsages.has(namespace))) return undefined;
  const ranks = new Map(routes.map((route, rank) => [route, rank]));
  return {
    rankOf: (route) => ranks.get(route) ?? 0,
    charge: (rank, dimension, count) => {
      const usage = namespaceUsages.get(routes[rank]?.namespace ?? '');
      if (usage !== undefined) usage[dimension] += count;
    },
  };
}

function keepRoutes(
  listeners: readonly ListenerRoutes[],
  routes: readonly ServedRoute[],
): readonly ListenerRoutes[] {
  const wanted = new Set(routes);
  return listeners.map(({ listener, routes: listenerRoutes }) => ({
    listener,
    routes: listenerRoutes.filter((route) => wanted.has(route)),
  }));
}

/**
 * Returns how many of the first routes fit.
 * @param guess a number that probably fits
 */
function countFitting(
  routes: readonly Candidate[],
  fits: (routes: readonly Candidate[]) => boolean,
  guess = 0,
): number {
  if (fits(routes)) return routes.length;
  let fittingCount = fits(routes.slice(0, guess)) ? guess : 0;
  for (let upperBound = routes.length - 1; upperBound > fittingCount;) {
    const middle = Math.ceil((fittingCount + upperBound) / 2);
    if (fits(routes.slice(0, middle))) fittingCount = middle;
    else upperBound = middle - 1;
  }
  return fittingCount;
}

const tooManyWaiting: Rejection = {
  reason: 'LimitExceeded',
  message:
    'The routes of too many namespaces wait for room in the L7 switches. An administrator can raise the quotas.',
};

const dimensionTexts: Readonly<Record<keyof RouteSize, readonly [unit: string, advice: string]>> = {
  entries: [
    'entries',
    'Use fewer host names and paths. A path without a host name or with a wildcard counts for each host that ' +
      'inherits it, and a route for each Gateway and listener',
  ],
  conditions: ['conditions', 'Match fewer methods, headers, query parameters and regular expressions'],
  bytes: ['bytes of text', 'Use fewer or shorter filters and conditions'],
  steps: ['steps for each byte of a request', 'Use fewer or simpler regular expressions for one path'],
  backends: ['backends', 'Use the same filters and timeouts in many rules'],
};

/** Returns undefined if the size is within the quota of its owner. */
function checkSize(
  size: Partial<RouteSize>,
  quotas: Quotas,
  owner: 'gateway' | 'total' | { readonly namespace: string },
): Rejection | undefined {
  const [scope, subject]: [keyof Quotas, string] =
    typeof owner === 'object'
      ? ['namespace', `Namespace ${owner.namespace}`]
      : [owner, owner === 'total' ? 'All namespaces together' : 'The Gateway'];
  const limit: Partial<RouteSize> = quotas[scope];
  const dimension = findExceeded(size, limit);
  if (dimension === undefined) return undefined;
  const [unit, advice] = dimensionTexts[dimension];
  const message =
    `${subject} would need more than ${limit[dimension]} ${unit} in the L7 switches with this route. ${advice}. ` +
    `An administrator can raise the quota ${scope}.${dimension}.`;
  return { reason: 'LimitExceeded', message };
}
