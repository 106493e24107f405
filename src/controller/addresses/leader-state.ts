import type { AddressHolder, VirtualAddressSpec, VirtualServiceResource } from '#api';
import {
  formatTime,
  isEqualJson,
  isSameList,
  memoizeWith,
  objectKey,
  type IpAddress,
  type ObjectKey,
} from '#base';
import {
  adoptFromStatuses,
  compilePools,
  createAddressPolicy,
  effectiveVirtualService,
  type WantedAddresses,
  type AddressRecords,
  type Allocations,
} from '#plan';
import type { ClusterView } from '../stores/cluster-view.ts';
import type { Assignment } from './assignment.ts';
import { storedStatus } from './stored-status.ts';

/**
 * The state that a leader keeps between decisions. Losing it is harmless: the VirtualAddress objects record which
 * VirtualService has which address, and the next leader starts from them.
 */
export interface LeaderState {
  /** The address records (specs of VirtualAddress objects) as decided, which may not be stored yet. */
  readonly allocations: Allocations;
  /** The addresses for which the stored record differs from the decided one. */
  readonly unstored: ReadonlySet<IpAddress>;
  /** Why each released address cannot be assigned yet, by address. It is the value for `DesiredStateInput.releases`. */
  readonly releaseBlockers: ReadonlyMap<string, string>;
  /**
   * The addresses that Services and Gateways ask for or have had, beyond those in the specs of their VirtualServices.
   * It is the value for `DesiredStateInput.wantedAddresses`.
   */
  readonly wantedAddresses: WantedAddresses;
  readonly virtualServices: ReadonlyMap<ObjectKey, ServiceState>;
}

/** The leader's state for one VirtualService. */
export interface ServiceState {
  readonly uid: string;
  /** The addresses and ports that it has. */
  readonly assignment: Assignment | undefined;
  /**
   * The resource version since which the API server has both the current spec and the current assignment. Undefined
   * until it has both.
   */
  readonly storedSince: StoredAssignment | undefined;
}

/** A generation of a spec with its assignment, and the resource version since which the API server has both. */
export interface StoredAssignment {
  readonly generation: number | undefined;
  readonly assignment: Assignment;
  readonly version: string;
}

/**
 * Returns the address records (specs of VirtualAddress objects) for the next decision. The leader trusts its own record
 * of an address that a VirtualService has, and its own changes that are not stored yet. So no client of the API server
 * can take an address away from a VirtualService. All other records count as they are stored, so a user can free an
 * address by deleting its record, and can restore a record.
 * Returns the object of the last decision if nothing has changed.
 */
export function mergeStoredAllocations(
  view: ClusterView,
  last: LeaderState | undefined,
  nowMs: number,
): Allocations {
  if (last === undefined) return { addresses: buildInitialRecords(view, nowMs), marks: {} };
  const decided = last.allocations.addresses;
  const exists = createExistsTest(view);
  const records: Record<string, VirtualAddressSpec> = {};
  const changedByOthers: IpAddress[] = [];
  let isSame = true;
  for (const ip of new Set([...(Object.keys(decided) as IpAddress[]), ...view.virtualAddresses.keys()])) {
    const decidedRecord = decided[ip];
    const stored = view.virtualAddresses.get(ip);
    const isDecidedTrusted =
      last.unstored.has(ip) ||
      (decidedRecord !== undefined && stored !== undefined && isSameRecord(stored, decidedRecord)) ||
      decidedRecord?.holders.some(
        (holder) => holder.releasedAt === undefined && exists(objectKey(holder)),
      ) === true;
    const record = isDecidedTrusted ? decidedRecord : stored;
    if (record !== undefined) records[ip] = record;
    if (record === decidedRecord) continue;
    isSame = false;
    changedByOthers.push(ip);
  }
  const assignmentOf = (key: ObjectKey) => last.virtualServices.get(key)?.assignment;
  const current = isSame ? decided : releaseUnused(records, changedByOthers, assignmentOf, nowMs);
  const addresses = inAssignedOrder(current, assignmentOf);
  return addresses === decided ? last.allocations : { addresses, marks: {} };
}

/**
 * Puts the records of each VirtualService into the order of its assignment. `plan` matches requests of the same family
 * and pool with records in that order, so in any other order, two sharing keys would swap their addresses. Records that
 * are already in order keep their identity.
 */
function inAssignedOrder(
  records: AddressRecords,
  assignmentOf: (virtualService: ObjectKey) => Assignment | undefined,
): AddressRecords {
  const listEarlierAddresses = (holder: AddressHolder, ip: string): readonly string[] => {
    const assignedIps = assignmentOf(objectKey(holder))?.addresses.map((address): string => address.ip) ?? [];
    return assignedIps.slice(0, Math.max(assignedIps.indexOf(ip), 0));
  };
  const ordered: Record<string, VirtualAddressSpec> = {};
  const seen = new Set<string>();
  // A topological sort: an address is taken when it comes up again, after those that precede it.
  const stack = Object.keys(records).toReversed();
  for (let ip = stack.pop(); ip !== undefined; ip = stack.pop()) {
    const record = records[ip];
    if (record === undefined) continue;
    if (seen.has(ip)) ordered[ip] = record;
    else {
      seen.add(ip);
      stack.push(ip);
      for (const holder of record.holders)
        for (const earlier of listEarlierAddresses(holder, ip)) if (!seen.has(earlier)) stack.push(earlier);
    }
  }
  return isSameList(Object.keys(ordered), Object.keys(records)) ? records : ordered;
}

/** Returns a new leader's records: the stored ones, plus addresses that appear only in statuses. */
function buildInitialRecords(view: ClusterView, nowMs: number): AddressRecords {
  const { virtualServices, virtualAddresses, addressPools, namespaceLabels, facts } = view;
  const statuses = new Map(
    virtualServices.map(({ entry }) => [entry.key, storedStatus(entry.object).assignment]),
  );
  // Unused records are released before records are created from statuses, so that a forged status cannot prove that a
  // VirtualService has another address.
  const records = releaseUnused(
    Object.fromEntries(virtualAddresses),
    [...virtualAddresses.keys()],
    (key) => statuses.get(key),
    nowMs,
  );
  const pools = compilePools(
    addressPools.map(({ withoutStatus }) => withoutStatus),
    namespaceLabels,
  );
  const adopted = adoptFromStatuses(
    records,
    virtualServices.map(({ entry }) => entry.object),
    { pools, policy: createAddressPolicy(facts) },
  );
  return inAssignedOrder(adopted, (key) => statuses.get(key));
}

/**
 * A new leader creates records for the addresses that only statuses name. It marks them as `adopting`, so that the next
 * leader completes the work if this one fails.
 * While any record has that mark, this function gives it to all records, because any of them may be stored first. It
 * removes the marks once every record is stored. Returns the same object if nothing changes.
 */
export function markAdoption(records: AddressRecords, { virtualAddresses }: ClusterView): AddressRecords {
  if (!Object.values(records).some(({ adopting }) => adopting === true)) return records;
  const entries = Object.entries(records);
  const isDone = entries.every(([ip]) => virtualAddresses.has(ip as IpAddress));
  if (!isDone && entries.every(([, { adopting }]) => adopting === true)) return records;
  return Object.fromEntries(
    entries.map(([ip, { adopting: _mark, ...record }]) => [
      ip,
      isDone ? record : { ...record, adopting: true },
    ]),
  );
}

/**
 * A record restored from a backup may name a VirtualService that has since got another address. Such a record is marked
 * as released, so that it is used only for a request that no other address satisfies.
 * @param assignmentOf returns a VirtualService's assignment, from the leader's state or from its status
 */
function releaseUnused(
  records: AddressRecords,
  candidates: readonly IpAddress[],
  assignmentOf: (virtualService: ObjectKey) => Assignment | undefined,
  nowMs: number,
): AddressRecords {
  const releasedAt = formatTime(nowMs);
  const hasMovedToOtherAddress = (holder: AddressHolder, ip: IpAddress): boolean => {
    const key = objectKey(holder);
    const { addresses = [] } = assignmentOf(key) ?? {};
    const isRecordedForHolder = (other: IpAddress) =>
      records[other]?.holders.some((each) => objectKey(each) === key);
    return (
      addresses.every((other) => other.ip !== ip) && addresses.some((other) => isRecordedForHolder(other.ip))
    );
  };
  const released = candidates.flatMap((ip) => {
    const record = records[ip];
    const unused =
      record?.holders.filter((each) => each.releasedAt === undefined && hasMovedToOtherAddress(each, ip)) ??
      [];
    if (record === undefined || unused.length === 0) return [];
    const holders = record.holders.map((each) => (unused.includes(each) ? { ...each, releasedAt } : each));
    return [[ip, { ...record, holders }] as const];
  });
  return released.length === 0 ? records : { ...records, ...Object.fromEntries(released) };
}

/** Returns a test for whether a VirtualService exists, counting those that cannot be parsed. */
function createExistsTest({ virtualServices, unreadableServices }: ClusterView): (key: ObjectKey) => boolean {
  let keys: ReadonlySet<ObjectKey> | undefined;
  return (key) => {
    keys ??= new Set([...virtualServices.map(({ entry }) => entry.key), ...unreadableServices]);
    return keys.has(key);
  };
}

/** Finds the addresses for which the stored record differs from the decided one. */
export function findUnstored(
  { virtualAddresses }: ClusterView,
  { addresses }: Allocations,
): ReadonlySet<IpAddress> {
  const unstored = new Set<IpAddress>();
  for (const [ip, stored] of virtualAddresses) {
    const decided = addresses[ip];
    if (decided === undefined || !isSameRecord(stored, decided)) unstored.add(ip);
  }
  for (const ip of Object.keys(addresses) as IpAddress[]) if (!virtualAddresses.has(ip)) unstored.add(ip);
  return unstored;
}

/** It is memoised, because every decision compares thousands of records, usually the same pairs. */
const isSameRecord = memoizeWith((stored: VirtualAddressSpec, decided: VirtualAddressSpec): boolean =>
  isEqualJson(decided, stored),
);

/** The newest spec of a VirtualService, with the addresses and ports that it has now. */
export function applyAssignment(
  resource: VirtualServiceResource,
  assignment: Assignment | undefined,
): VirtualServiceResource | undefined {
  return assignment && withAssignment(resource, assignment);
}

/** Returns the same object as long as neither argument changes, because `plan` compares the result by `===`. */
const withAssignment = memoizeWith((resource: VirtualServiceResource, assignment: Assignment) =>
  effectiveVirtualService({ ...resource, status: { ...assignment } }),
);
