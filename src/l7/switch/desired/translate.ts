import { assert, compareText, isSameList, objectKey, type ListChanges } from '#base';
import { ruleOf, type GatewayRecord } from '#cluster';
import {
  attachRoutes,
  findRoutesOverQuota,
  isIngressRoute,
  isSurelyWithinQuotas,
  validateListeners,
  closeRoutesOverQuota,
  type AttachedListener,
  type ServedRoute,
} from '#gateway';
import { RouteMap } from '../configuration/route-map.ts';
import { RouteTable, type TableEdit } from '../routes/route-table.ts';
import type { BackendAllocation } from './backend-allocations.ts';
import { BackendUses } from './backend-uses.ts';
import type { FoundServers, WeighedBackend } from './backends.ts';
import type { DesiredSwitchState } from './desired-state.ts';
import { FrontendRoutes } from './frontend-routes.ts';
import { withSessions } from './gateway-policy.ts';
import { openPorts, type OpenListener, type RejectedCertificate } from './open-ports.ts';
import type { Matches } from './port-layers.ts';
import { reweigh } from './reweigh.ts';
import { RouteBudget } from './route-budget.ts';
import {
  findServers,
  isOutdated,
  type ServerLookup,
  type LookupFacts,
  type ServerFacts,
} from './server-finder.ts';
import type { SwitchWorld } from './switch-world.ts';
import { translateRoute } from './translate-route.ts';

/** The state of a running L7 switch that the translation depends on, in addition to the objects. */
export interface RuntimeFacts extends ServerFacts {
  /** The backend allocations of the previous desired state. */
  readonly allocations: readonly BackendAllocation[];
  /** The certificates that must not be served, by `NAMESPACE/SECRET`. */
  readonly rejectedCertificates: ReadonlyMap<string, RejectedCertificate>;
}

/** The changes that a translation can follow. An edited route is removed and added. */
export interface RouteChanges extends ListChanges<ServedRoute> {
  /** The Services that may have other ports or endpoints, as `namespace/name`. */
  readonly services: ReadonlySet<string>;
}

type Outcome = readonly WeighedBackend[];

interface ListenerState {
  readonly open: OpenListener;
  readonly table: RouteTable<Outcome>;
  /** Undefined if the listener serves no client. */
  readonly frontend: FrontendRoutes | undefined;
  readonly counts: { httpRoutes: number };
}

/** What one route adds to one listener. */
interface Placement {
  readonly route: ServedRoute;
  readonly listener: ListenerState;
  readonly matches: Matches;
  /** Only those that have more than servers. */
  readonly lookups: readonly ServerLookup[];
}

type Wanted = Pick<Placement, 'route' | 'listener'>;
type Needs = Pick<
  DesiredSwitchState,
  'checks' | 'pools' | 'caCertificates' | 'refusals' | 'names' | 'http2Backends'
>;

/**
 * Translates Gateways and routes into the desired state of HAProxy. It omits what `gateway` rejects. The controller and
 * `folder/route-problems.ts` apply the same rules and report to the user.
 *
 * It then follows changes of routes, endpoints and health, at the cost of what they touch. Any other change of the
 * world needs a new translation.
 */
export class Translation {
  readonly #world: SwitchWorld;
  readonly #refused: readonly unknown[];
  readonly #uses: BackendUses;
  readonly #map: RouteMap<Outcome>;
  readonly #frontends: readonly FrontendRoutes[];
  readonly #listeners: ReadonlyMap<GatewayRecord, readonly ListenerState[]>;
  /** It is empty without limits. */
  readonly #budgets = new Map<GatewayRecord, RouteBudget>();
  readonly #gateways: readonly GatewayRecord[];
  /** The Gateways with Ingresses, where any route can change who owns a host. */
  readonly #withIngresses = new Set<GatewayRecord>();
  readonly #fixed: Pick<DesiredSwitchState, 'secrets' | 'certificates' | 'sessionKeys'>;
  /** The placements by their route, and by the key of each of its backends. */
  readonly #placements = new Map<ServedRoute | string, Set<Placement>>();
  readonly #withLookups = new Set<Placement>();
  /** The CA certificates that verify clients. */
  readonly #clientCas: Needs['caCertificates'];
  #needs: Needs;
  /** Undefined once an update has given up or thrown, because the tables may then be half changed. */
  #desired: DesiredSwitchState | undefined;

  /** @param world must show later changes of Services and endpoints */
  constructor(world: SwitchWorld, facts: RuntimeFacts) {
    const { listeners, frontends, secrets, caCertificates } = openPorts(world, facts.rejectedCertificates);
    const uses = new BackendUses(facts.allocations, world);
    const map = new RouteMap((outcome: Outcome) =>
      outcome
        .filter(({ weight }) => weight > 0)
        .map(({ backend, weight, rule, isUntimed }) => ({
          backend: uses.numberOf(backend),
          weight,
          tag: rule?.tag,
          tenant: rule?.tenant,
          isUntimed,
        })),
    );
    this.#world = world;
    this.#clientCas = caCertificates;
    this.#needs = collectNeeds([], caCertificates);
    this.#refused = listRejected(facts);
    this.#uses = uses;
    this.#map = map;
    this.#frontends = frontends.map((port, index) => new FrontendRoutes(port, index + 1, { map, uses }));
    for (const frontend of this.#frontends)
      for (const [hostname, matches] of frontend.port.handOvers) {
        frontend.count(matches, 1);
        frontend.edit(hostname, new RouteTable<Outcome>().update([], matches));
      }
    const frontendOf = new Map(this.#frontends.flatMap((one) => one.port.served.map((own) => [own, one])));
    this.#listeners = Map.groupBy(
      listeners.map((open) => ({
        open,
        table: new RouteTable<Outcome>(),
        frontend: frontendOf.get(open),
        counts: { httpRoutes: 0 },
      })),
      ({ open }) => open.gateway,
    );
    this.#gateways = [...new Set([...this.#listeners.keys(), ...(world.gateways ?? [])])];
    const files = new Set(
      frontends.flatMap(({ certificates }) =>
        [...(certificates?.values() ?? [])].flat().map(({ file }) => file),
      ),
    );
    const certificates = new Map(
      [...secrets].flatMap(([file, { pem }]) => (files.has(file) ? [[file, pem]] : [])),
    );
    this.#fixed = { secrets, certificates, sessionKeys: [] };
    this.#replace([], this.#admit(), { facts, isCharged: false });
    this.#desired = this.#commit(facts);
  }

  get desired(): DesiredSwitchState {
    assert(this.#desired !== undefined, 'a translation is not read after a failed update');
    return this.#desired;
  }

  /** @returns false if a new translation is needed. This one then has no result, and refuses further updates. */
  update(changes: RouteChanges, facts: RuntimeFacts): boolean {
    if (this.#desired === undefined) return false;
    this.#desired = undefined;
    if (!this.#editTables(changes, facts)) return false;
    this.#desired = this.#commit(facts);
    return true;
  }

  /** @returns whether that was enough. Only the edited tables show whether the routes still fit their quotas. */
  #editTables({ removed, added, services }: RouteChanges, facts: RuntimeFacts): boolean {
    if (!isSameList(this.#refused, listRejected(facts)) || !this.#uses.isAt(facts.allocations)) return false;
    const gone = new Set(removed);
    const known = this.#withServed(facts);
    const outdated = [
      ...new Set([
        ...[...removed, ...services].flatMap((key) => [...(this.#placements.get(key) ?? [])]),
        ...[...this.#withLookups].filter(({ lookups }) => lookups.some((one) => isOutdated(one, known))),
      ]),
    ];
    const parents = new Set([...removed, ...added].flatMap(({ parentRefs }) => parentRefs.map(objectKey)));
    const touched = this.#gateways.filter(
      (gateway) =>
        parents.has(objectKey(gateway)) ||
        gateway.listeners.some(({ origin }) => origin !== undefined && parents.has(objectKey(origin.set))),
    );
    if (touched.some((gateway) => this.#withIngresses.has(gateway))) return false;
    const wanted = [
      ...outdated.filter(({ route }) => !gone.has(route)),
      ...touched.flatMap((gateway) => this.#assign(gateway, this.#attach(gateway, added))),
    ];
    this.#replace(outdated, wanted, { facts, isCharged: parents.size > 0 });
    const budgets = touched.flatMap((gateway) => this.#budgets.get(gateway) ?? []);
    if (budgets.some(({ isKnown }) => !isKnown)) return false;
    return (
      budgets.length === 0 || isSurelyWithinQuotas(budgets, [...this.#budgets.values()], this.#world.quotas)
    );
  }

  /** Returns the routes of all Gateways that fit the quotas. */
  #admit(): readonly Wanted[] {
    const all = this.#gateways.map((gateway) => ({
      gateway,
      listeners: this.#attach(gateway, this.#world.routesOf(objectKey(gateway))),
    }));
    const limited = this.#world.isUnlimited === true ? [] : all;
    for (const one of limited) this.#budgets.set(one.gateway, new RouteBudget(one, this.#world.quotas));
    const excess = findRoutesOverQuota(limited, this.#world.quotas);
    return all.flatMap((one) =>
      this.#assign(one.gateway, closeRoutesOverQuota(one.listeners, excess.get(one), this.#world.quotas)),
    );
  }

  #attach(gateway: GatewayRecord, routes: readonly ServedRoute[]): readonly AttachedListener[] {
    if (routes.some(isIngressRoute)) this.#withIngresses.add(gateway);
    return attachRoutes(gateway, routes, {
      listeners: validateListeners(gateway, { hasSwitches: true }),
      labelsOf: (namespace) => this.#world.labelsOf(namespace),
    });
  }

  #assign(gateway: GatewayRecord, attached: readonly AttachedListener[]): readonly Wanted[] {
    const budget = this.#budgets.get(gateway);
    return attached.flatMap(({ listener: own, routes }) => {
      const listeners = this.#listeners.get(gateway)?.filter(({ open }) => open.listener === own) ?? [];
      // Its routes count towards the limits, but it has no table that would tell their size.
      if (listeners.length === 0 && routes.length > 0) budget?.giveUp();
      for (const { namespace } of routes) budget?.namespaces.add(namespace);
      const admitted = new Set(routes);
      return listeners.flatMap((listener) => {
        const { passed } = listener.open;
        return (passed ? [passed].filter((one) => admitted.has(one)) : routes).map((route) => ({
          route,
          listener,
        }));
      });
    });
  }

  #replace(
    outdated: readonly Placement[],
    wanted: readonly Wanted[],
    { facts, isCharged }: { readonly facts: RuntimeFacts; readonly isCharged: boolean },
  ): void {
    const before = Map.groupBy(outdated, ({ listener }) => listener);
    const after = Map.groupBy(wanted, ({ listener }) => listener);
    const fresh = [...new Set([...before.keys(), ...after.keys()])].flatMap((listener) => {
      const { open, table, frontend, counts } = listener;
      const old = before.get(listener) ?? [];
      const placed = this.#place(listener, after.get(listener) ?? [], facts);
      const [removed, added] = [
        old.flatMap(({ matches }) => matches),
        placed.flatMap(({ matches }) => matches),
      ];
      const edits = table.update(removed, added);
      frontend?.count(removed, -1);
      frontend?.count(added, 1);
      frontend?.edit(open.hostname, edits);
      const hadHttp = counts.httpRoutes > 0;
      counts.httpRoutes += countHttpRoutes(placed) - countHttpRoutes(old);
      const hasHttp = counts.httpRoutes > 0;
      const budget = isCharged ? this.#budgets.get(open.gateway) : undefined;
      // The first HTTPRoute gives every match of a GRPCRoute another condition.
      if (hasHttp !== hadHttp) budget?.giveUp();
      budget?.charge({
        listener: open.listener,
        routes: listRoutes(edits),
        hasHttp,
        entries: countEntries(edits),
      });
      return placed;
    });
    for (const placement of outdated) this.#index(placement, 'delete');
    for (const placement of fresh) this.#index(placement, 'add');
    if ([...outdated, ...fresh].some(({ lookups }) => lookups.length > 0))
      this.#needs = collectNeeds([...this.#withLookups], this.#clientCas);
  }

  #index(placement: Placement, action: 'add' | 'delete'): void {
    const { route, lookups } = placement;
    if (lookups.length > 0) this.#withLookups[action](placement);
    for (const key of [route, ...route.backendRefs.map(objectKey)]) {
      const placements = this.#placements.get(key) ?? new Set<Placement>();
      placements[action](placement);
      if (placements.size === 0) this.#placements.delete(key);
      else this.#placements.set(key, placements);
    }
  }

  #place(listener: ListenerState, wanted: readonly Wanted[], facts: RuntimeFacts): readonly Placement[] {
    const { open } = listener;
    const sources = { world: this.#world, facts: this.#withServed(facts) };
    const known = new Map<string, ServerLookup>();
    return wanted.map(({ route }) => {
      const lookups = new Set<ServerLookup>();
      const isSticky = isIngressRoute(route) && route.rules.some((one) => ruleOf(one)?.actions?.isSticky);
      const policy = isSticky ? withSessions(open.policy, open.gateway) : open.policy;
      const matches = translateRoute(route, {
        listener: open.listener,
        policy,
        keepsTls: open.keepsTls,
        world: this.#world,
        isBehindNat: this.#world.hasSourceNat === true && !this.#world.keepsClients?.(open.gateway),
        serversOf: (backend, isAuth = false) => {
          if (backend?.kind !== 'found') return 'The backend of this route does not exist.';
          const key = `${objectKey(backend.ref)}:${backend.port.port} ${isAuth} ${isSticky} ${backend.ref.needsTls}`;
          const caller = { ...open, policy: isAuth ? undefined : policy };
          const lookup = known.get(key) ?? findServers(backend, caller, sources);
          known.set(key, lookup);
          if (!hasOnlyServers(lookup)) lookups.add(lookup);
          return lookup.servers;
        },
      });
      return { route, listener, matches, lookups: [...lookups] };
    });
  }

  #commit({ allocations: before, weightOf }: RuntimeFacts): DesiredSwitchState {
    const uses = this.#uses.commit(before);
    const { rows, conditionLists } = this.#map.commit();
    const listeners = this.#frontends.map((frontend) => frontend.commit());
    const configuration = { listeners, conditionLists, backends: uses.allocations };
    const desired = { ...this.#fixed, ...this.#needs, ...uses, rows, configuration };
    return desired.pools.length === 0 ? desired : reweigh(desired, weightOf);
  }

  #withServed(facts: RuntimeFacts): LookupFacts {
    const { isUp, hasLeft, weightOf, addressesOf, hasHttp2WebSockets } = facts;
    return {
      isUp,
      hasLeft,
      weightOf,
      addressesOf,
      hasHttp2WebSockets,
      isServed: (server) => this.#uses.isServed(server),
    };
  }
}

function listRejected({ rejectedCertificates }: RuntimeFacts): readonly unknown[] {
  return [...rejectedCertificates].flatMap(([secret, { lastGood }]) => [secret, lastGood?.pem]);
}

function countHttpRoutes(placements: readonly Placement[]): number {
  return placements.filter(({ route }) => route.kind === 'HTTPRoute').length;
}

function countEntries(edits: readonly TableEdit<Outcome>[]): number {
  return edits.filter(({ path, matches }) => path !== undefined && matches !== undefined).length;
}

function listRoutes(edits: readonly TableEdit<Outcome>[]): readonly ServedRoute[] {
  return [...new Set(edits.flatMap(({ matches = [] }) => matches.flatMap(({ source }) => source ?? [])))];
}

function hasOnlyServers({
  checks,
  pools,
  caCertificates,
  refusals,
  names,
  questions,
}: ServerLookup): boolean {
  return [checks, pools, caCertificates, refusals, names, questions].every(({ length }) => length === 0);
}

function listHttp2Backends(placements: readonly Placement[]): readonly FoundServers[] {
  const found = placements
    .flatMap(({ route, lookups }) => (route.kind === 'HTTPRoute' ? lookups : []))
    .flatMap(({ servers }) => (typeof servers === 'object' && servers.isHttp2 === true ? [servers] : []));
  return [...new Map(found.map((one) => [`${one.key} ${one.tls}`, one]))]
    .toSorted(([a], [b]) => compareText(a, b))
    .map(([, one]) => one);
}

function collectNeeds(placements: readonly Placement[], clientCas: Needs['caCertificates']): Needs {
  const all = [...new Set(placements.flatMap(({ lookups }) => lookups))];
  return {
    checks: [...new Map(all.flatMap(({ checks }) => checks).map((one) => [one.id, one])).values()],
    pools: [...new Map(all.flatMap(({ pools }) => pools).map((one) => [one.key, one])).values()],
    caCertificates: new Map([...clientCas, ...all.flatMap(({ caCertificates }) => caCertificates)]),
    http2Backends: listHttp2Backends(placements),
    refusals: all.flatMap(({ refusals }) => refusals),
    names: [...new Map(all.flatMap(({ names }) => names).map((one) => [JSON.stringify(one), one]))]
      .toSorted(([a], [b]) => compareText(a, b))
      .map(([, one]) => one),
  };
}
