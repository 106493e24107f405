import {
  apiGroup,
  formatWeightRange,
  isIntercepting,
  listNodePoolAddresses,
  type VirtualServiceResource,
} from '#api';
import {
  isEqualJson,
  keepIfEqual,
  memoize,
  objectKey,
  type IpAddress,
  type ObjectKey,
  type Reason,
} from '#base';
import {
  AddressRequestMatcher,
  compilePools,
  computeDesiredState,
  describeDesired,
  wasNodeAddress,
  type Allocations,
  type DesiredState,
  type EndpointCounts,
  type IsServerDown,
  type RealServerSummary,
  type Rejection,
  type VirtualServiceSummary,
} from '#plan';
import type { ClusterView, StoredObject } from '../stores/cluster-view.ts';
import { addAddressConflicts } from './addresses-in-use.ts';
import { assignNetworks, type Assignment } from './assignment.ts';
import { findWaitCycles, recordsWithoutCycleMembers } from './address-swaps.ts';
import { chooseFirstAddresses, type FirstAddresses, type AddressOrigin } from './first-addresses.ts';
import { passToSuccessors } from './handover.ts';
import { applyAssignment, markAdoption, mergeStoredAllocations, type LeaderState } from './leader-state.ts';
import { OwnerAddressRequests } from './owner-claims.ts';
import { describeReleases, releaseAddresses } from './released-addresses.ts';
import { findSharingMembers } from './sharing-members.ts';
import { storedStatus } from './stored-status.ts';

/** What became of the newest spec of a VirtualService. */
export type Acceptance =
  | { readonly kind: 'accepted' }
  /** The spec is valid, but an address that it requests is not free yet. */
  | { readonly kind: 'waiting'; readonly reason: Reason; readonly message: string }
  | { readonly kind: 'refused'; readonly reason: Reason; readonly message: string };

export interface ServiceAssignment {
  readonly acceptance: Acceptance;
  /** The addresses and ports in force. A rejected spec keeps the previous ones. */
  readonly assignment: Assignment | undefined;
  /** The messages from `plan` that are not errors. */
  readonly warnings: readonly Rejection[];
  /** The counts of its accepted endpoints. */
  readonly endpoints: EndpointCounts;
  readonly weightRange: string;
}

/**
 * `allocations` has the address records: the specs of the VirtualAddress objects, which name the VirtualServices that
 * hold each address. `releases` says why each released address is not free yet. The third field has the addresses that
 * Services and Gateways request or have had, beyond the specs of their VirtualServices.
 */
export interface AssignedAddresses extends Pick<
  LeaderState,
  'allocations' | 'releaseBlockers' | 'wantedAddresses'
> {
  readonly virtualServices: ReadonlyMap<ObjectKey, ServiceAssignment>;
  readonly realServers: ReadonlyMap<ObjectKey, RealServerSummary>;
  /** The wall-clock time at which an address may become free, or undefined if none is awaited. */
  readonly wakeAtMs: number | undefined;
}

/**
 * Decides which VirtualServices are accepted, and on which addresses and ports, by the rules of `plan`. If a spec is
 * rejected or waits for an address, the previously accepted one stays in force.
 */
export function assignAddresses(
  stored: ClusterView,
  last: LeaderState | undefined,
  nowMs: number,
  isServerDown?: IsServerDown,
): AssignedAddresses {
  const {
    view,
    startingAllocations,
    wantedAddresses,
    origins,
    wakeAtMs: waitsUntilMs,
  } = preparePlanInput(stored, last, nowMs);
  const releaseBlockers = describeReleases(startingAllocations.addresses, view, last?.releaseBlockers, nowMs);
  const previousAssignments = last?.virtualServices ?? recordedAssignments(startingAllocations.addresses);
  const desired = computeDesired(view, {
    allocations: startingAllocations,
    releaseBlockers,
    wantedAddresses,
    before: previousAssignments,
  });
  const { virtualServices, realServers } = describeDesired(desired, isServerDown);
  const acceptances = new Map(
    view.virtualServices.map(({ entry: { key } }) => [
      key,
      acceptanceOf(virtualServices.get(key)?.rejections),
    ]),
  );
  const requestMatcher = lazyRequestMatcher(view, desired.allocations);
  const firstToRelease = findFirstToRelease(view, acceptances, requestMatcher, (members) => {
    const addresses = recordsWithoutCycleMembers(desired.allocations.addresses, members);
    // Previous assignments are left out, because falling back to them would hide a rejection.
    const next = computeDesired(view, {
      allocations: { ...desired.allocations, addresses },
      releaseBlockers: new Map(),
      wantedAddresses,
      before: new Map(),
    });
    const summaries = describeDesired(next).virtualServices;
    return ({ metadata }) => acceptanceOf(summaries.get(objectKey(metadata))?.rejections).kind === 'accepted';
  });
  if (firstToRelease !== undefined) acceptances.set(firstToRelease, releasesFirstForSwap);

  const specs = new Map(view.virtualServices.map(({ entry, withoutStatus }) => [entry.key, withoutStatus]));
  const { records: recordsAfterRelease, wakeAtMs } = releaseAddresses(desired.allocations.addresses, {
    view,
    nowMs,
    lastRecords: last?.allocations.addresses ?? {},
    // An address is pinned if the holder's own Service or Gateway had it before or asks for it. An address that only
    // comes from a service with the same sharing key (`partner`) is not.
    isPinned: (holder, ip) =>
      origins.get(objectKey(holder))?.some((origin) => origin.ip === ip && origin.kind !== 'partner') ===
      true,
    // The result is false if the holder requests other addresses, and undefined if it was deleted or rejected.
    hasAddress: (holder, ip) => {
      const key = objectKey(holder);
      const withoutStatus = specs.get(key);
      if (withoutStatus === undefined) return undefined;
      if (key === firstToRelease && !requestMatcher().keepsAddress(withoutStatus, ip)) return false;
      const summary = virtualServices.get(key);
      if (summary?.resource !== undefined) return summary.vips.some((vip) => vip.ip === ip);
      // A service loses the address of a node when the pool no longer offers it. It keeps the address while only the
      // Node object is missing.
      const isNodeMissing =
        summary?.rejections.some(({ reason }) => reason === 'AddressNotOfNode') &&
        listNodePoolAddresses(specsOf(view.addressPools)).includes(ip);
      if (wasNodeAddress(desired.allocations.addresses[ip]) && !isNodeMissing) return false;
      if (holder.releasedAt === undefined) return true;
      return requestMatcher().keepsAddress(withoutStatus, ip) ? undefined : false;
    },
  });
  // Records that a new leader creates from statuses carry the mark `adopting` until all of them are stored.
  const records = markAdoption(recordsAfterRelease, view);
  const isSame = records === desired.allocations.addresses;
  const allocations = isSame ? desired.allocations : { ...desired.allocations, addresses: records };
  const recorded = recordedAssignments(allocations.addresses);
  const assign = ({ entry: { key, object } }: ClusterView['virtualServices'][number]): ServiceAssignment => {
    const summary = virtualServices.get(key);
    const kept = recorded.get(key)?.assignment ?? storedNetworks(object);
    const decided = key === firstToRelease ? kept : assignmentFrom(summary, kept);
    const previous = previousAssignments.get(key)?.assignment;
    return {
      acceptance: withAddressOrigin(
        acceptances.get(key) ?? accepted,
        decided === undefined ? origins.get(key) : undefined,
      ),
      assignment: isEqualJson(decided, previous) ? previous : decided,
      warnings: (summary?.rejections ?? []).filter((rejection) => !isError(rejection)),
      endpoints: summary?.counts ?? noEndpoints,
      weightRange: formatWeightRange(summary?.weights ?? []),
    };
  };
  return {
    allocations,
    releaseBlockers,
    wantedAddresses,
    wakeAtMs: waitsUntilMs === undefined ? wakeAtMs : Math.min(waitsUntilMs, wakeAtMs ?? Infinity),
    realServers,
    virtualServices: new Map(view.virtualServices.map((service) => [service.entry.key, assign(service)])),
  };
}

/**
 * Returns the input of `plan`: the VirtualServices, with addresses filled in where a Service or Gateway has none yet
 * but should get a certain one, and the address records to start from. `origins` says where each such address comes
 * from, such as a status or an annotation. What has not changed keeps its identity.
 */
function preparePlanInput(
  view: ClusterView,
  last: LeaderState | undefined,
  nowMs: number,
): FirstAddresses & Pick<LeaderState, 'wantedAddresses'> & { readonly startingAllocations: Allocations } {
  const allocations = mergeStoredAllocations(view, last, nowMs);
  const { addresses: records } = allocations;
  const pools = compilePools(specsOf(view.addressPools), view.namespaceLabels);
  const input = {
    view,
    records,
    pools,
    owners: new OwnerAddressRequests(view.addressOwners, records, pools),
    nowMs,
  };
  const firstAddresses = chooseFirstAddresses(input);
  // `members` are the VirtualServices that have been accepted with their present sharing keys (`sharedAs`).
  const sharingMembers = findSharingMembers(view, last?.wantedAddresses.sharingMembers);
  // An address that a VirtualService has left passes at once to its successor in the namespace, as after a rename.
  const addresses = passToSuccessors({ ...input, view: firstAddresses.view });
  return {
    ...firstAddresses,
    wantedAddresses: keepIfEqual(last?.wantedAddresses, {
      ...firstAddresses.wantedAddresses,
      sharingMembers,
    }),
    startingAllocations: addresses === records ? allocations : { ...allocations, addresses },
  };
}

/**
 * Returns a getter for the helper that compares requested with recorded addresses. It is created lazily, because it is
 * rarely needed.
 */
function lazyRequestMatcher(
  { addressPools, namespaceLabels }: ClusterView,
  { addresses }: Allocations,
): () => AddressRequestMatcher {
  let requestMatcher: AddressRequestMatcher | undefined;
  return () =>
    (requestMatcher ??= new AddressRequestMatcher(
      addresses,
      compilePools(specsOf(addressPools), namespaceLabels),
    ));
}

type Assignments = ReadonlyMap<ObjectKey, { readonly assignment: Assignment | undefined }>;

function computeDesired(
  view: ClusterView,
  {
    allocations,
    releaseBlockers,
    wantedAddresses,
    before,
  }: Pick<LeaderState, 'allocations' | 'releaseBlockers' | 'wantedAddresses'> & {
    readonly before: Assignments;
  },
): DesiredState {
  const inForce = view.virtualServices.flatMap(
    ({ entry, withoutStatus }) =>
      applyAssignment(withoutStatus, storedNetworks(entry.object) ?? before.get(entry.key)?.assignment) ?? [],
  );
  return computeDesiredState({
    virtualServices: specsOf(view.virtualServices),
    realServers: specsOf(view.realServers),
    addressPools: specsOf(view.addressPools),
    realServerSlices: view.realServerSlices.map(({ object }) => object),
    namespaceLabels: view.namespaceLabels,
    facts: addAddressConflicts(view.facts, view.directors),
    allocations,
    releases: releaseBlockers,
    wantedAddresses,
    otherAddresses: view.otherAddresses,
    lastAccepted: { virtualServices: inForce, realServers: [], addressPools: [] },
  });
}

const releasesFirstForSwap: Acceptance = {
  kind: 'waiting',
  reason: 'AddressNotFree',
  message:
    "It and another VirtualService request each other's address. It releases its own address first, " +
    'and gets the other one within seconds.',
};

/** How many address swaps one decision tries. Each attempt costs as much as a decision. */
const maxSwapAttempts = 3;

/**
 * Finds the VirtualService, if any, that must release its address first so that an address swap can proceed. In a
 * cycle, the members wait for each other's addresses and would deadlock, so the newest one releases first.
 * @param tryWithout tests which VirtualServices would be accepted if all members released their addresses at once
 */
function findFirstToRelease(
  { virtualServices }: ClusterView,
  acceptances: ReadonlyMap<ObjectKey, Acceptance>,
  requestMatcher: () => AddressRequestMatcher,
  tryWithout: (members: readonly VirtualServiceResource[]) => (resource: VirtualServiceResource) => boolean,
): ObjectKey | undefined {
  const waiting = virtualServices.filter(({ entry }) => {
    const acceptance = acceptances.get(entry.key) ?? accepted;
    return acceptance.kind !== 'accepted' && ['AddressNotFree', 'PoolExhausted'].includes(acceptance.reason);
  });
  if (waiting.length < 2) return undefined;
  const cycles = findWaitCycles(specsOf(waiting), requestMatcher());
  if (cycles.length === 0) return undefined;
  // Try all cycles together first, because hundreds of them may be unable to swap.
  const isAcceptedTogether = tryWithout(cycles.flat());
  const youngest = cycles
    .filter((members) => members.every(isAcceptedTogether))
    .slice(0, maxSwapAttempts)
    .find((members) => members.every(tryWithout(members)))
    ?.at(-1);
  return youngest && objectKey(youngest.metadata);
}

function specsOf<R>(list: readonly StoredObject<R>[]): readonly R[] {
  return list.map(({ withoutStatus }) => withoutStatus);
}

/** Derives each VirtualService's assignment from the address records, which most decisions leave as they are. */
const recordedAssignments = memoize((addresses: Allocations['addresses']): Assignments => {
  const assignments = new Map<ObjectKey, { assignment: Assignment }>();
  for (const [ip, { pool, holders }] of Object.entries(addresses)) {
    for (const holder of holders) {
      if (holder.releasedAt !== undefined) continue;
      const key = objectKey(holder);
      const { since = '' } = holder;
      const address = { ip: ip as IpAddress, ...(pool === undefined ? {} : { pool }), since };
      const others = assignments.get(key)?.assignment.addresses ?? [];
      assignments.set(key, { assignment: { addresses: [...others, address], ports: holder.ports } });
    }
  }
  return assignments;
});

/**
 * Returns the networks in the status of a service that balances whole networks instead of a VIP. They stay in force if
 * an edit is rejected. Directors check them against the pools again.
 */
function storedNetworks(resource: VirtualServiceResource): Assignment | undefined {
  const assignment = isIntercepting(resource.spec) ? storedStatus(resource).assignment : undefined;
  return assignment?.intercept && assignment;
}

function assignmentFrom(
  summary: VirtualServiceSummary | undefined,
  recorded: Assignment | undefined,
): Assignment | undefined {
  if (summary?.resource !== undefined && isIntercepting(summary.resource.spec))
    return assignNetworks(summary.resource.spec);
  if (summary?.resource === undefined || recorded === undefined) return recorded;
  const isRecorded = ({ ip, pool }: VirtualServiceSummary['vips'][number], index: number): boolean =>
    recorded.addresses[index]?.ip === ip && recorded.addresses[index].pool === pool;
  if (summary.vips.length === recorded.addresses.length && summary.vips.every(isRecorded)) return recorded;
  const addresses = summary.vips.flatMap(({ ip, pool }) => {
    const address = recorded.addresses.find((each) => each.ip === ip);
    return address === undefined ? [] : { ...address, ...(pool === undefined ? {} : { pool }) };
  });
  return { addresses, ports: recorded.ports };
}

const noEndpoints: EndpointCounts = { realServers: 0, serving: 0, draining: 0 };
const accepted: Acceptance = { kind: 'accepted' };

/** The reason of a VirtualService that is not served because its Service must not be renumbered. */
export const addressNotKept = 'AddressNotKept';

/** Adds to a rejection where the address comes from, since the spec of the VirtualService does not show it. */
function withAddressOrigin(acceptance: Acceptance, origins: readonly AddressOrigin[] = []): Acceptance {
  if (acceptance.kind === 'accepted') return acceptance;
  const known = origins.flatMap(({ kind, ip }) => (kind === 'status' ? ip : []));
  if (known.length > 0) {
    const message =
      `Clients know it as ${known.join(', ')}, so it gets no other address unless the annotation ` +
      `${apiGroup}/addresses or address-pool asks for one. ${acceptance.message}`;
    return { ...acceptance, reason: addressNotKept, message };
  }
  const [key] = origins.flatMap((origin) => (origin.kind === 'annotation' ? origin.key : []));
  return key === undefined
    ? acceptance
    : { ...acceptance, message: `The annotation ${key} chooses the address. ${acceptance.message}` };
}

function isError({ severity }: Rejection): boolean {
  return severity === 'error';
}

function acceptanceOf(rejections: readonly Rejection[] = []): Acceptance {
  const errors = rejections.filter(isError);
  const [first] = errors;
  if (first === undefined) return accepted;
  const { reason } = first;
  const message = [...new Set(errors.map((rejection) => rejection.message))].join(' ');
  return { kind: reason === 'AddressNotFree' ? 'waiting' : 'refused', reason, message };
}
