import {
  healthCheckTypeOf,
  listNodeAddresses,
  virtualServiceKeyOf,
  type RealServerResource,
  type RealServerSliceResource,
  type VirtualServiceResource,
} from '#api';
import { memoizeWith, objectKey, type ObjectKey } from '#base';
import { findNodeOf, type RealServerSummary } from '#plan';
import {
  addPoolWarnings,
  describePools,
  type AddressPoolDecision,
} from './addresses/address-pool-decision.ts';
import { sumUpReports, type ServiceReports } from './directors/service-reports.ts';
import type { ClusterView, StoredObject } from './stores/cluster-view.ts';
import type { AbsentDirector } from './directors/absent-directors.ts';
import { findClientPaths } from './directors/client-paths.ts';
import { FleetHealth } from './directors/fleet-health.ts';
import { reportsByAddress, type AddressInUse } from './addresses/addresses-in-use.ts';
import { assignAddresses, type ServiceAssignment } from './addresses/assign-addresses.ts';
import { isServedAlike, type Assignment } from './addresses/assignment.ts';
import {
  findUnstored,
  type LeaderState,
  type PresentForm,
  type ServiceState,
} from './addresses/leader-state.ts';
import { compareVersions } from './directors/live-directors.ts';
import {
  DirectorFleet,
  fleetOfNodes,
  workingDirectors,
  type NeededVersions,
  type Programming,
} from './directors/programming.ts';
import { storedStatus, type StoredStatus } from './addresses/stored-status.ts';

/** The content of the status of a VirtualService. */
export interface VirtualServiceDecision extends ServiceAssignment, ServiceReports {
  readonly uid: string;
  readonly generation: number | undefined;
  /** The types of its health checks. */
  readonly check: string;
  readonly weightPolicy: string;
  readonly programming: Programming;
  /** Director reports that other hosts use one of its addresses. */
  readonly addressesInUse: readonly AddressInUse[];
}

export interface Decisions {
  readonly virtualServices: ReadonlyMap<ObjectKey, VirtualServiceDecision>;
  readonly addressPools: ReadonlyMap<string, AddressPoolDecision>;
  /** The RealServer summaries from `plan`. An unchanged summary keeps its identity. */
  readonly realServers: ReadonlyMap<ObjectKey, RealServerSummary>;
  readonly health: FleetHealth;
  readonly state: LeaderState;
  /** The wall-clock time of the next decision if no event comes first, or undefined if none is needed. */
  readonly wakeAtMs: number | undefined;
}

/**
 * Computes the status of every VirtualService and AddressPool from the stored objects and the leader's state. The
 * result is deterministic. The caller writes what differs from the stored statuses.
 */
export function decide(
  view: ClusterView,
  last: LeaderState | undefined,
  nowMs: number,
  absent: readonly AbsentDirector[] = [],
): Decisions {
  const health = new FleetHealth(workingDirectors(view.directors, absent));
  const assigned = assignAddresses(view, last, nowMs, (key, server) => health.isDown(key, server));
  const { allocations, releases, claims, realServers, wakeAtMs } = assigned;
  const fleet = new DirectorFleet(view.directors, absent);
  const routedPools = new Set(
    view.addressPools.flatMap(({ entry, specOnly }) => (specOnly.spec.announce?.routed ? entry.key : [])),
  );
  const ofNodes = listNodeAddresses(view.addressPools.map(({ specOnly }) => specOnly));
  const inUse = reportsByAddress(
    workingDirectors(view.directors, absent),
    view.addressPools.map(({ specOnly }) => specOnly),
  );
  const versions = new NeededVersionsOfServices(view);
  const behind = Map.groupBy(
    view.realServers.map(({ specOnly }) => specOnly),
    virtualServiceKeyOf,
  );
  const virtualServices = new Map<ObjectKey, VirtualServiceDecision>();
  const states = new Map<ObjectKey, ServiceState>();
  for (const seen of view.virtualServices) {
    const { key, uid, object } = seen.entry;
    const service = assigned.virtualServices.get(key);
    if (service === undefined) continue;
    const { assignment } = service;
    const before = last?.virtualServices.get(key);
    const present = presentForm(seen, assignment, before?.present);
    const isSame = before?.uid === uid && before.assignment === assignment && before.present === present;
    states.set(key, isSame ? before : { uid, assignment, present });
    const wasProgrammed = wasProgrammedBefore(seen, assignment);
    const needed = present && versions.of(seen, present, wasProgrammed);
    const addresses = assignment?.addresses.map((one) => {
      const pool = allocations.addresses[one.ip]?.lastPool?.name;
      return pool === undefined ? one : { ...one, pool };
    });
    const vips = addresses?.filter(({ ip }) => !ofNodes.includes(ip)) ?? [];
    const nodes =
      addresses?.flatMap(
        ({ ip }) => (ofNodes.includes(ip) && findNodeOf(ip, view.facts.cluster?.nodes)) || [],
      ) ?? [];
    const own = nodes.length === 0 ? fleet : fleetOfNodes(nodes, view.directors, absent);
    // The directors of its nodes speak for all addresses of a service, since it is not Ready without them.
    const paths = findClientPaths(own.reporting, own === fleet ? vips : [], routedPools);
    virtualServices.set(key, {
      uid,
      generation: object.metadata.generation,
      ...service,
      check: describeChecks(object, behind.get(key) ?? []),
      weightPolicy: object.spec.weightPolicy?.type ?? 'Static',
      programming: own.ask({
        object: `VirtualService ${key}`,
        needed,
        wasProgrammed,
        paths,
        addresses: vips,
        hasNetworks: assignment?.intercept !== undefined,
      }),
      addressesInUse: assignment?.addresses.flatMap(({ ip }) => inUse.get(ip) ?? []) ?? [],
      ...sumUpReports(own.reporting, key, paths),
    });
  }
  return {
    virtualServices,
    addressPools: addPoolWarnings(describePools(view, allocations.addresses), view, fleet.reporting),
    realServers,
    health,
    state: {
      allocations,
      releases,
      claims,
      unstored: findUnstored(view, allocations),
      virtualServices: states,
    },
    wakeAtMs,
  };
}

/** Lists the types in use, because a RealServer may replace the check of its VirtualService. */
function describeChecks(
  { spec }: VirtualServiceResource,
  realServers: readonly RealServerResource[],
): string {
  const types = realServers
    .filter((one) => one.spec.refuse === undefined)
    .map((one) => healthCheckTypeOf(one.spec.healthCheck ?? spec.healthCheck));
  return [...new Set(types)].toSorted().join() || healthCheckTypeOf(spec.healthCheck);
}

/**
 * Finds the resource version since which the API server has stored this spec with this assignment. It is compared with
 * the versions that directors report.
 */
function presentForm(
  seen: StoredObject<VirtualServiceResource>,
  assignment: Assignment | undefined,
  last: PresentForm | undefined,
): PresentForm | undefined {
  const { object, resourceVersion } = seen.entry;
  const { generation } = object.metadata;
  if (assignment === undefined) return undefined;
  if (last !== undefined && last.generation === generation && last.assignment === assignment) return last;
  const stored = storedStatus(object);
  if (!isStored(stored, assignment)) return undefined;
  // At the start of a session, the previous leader may already have seen it programmed, at an unknown version.
  const isKnown = last === undefined && stored.programmedGeneration === generation;
  return { generation, assignment, version: isKnown ? '0' : resourceVersion };
}

function wasProgrammedBefore(
  { entry }: StoredObject<VirtualServiceResource>,
  assignment: Assignment | undefined,
): boolean {
  const stored = storedStatus(entry.object);
  const { generation } = entry.object.metadata;
  return stored.programmedGeneration === generation && isStored(stored, assignment);
}

/** Whether the stored status contains the assignment. Usually we wrote it ourselves, so each pair is compared once. */
function isStored(stored: StoredStatus, assignment: Assignment | undefined): boolean {
  if (assignment === undefined || stored.assignment === undefined) return assignment === stored.assignment;
  return isStoredAlike(stored.assignment, assignment);
}

const isStoredAlike = memoizeWith((stored: Assignment, decided: Assignment) =>
  isServedAlike(stored, decided),
);

/**
 * The versions that the kernels must contain before a VirtualService counts as programmed. The first time this includes
 * its real servers. Later they change all the time, and `Programmed` stays true.
 */
class NeededVersionsOfServices {
  readonly #view: ClusterView;
  #ofRealServers: ReadonlyMap<ObjectKey, string> | undefined;
  #ofSlices: ReadonlyMap<ObjectKey, string> | undefined;

  constructor(view: ClusterView) {
    this.#view = view;
  }

  of(
    { entry }: StoredObject<VirtualServiceResource>,
    { version }: PresentForm,
    wasProgrammed: boolean,
  ): NeededVersions {
    if (wasProgrammed) return { virtualServices: version };
    this.#ofRealServers ??= newestVersions(
      this.#view.realServers.flatMap(({ specOnly, specVersion }) => {
        const key = virtualServiceKeyOf(specOnly);
        return key === undefined ? [] : [[key, specVersion] as const];
      }),
    );
    this.#ofSlices ??= newestVersions(
      this.#view.realServerSlices.map(({ object, resourceVersion }) => [serviceOf(object), resourceVersion]),
    );
    const realServers = this.#ofRealServers.get(entry.key);
    const realServerSlices = this.#ofSlices.get(entry.key);
    return {
      virtualServices: version,
      ...(realServers === undefined ? {} : { realServers }),
      ...(realServerSlices === undefined ? {} : { realServerSlices }),
    };
  }
}

function serviceOf({ metadata, spec }: RealServerSliceResource): ObjectKey {
  return objectKey({ ...metadata, name: spec.virtualServiceName });
}

function newestVersions(versions: readonly (readonly [ObjectKey, string])[]): ReadonlyMap<ObjectKey, string> {
  const newest = new Map<ObjectKey, string>();
  for (const [key, version] of versions) {
    const last = newest.get(key);
    if (last === undefined || compareVersions(version, last) > 0) newest.set(key, version);
  }
  return newest;
}
