import { isSameList, memoizeWith, type Problem } from '#base';
import {
  defaultQuotas,
  gatewayController,
  listenerSetType,
  type GatewayListener,
  type GatewayRecord,
  type ListenerSetRecord,
  type Quotas,
} from '#cluster';
import { isOfIngress, type ServedRoute } from './attachment.ts';
import { compareAge } from './compare-age.ts';
import {
  addSizes,
  findExceeded,
  isWithin,
  measureRoutes,
  type Payers,
  type RouteSize,
} from './route-size.ts';

/** Each search measures the routes several times. After this many, all routes that still wait are rejected. */
const mostSearches = 16;

/** The listeners that the Gateway API allows a Gateway. */
const mostListeners = 64;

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

/** The routes that one Gateway rejects. */
export type Excess = ReadonlyMap<ServedRoute, Rejection>;

/** What the routes of one Gateway use at most. */
export interface GatewayUsage {
  readonly size: RouteSize;
  readonly namespaces: ReadonlySet<string>;
}

/** A route at one Gateway. A route with several Gateways is admitted to each separately. */
interface Claim {
  readonly route: ServedRoute;
  readonly at: GatewayRoutes;
  readonly turn: number;
}

/**
 * Claims are admitted in this order, and then by age. Age alone would let an edit of an old route, or a new listener
 * for it, displace newer routes. The statuses tell the controller and all L7 switches alike what was there before.
 */
const turns = { accepted: 0, ofEditedGateway: 1, edited: 2, new: 3, other: 4 } as const;

const nothing: RouteSize = { entries: 0, conditions: 0, bytes: 0, steps: 0, backends: 0 };

/** The last measurement of some routes of a Gateway, by their namespace. An edit then measures only its Gateways. */
const parts = new WeakMap<GatewayRoutes, Map<string, { routes: readonly ServedRoute[]; size: RouteSize }>>();

/**
 * Finds the routes that exceed a limit: first at each Gateway, and then those for which the L7 switches have no room.
 * A namespace whose Gateways together are over its quota borrows that room, and returns it when another needs it.
 * Otherwise a new or edited route never displaces an accepted route of another namespace, and an edited Gateway none
 * of another Gateway.
 * @param gateways all that the L7 switches may serve
 */
export function findExcess(
  gateways: readonly GatewayRoutes[],
  quotas: Quotas = defaultQuotas,
): ReadonlyMap<GatewayRoutes, Excess> {
  if (allFit(gateways, quotas)) return new Map();
  const claims = listClaims(gateways);
  const local = new Map(
    [...Map.groupBy(claims, ({ at }) => at)].flatMap(([at, own]) =>
      allFit([at], quotas) ? [] : [...rejectAtGateway(own, quotas)],
    ),
  );
  const rest = claims.filter((claim) => !local.has(claim));
  const refused = [...local, ...rejectInTotal(rest, quotas)];
  return new Map(
    [...Map.groupBy(refused, ([{ at }]) => at)].map(([at, own]) => [
      at,
      new Map(own.map(([{ route }, rejection]) => [route, rejection])),
    ]),
  );
}

/** Returns the namespaces that are served beyond their quota. */
export function findBorrowers(
  gateways: readonly GatewayRoutes[],
  excess: ReadonlyMap<GatewayRoutes, Excess>,
  quotas: Quotas,
): readonly string[] {
  if (allFit(gateways, quotas)) return [];
  const served = listClaims(gateways).filter(({ at, route }) => excess.get(at)?.has(route) !== true);
  return [...byNamespace(served)]
    .filter(([namespace, own]) => !isWithin(measureClaims(own, { quotas, namespace }), quotas.namespace))
    .map(([namespace]) => namespace);
}

function allFit(gateways: readonly GatewayRoutes[], quotas: Quotas): boolean {
  const used = gateways.map((at) => usageOf(at, quotas));
  return surelyFit(used, used, quotas);
}

/** No Gateway can have more, so a measurement may stop there. */
function mostAtGateway({ gateway, total }: Quotas): Pick<RouteSize, 'entries' | 'conditions'> {
  return { entries: total.entries, conditions: gateway.conditions };
}

export const usageOf = memoizeWith((at: GatewayRoutes, quotas: Quotas): GatewayUsage => ({
  size: measureRoutes(at.listeners, mostAtGateway(quotas)),
  namespaces: new Set(routesOf(at).map(({ namespace }) => namespace)),
}));

/**
 * Proves cheaply that some Gateways reject no route and take no room from others: all routes fit, and the namespaces
 * of these Gateways would even if each paid for everything at the Gateways that it uses.
 */
export function surelyFit(
  some: readonly GatewayUsage[],
  all: readonly GatewayUsage[],
  quotas: Quotas = defaultQuotas,
): boolean {
  const bills = new Map(some.flatMap(({ namespaces }) => [...namespaces].map((name) => [name, nothing])));
  for (const { size, namespaces } of all)
    for (const namespace of namespaces) {
      const bill = bills.get(namespace);
      if (bill !== undefined) bills.set(namespace, addSizes(bill, size));
    }
  return (
    isWithin(all.map(({ size }) => size).reduce(addSizes, nothing), quotas.total) &&
    some.every(({ size }) => isWithin(size, quotas.gateway)) &&
    [...bills.values()].every((bill) => isWithin(bill, quotas.namespace))
  );
}

/** Whether the status of a Gateway or ListenerSet is older than its spec. Its routes may then have grown since they were accepted. */
export function isEdited({ generation, status }: Pick<ListenerSetRecord, 'generation' | 'status'>): boolean {
  return !status.conditions.some((one) => one.type === 'Accepted' && one.observedGeneration === generation);
}

/** Whether the status of a route gives it a place among the accepted routes of a Gateway. */
export function holdsPlace(route: ServedRoute, gateway: GatewayRoutes['gateway']): boolean {
  return turnOf(route, gateway) <= turns.ofEditedGateway;
}

/** TCPRoutes and UDPRoutes do not use the L7 switches. */
function routesOf({ listeners }: GatewayRoutes): readonly ServedRoute[] {
  return [...new Set(listeners.flatMap(({ routes }) => routes))].filter((route) => 'hostnames' in route);
}

/** Returns the oldest first. */
function listClaims(gateways: readonly GatewayRoutes[]): readonly Claim[] {
  return gateways
    .toSorted((a, b) => compareAge(a.gateway, b.gateway))
    .flatMap((at) => routesOf(at).map((route) => ({ route, at, turn: turnOf(route, at.gateway) })))
    .toSorted((a, b) => compareAge(a.route, b.route));
}

/** Returns the claims of each namespace in the order in which it keeps them. An edited route has the place of its age. */
function byNamespace(claims: readonly Claim[]): ReadonlyMap<string, readonly Claim[]> {
  const placeOf = ({ turn }: Claim): number =>
    turn === turns.edited ? turns.accepted : Math.min(turn, turns.new);
  return Map.groupBy(
    claims.toSorted((a, b) => placeOf(a) - placeOf(b)),
    ({ route }) => route.namespace,
  );
}

/** The routes of one Gateway slow each other's requests, so nothing is borrowed here. Backends take only memory. */
function rejectAtGateway(claims: readonly Claim[], quotas: Quotas): ReadonlyMap<Claim, Rejection> {
  const refused = new Map(
    [...byNamespace(claims)].flatMap(([namespace, own]) => [
      ...admitInOrder(own, (some) => {
        const size = measureClaims(some, { quotas, namespace });
        return checkSize({ ...size, backends: 0 }, quotas, { namespace });
      }),
    ]),
  );
  const queue = claims.filter((claim) => !refused.has(claim)).toSorted((a, b) => a.turn - b.turn);
  return new Map([...refused, ...admitInOrder(queue, (some) => checkGateway(some, quotas))]);
}

function rejectInTotal(claims: readonly Claim[], quotas: Quotas): ReadonlyMap<Claim, Rejection> {
  const namespaces = byNamespace(claims);
  const borrowed = new Set<Claim>();
  const refused = new Map<Claim, Rejection>();
  for (const [namespace, own] of namespaces) {
    const options = { quotas, namespace };
    const check = (some: readonly Claim[]) => checkSize(measureClaims(some, options), quotas, options);
    const beyond = admitInOrder(own, check);
    if (beyond.size === 0) continue;
    const mostCopies = mostListeners * quotas.namespace.conditions;
    const affordable = new Set(
      own.slice(
        0,
        countFitting(own, (some) => countCopies(some, options) <= mostCopies),
      ),
    );
    for (const [claim, rejection] of beyond)
      if (affordable.has(claim)) borrowed.add(claim);
      else refused.set(claim, rejection);
  }
  const queue = claims
    .filter((claim) => !refused.has(claim))
    .toSorted((a, b) => Number(borrowed.has(a)) - Number(borrowed.has(b)) || a.turn - b.turn);
  const surplus = admitInOrder(queue, (some) => checkSize(measureClaims(some, { quotas }), quotas, 'total'));
  // The only namespace can harm no other, so it keeps what was accepted under wider limits.
  const isKept = ({ turn, route }: Claim): boolean =>
    namespaces.size === 1 && turn < turns.new && !isOfIngress(route);
  return new Map([...refused, ...surplus].filter(([claim]) => !isKept(claim)));
}

/** Each listener has a copy of its conditions. A borrower gets no more of these than one Gateway could give it. */
function countCopies(claims: readonly Claim[], options: MeasureOptions): number {
  return [...Map.groupBy(claims, ({ at }) => at)].reduce(
    (sum, [{ listeners }, own]) => sum + listeners.length * measureClaims(own, options).conditions,
    0,
  );
}

/**
 * Rejects each claim that does not fit after those before it, and with it the later ones of its namespace.
 * @param check returns undefined if the claims fit
 */
function admitInOrder(
  claims: readonly Claim[],
  check: (claims: readonly Claim[]) => Rejection | undefined,
): ReadonlyMap<Claim, Rejection> {
  const refused = new Map<Claim, Rejection>();
  // Usually all accepted routes fit, so the search begins after them.
  let kept = claims.filter(({ turn }) => turn === turns.accepted).length;
  for (let searches = 1; ; searches++) {
    const queue = claims.filter((claim) => !refused.has(claim));
    kept = countFitting(queue, (some) => check(some) === undefined, kept);
    const first = queue[kept];
    const rejection = first && check(queue.slice(0, kept + 1));
    if (rejection === undefined) return refused;
    for (const claim of queue.slice(kept))
      if (claim.route.namespace === first?.route.namespace) refused.set(claim, rejection);
      else if (searches === mostSearches) refused.set(claim, crowded);
  }
}

function turnOf(route: ServedRoute, gateway: GatewayRoutes['gateway']): number {
  // The status of an Ingress does not tell which version was accepted.
  if (isOfIngress(route)) return turns.edited;
  const { namespace: own, generation, parents } = route;
  const ours = parents.flatMap(
    ({ controllerName, conditions, parentRef: { kind, namespace = own, name } }) => {
      const owners =
        kind === listenerSetType.kind
          ? gateway.listeners.flatMap(({ origin }) => origin?.set ?? [])
          : [gateway];
      const parent = owners.find((one) => one.namespace === namespace && one.name === name);
      return controllerName === gatewayController && parent !== undefined ? [{ parent, conditions }] : [];
    },
  );
  const accepted = ours
    .flatMap(({ conditions }) => conditions)
    // Unsupported rules keep their entries, so that their requests fail.
    .find(
      ({ type, status, reason }) =>
        type === 'Accepted' && (status === 'True' || reason === 'UnsupportedValue'),
    );
  if (accepted === undefined) return generation > 1 ? turns.other : turns.new;
  if (accepted.observedGeneration !== generation) return turns.edited;
  return isEdited(gateway) || ours.some(({ parent }) => isEdited(parent))
    ? turns.ofEditedGateway
    : turns.accepted;
}

/**
 * A namespace also pays for the entries and conditions that its routes add to those of others. Only a namespace that
 * asks for more is held to that sum.
 * @param claims in the order of admission
 * @returns undefined if they fit
 */
function checkGateway(claims: readonly Claim[], quotas: Quotas): Rejection | undefined {
  const asking = claims.filter(({ turn }) => turn > turns.ofEditedGateway);
  const bills = new Map(asking.map(({ route }) => [route.namespace, { entries: 0, conditions: 0 }]));
  const size = measureClaims(claims, { quotas, bills });
  return [
    ...[...bills].map(([namespace, bill]) => checkSize(bill, quotas, { namespace })),
    checkSize(size, quotas, 'gateway'),
    checkSize({ entries: size.entries }, quotas, 'total'),
  ].find((rejection) => rejection !== undefined);
}

interface MeasureOptions {
  readonly quotas: Quotas;
  /** Set if all claims are of this namespace. */
  readonly namespace?: string;
  /** What these namespaces cause is added here. */
  readonly bills?: ReadonlyMap<string, { entries: number; conditions: number }>;
}

/** Gateways are measured apart, because their policies can keep them from sharing a backend. */
function measureClaims(claims: readonly Claim[], { quotas, namespace, bills }: MeasureOptions): RouteSize {
  const most = namespace === undefined ? quotas.total : quotas.namespace;
  let sum = nothing;
  for (const [at, own] of Map.groupBy(claims, (claim) => claim.at)) {
    const routes = own.map(({ route }) => route);
    const known = parts.get(at) ?? new Map<string, { routes: readonly ServedRoute[]; size: RouteSize }>();
    const last = known.get(namespace ?? '');
    const payers = bills && payersOf(routes, bills);
    const size =
      payers === undefined && last !== undefined && isSameList(last.routes, routes)
        ? last.size
        : measureRoutes(
            select(at.listeners, routes),
            namespace === undefined ? mostAtGateway(quotas) : most,
            payers,
          );
    parts.set(at, known.set(namespace ?? '', { routes, size }));
    sum = addSizes(sum, size);
    if (!isWithin(sum, most)) break;
  }
  return sum;
}

/** Returns undefined if none of the routes has a bill. */
function payersOf(
  routes: readonly ServedRoute[],
  bills: NonNullable<MeasureOptions['bills']>,
): Payers | undefined {
  if (!routes.some(({ namespace }) => bills.has(namespace))) return undefined;
  const ranks = new Map(routes.map((route, rank) => [route, rank]));
  return {
    rankOf: (route) => ranks.get(route) ?? 0,
    charge: (rank, dimension, count) => {
      const bill = bills.get(routes[rank]?.namespace ?? '');
      if (bill !== undefined) bill[dimension] += count;
    },
  };
}

function select(
  listeners: readonly ListenerRoutes[],
  routes: readonly ServedRoute[],
): readonly ListenerRoutes[] {
  const wanted = new Set(routes);
  return listeners.map(({ listener, routes: own }) => ({
    listener,
    routes: own.filter((one) => wanted.has(one)),
  }));
}

/**
 * Returns how many of the first routes fit.
 * @param guess a number that probably fits
 */
function countFitting(
  routes: readonly Claim[],
  fits: (routes: readonly Claim[]) => boolean,
  guess = 0,
): number {
  if (fits(routes)) return routes.length;
  let kept = fits(routes.slice(0, guess)) ? guess : 0;
  for (let most = routes.length - 1; most > kept;) {
    const middle = Math.ceil((kept + most) / 2);
    if (fits(routes.slice(0, middle))) kept = middle;
    else most = middle - 1;
  }
  return kept;
}

const crowded: Rejection = {
  reason: 'LimitExceeded',
  message:
    'The routes of too many namespaces wait for room in the L7 switches. An administrator can raise the quotas.',
};

const wording: Readonly<Record<keyof RouteSize, readonly [unit: string, advice: string]>> = {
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
  const [unit, advice] = wording[dimension];
  const message =
    `${subject} would need more than ${limit[dimension]} ${unit} in the L7 switches with this route. ${advice}. ` +
    `An administrator can raise the quota ${scope}.${dimension}.`;
  return { reason: 'LimitExceeded', message };
}
