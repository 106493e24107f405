/**
 * Keeps the result of `decide` (addresses and statuses) for the whole cluster, at a cost that follows the size of each
 * change.
 *
 * Most VirtualServices are stable: they have their addresses, and matter to others only because these are taken. So
 * `decide` gets only a scope: the services that have changed or are unstable, and those that are tied to them
 * (`findScope`). The addresses are always those that `decide` would give for the whole cluster. So are the statuses,
 * unless `hasOutdatedServices` is true.
 *
 * Services are tied by an address, a sharing key or a pool's limit. After a change of pools or node addresses, all
 * services are decided at once. After a change of directors, all are decided too, but in batches.
 */
import { isIntercepting, requestedAddresses, type VirtualAddressSpec } from '#api';
import { objectKey, type IpAddress, type ObjectKey } from '#base';
import { compilePools, type AddressRecords, type RealServerSummary } from '#plan';
import { describePools, type AddressPoolDecision } from './addresses/address-pool-decision.ts';
import type { ServiceState } from './addresses/leader-state.ts';
import { decide, type Decisions, type VirtualServiceDecision } from './decide.ts';
import type { AbsentDirector } from './directors/absent-directors.ts';
import { FleetHealth } from './directors/fleet-health.ts';
import type { Programming } from './directors/programming.ts';
import {
  affectsAllAddresses,
  affectsAllStatuses,
  changedReports,
  type DecisionContext,
} from './scope/context-change.ts';
import { findScope, pickEntries, viewOfScope, type Scope } from './scope/find-scope.ts';
import {
  Footprints,
  hasSharingKey,
  serverAddresses,
  tableSizeOf,
  wantedAddresses,
} from './scope/footprints.ts';
import type {
  ClusterContext,
  ClusterLookup,
  ServicesAndAddresses,
  ClusterView,
  ServiceObjects,
} from './stores/cluster-view.ts';

/**
 * One run of `decide`: its input (`view`), the previous results and the new ones. All three have only the
 * VirtualServices of its scope.
 */
export interface PartialDecision {
  readonly services: readonly ObjectKey[];
  readonly view: ClusterView;
  /** Undefined for the first decision. */
  readonly last: Decisions | undefined;
  readonly next: Decisions;
}

export class ClusterDecisions implements Omit<Decisions, 'state' | 'wakeAtMs'> {
  readonly virtualServices = new Map<ObjectKey, VirtualServiceDecision>();
  readonly realServers = new Map<ObjectKey, RealServerSummary>();
  addressPools: ReadonlyMap<string, AddressPoolDecision> = new Map();
  // What the directors report about failed health checks.
  health = new FleetHealth([]);
  /**
   * The decided specs of the VirtualAddress objects ("address records"), by address. Each names the VirtualServices
   * that hold the address.
   */
  readonly #records: Record<string, VirtualAddressSpec> = {};
  /** The addresses whose decided record differs from the stored one. */
  readonly #unstored = new Set<IpAddress>();
  readonly #states = new Map<ObjectKey, ServiceState>();
  /**
   * The address requests, as text, of each VirtualService that was accepted with its present sharing keys (`sharedAs`).
   * `decide` keeps them in `state.wantedAddresses.sharingMembers`.
   */
  readonly #sharingMembers = new Map<ObjectKey, string>();
  /** The addresses, RealServers and IPVS table size that each VirtualService had at its last decision. */
  readonly #footprints = new Footprints();
  /**
   * The services and addresses whose result may change with time or with other services. Every decision includes them.
   */
  #unstable: ServicesAndAddresses = { services: [], addresses: [] };
  /**
   * The VirtualServices that not all directors have programmed yet. They are decided again at each report of a
   * director.
   */
  readonly #unprogrammed = new Set<ObjectKey>();
  /** The VirtualServices whose last decision was made before the directors changed, oldest first. */
  readonly #outdated = new Set<ObjectKey>();
  readonly #outdatedBatchSize: number;
  #last: { readonly context: DecisionContext; readonly decisions: Decisions } | undefined;

  /**
   * @param outdatedBatchSize how many VirtualServices one decision takes after a change of directors. Deciding all
   * services of a large cluster at once would delay endpoint updates and the Lease renewal for seconds, at each step of
   * a rolling update of the directors.
   */
  constructor(outdatedBatchSize = 250) {
    this.#outdatedBatchSize = outdatedBatchSize;
  }

  /**
   * Whether some VirtualServices have yet to be decided after a change of directors, so that more decisions must
   * follow.
   */
  get hasOutdatedServices(): boolean {
    return this.#outdated.size > 0;
  }

  /** The address records as decided, which may not be stored yet. */
  get records(): AddressRecords {
    return this.#records;
  }

  /**
   * Makes one decision.
   * @param absent the nodes that should run a director but have no working one
   */
  update(cluster: ClusterLookup, nowMs: number, absent: readonly AbsentDirector[]): PartialDecision {
    const context = { ...cluster.context, absent };
    const partial = this.#findPartialScope(cluster, context);
    const scope = partial ?? this.#findWholeScope(cluster);
    const view = viewOfScope(scope, cluster, this.#records);
    const last = this.#last && this.#lastDecisionsFor(scope, this.#last.decisions);
    const decided = decide(view, last?.state, nowMs, absent);
    const next =
      partial === undefined || last === undefined
        ? decided
        : { ...decided, addressPools: correctPoolCounts(view, last, decided) };
    this.#keepRecords(scope, next);
    this.#keepServices(scope, last, next);
    const part = { services: [...scope.services.keys()], view, last, next };
    this.#unstable = this.#findUnstable(scope, part);
    this.#noteUnprogrammed(part, absent);
    for (const key of part.services) this.#outdated.delete(key);
    this.addressPools = next.addressPools;
    this.health = next.health;
    this.#last = { context, decisions: next };
    return part;
  }

  /** @returns undefined if the change may affect every VirtualService */
  #findPartialScope(cluster: ClusterLookup, context: DecisionContext): Scope | undefined {
    const before = this.#last?.context;
    if (before === undefined || affectsAllAddresses(before, context)) return undefined;
    const scope = this.#findScope(cluster, ...this.#findAffectedByDirectors(before, context));
    const isInPool = createInPoolTest(context);
    for (const ip of scope.addresses) {
      const [decided, stored] = [this.#records[ip], cluster.virtualAddressOf(ip)];
      // While a new leader creates records from existing statuses (`adopting`), all records carry that mark, so all are
      // in scope. A record that was restored from a backup and lies outside the pools may collide with any real server.
      if (decided?.adopting === true || stored?.adopting === true) return undefined;
      if (decided === undefined && stored !== undefined && !isInPool(ip)) return undefined;
    }
    const sizes = [...scope.services].map(
      ([key, objects]) => [key, tableSizeOf(objects, this.#states.get(key)?.assignment)] as const,
    );
    return this.#footprints.mayExceedLimits(sizes) ? undefined : scope;
  }

  /** Returns the services and addresses that have to be decided now because directors or their reports have changed. */
  #findAffectedByDirectors(before: DecisionContext, after: DecisionContext): readonly ServicesAndAddresses[] {
    const parts: ServicesAndAddresses[] = [];
    if (affectsAllStatuses(before, after)) {
      for (const key of this.virtualServices.keys()) this.#outdated.add(key);
    } else if (before.directors !== after.directors) {
      parts.push(changedReports(before.directors, after.directors), {
        services: this.#unprogrammed,
        addresses: [],
      });
    }
    return [...parts, { services: [...this.#outdated].slice(0, this.#outdatedBatchSize), addresses: [] }];
  }

  #findScope(cluster: ClusterLookup, ...more: readonly ServicesAndAddresses[]): Scope {
    const { unreadableServices, possibleHolders } = cluster.context;
    // `possibleHolders` are the directors that may have VIPs in their kernel. `releasing` lists the VIPs that such a
    // director still has although no VirtualService claims them.
    const releasing = possibleHolders.flatMap((director) => [...director.releasing] as IpAddress[]);
    const parts = [
      ...more,
      cluster.changed,
      this.#unstable,
      { services: unreadableServices, addresses: releasing },
    ];
    return findScope(parts, cluster, { records: this.#records, footprints: this.#footprints });
  }

  #findWholeScope(cluster: ClusterLookup): Scope {
    const addresses = Object.keys(this.#records) as IpAddress[];
    return this.#findScope(cluster, cluster.everything(), { services: this.#outdated, addresses });
  }

  /** The last decisions for the services of a scope. */
  #lastDecisionsFor({ services, addresses }: Scope, last: Decisions): Decisions {
    const keys = [...services.keys()];
    const realServers = keys.flatMap((key) => this.#footprints.get(key)?.realServers ?? []);
    return {
      ...last,
      virtualServices: pickEntries(keys, (key) => this.virtualServices.get(key)),
      realServers: pickEntries(realServers, (key) => this.realServers.get(key)),
      state: {
        allocations: {
          addresses: Object.fromEntries(pickEntries(addresses, (ip) => this.#records[ip])),
          marks: {},
        },
        unstored: new Set([...addresses].filter((ip) => this.#unstored.has(ip))),
        releaseBlockers: last.state.releaseBlockers,
        wantedAddresses: {
          ...last.state.wantedAddresses,
          sharingMembers: Object.fromEntries(pickEntries(keys, (key) => this.#sharingMembers.get(key))),
        },
        virtualServices: pickEntries(keys, (key) => this.#states.get(key)),
      },
    };
  }

  #keepRecords({ addresses }: Scope, { state }: Decisions): void {
    for (const ip of addresses) {
      if (state.allocations.addresses[ip] === undefined) delete this.#records[ip];
      this.#unstored.delete(ip);
    }
    Object.assign(this.#records, state.allocations.addresses);
    for (const ip of state.unstored) this.#unstored.add(ip);
  }

  #keepServices({ services }: Scope, last: Decisions | undefined, next: Decisions): void {
    for (const key of last?.realServers.keys() ?? []) this.realServers.delete(key);
    for (const [key, summary] of next.realServers) this.realServers.set(key, summary);
    const addressesByService = addressesByHolder(next.state.allocations.addresses);
    for (const [key, objects] of services) {
      const state = next.state.virtualServices.get(key);
      setOrDelete(this.virtualServices, key, next.virtualServices.get(key));
      setOrDelete(this.#states, key, state);
      setOrDelete(this.#sharingMembers, key, next.state.wantedAddresses.sharingMembers[key]);
      const footprint = {
        ...tableSizeOf(objects, state?.assignment),
        addresses: addressesByService.get(key) ?? [],
        realServers: objects.realServers.map(({ entry }) => entry.key),
        hasSharingKey: hasSharingKey(objects),
      };
      const isGone =
        !addressesByService.has(key) && !state && !objects.owner && objects.realServers.length === 0;
      this.#footprints.set(key, isGone ? undefined : footprint);
    }
  }

  #findUnstable({ services, addresses }: Scope, { view, last, next }: PartialDecision): ServicesAndAddresses {
    const { allocations, unstored } = next.state;
    const isInPool = createInPoolTest(view);
    const isVipOrInPool = (ip: IpAddress): boolean => this.#records[ip] !== undefined || isInPool(ip);
    const isSettled = (ip: IpAddress): boolean => {
      const record = allocations.addresses[ip];
      const before =
        last === undefined ? view.virtualAddresses.get(ip) : last.state.allocations.addresses[ip];
      return record === undefined ? !unstored.has(ip) : record === before && isRecordSettled(record);
    };
    const unstable = [...services].filter(
      ([key, objects]) => !isStable(objects, next.virtualServices.get(key), isVipOrInPool),
    );
    return {
      services: [...view.unreadableServices, ...unstable.map(([key]) => key)],
      addresses: [...addresses, ...(Object.keys(allocations.addresses) as IpAddress[])].filter(
        (ip) => !isSettled(ip),
      ),
    };
  }

  #noteUnprogrammed({ services, next }: PartialDecision, absent: readonly AbsentDirector[]): void {
    for (const key of services) {
      const programming = next.virtualServices.get(key)?.programming;
      // Directors serve an assignment only once the status has it. Until then, no director's report can change the
      // result.
      const isStored = next.state.virtualServices.get(key)?.storedSince !== undefined;
      if (isStored && programming !== undefined && awaitsDirectors(programming, absent))
        this.#unprogrammed.add(key);
      else this.#unprogrammed.delete(key);
    }
  }
}

/**
 * Whether a VirtualService has all that it asks for, and affects other services only by occupying its own addresses.
 * @param isVipOrInPool whether an address is a VIP, or may become one
 */
function isStable(
  objects: ServiceObjects,
  decision: VirtualServiceDecision | undefined,
  isVipOrInPool: (ip: IpAddress) => boolean,
): boolean {
  const spec = objects.virtualService?.withoutStatus.spec;
  // A service for whole networks may conflict with another whose networks overlap. They share no VIP by which
  // `findScope` could find that, so such a service is part of every decision.
  if (spec !== undefined && isIntercepting(spec)) return false;
  const assignedIps = decision?.assignment?.addresses.map(({ ip }) => ip) ?? [];
  const isServed =
    decision?.acceptance.kind === 'accepted' &&
    !decision.warnings.some(({ reason }) => reason === 'OutsidePool');
  return (
    (spec === undefined || (isServed && assignedIps.length >= requestedAddresses(spec).length)) &&
    wantedAddresses(objects).every((ip) => assignedIps.includes(ip) || !isVipOrInPool(ip)) &&
    !serverAddresses(objects).some(isVipOrInPool)
  );
}

/**
 * Whether an address record is settled: it has holders, none of them has released the address, and it is not being
 * created from a status (`adopting`).
 */
function isRecordSettled({ holders, adopting = false }: VirtualAddressSpec): boolean {
  return !adopting && holders.length > 0 && holders.every(({ releasedAt }) => releasedAt === undefined);
}

/** Whether a director has rejected the service, or a working director has yet to program it. */
function awaitsDirectors(
  { verdict: state, programmed, directors }: Programming,
  absent: readonly AbsentDirector[],
): boolean {
  return state.kind === 'refused' || programmed < directors - absent.length;
}

/**
 * Corrects the pools' counts after a partial decision, by adding the allocated addresses outside its view. Released
 * addresses are always in the view, so their count needs no correction.
 */
function correctPoolCounts(view: ClusterView, last: Decisions, next: Decisions): Decisions['addressPools'] {
  const inView = describePools(view, last.state.allocations.addresses);
  return new Map(
    [...next.addressPools].map(([name, pool]) => {
      const others = (last.addressPools.get(name)?.allocated ?? 0) - (inView.get(name)?.allocated ?? 0);
      return [name, { ...pool, allocated: pool.allocated + others }];
    }),
  );
}

function createInPoolTest({ addressPools }: ClusterContext): (ip: IpAddress) => boolean {
  const { list } = compilePools(
    addressPools.map(({ withoutStatus }) => withoutStatus),
    undefined,
  );
  return (ip) => list.some(({ addresses }) => addresses.has(ip));
}

function addressesByHolder(records: AddressRecords): ReadonlyMap<ObjectKey, readonly IpAddress[]> {
  const held = new Map<ObjectKey, readonly IpAddress[]>();
  for (const [ip, { holders }] of Object.entries(records))
    for (const key of holders.map(objectKey)) held.set(key, [...(held.get(key) ?? []), ip as IpAddress]);
  return held;
}

function setOrDelete<Key, Value>(map: Map<Key, Value>, key: Key, value: Value | undefined): void {
  if (value === undefined) map.delete(key);
  else map.set(key, value);
}
