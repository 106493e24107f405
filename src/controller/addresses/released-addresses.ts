import {
  defaultKeepReleasedSeconds,
  maxAwaitedDirectors,
  maxReleasedAddresses,
  type AddressHolder,
  type AddressPoolStatus,
  type VirtualAddressSpec,
} from '#api';
import { compareIpAddresses, formatTime, objectKey, type IpAddress, type ObjectKey } from '#base';
import type { AddressRecords } from '#plan';
import { compareVersions, describeDirectors, hasProgrammed } from '../directors/live-directors.ts';
import type { ClusterView } from '../stores/cluster-view.ts';
import { storedStatus } from './stored-status.ts';

export interface ReleaseInput {
  readonly view: ClusterView;
  /** Wall clock. */
  readonly nowMs: number;
  /** The records of the last decision. The missing holder of any other record was deleted at an unknown version. */
  readonly known: AddressRecords;
  /**
   * Whether a VirtualService has an address. Returns false if it requests other addresses, and undefined if it was
   * deleted or rejected.
   */
  readonly hasAddress: (holder: AddressHolder, ip: IpAddress) => boolean | undefined;
  /** Whether its Service had the address or asks for it, so that a conflict with another host must not move it. */
  readonly isPinned: (holder: AddressHolder, ip: IpAddress) => boolean;
}

export interface ReleasedRecords {
  readonly records: AddressRecords;
  /** The wall-clock time of the next decision if no event comes first, or undefined if none is needed. */
  readonly wakeAtMs: number | undefined;
}

/**
 * Takes addresses back from VirtualServices that have them no more, and notes since when the others have theirs. Unless
 * it is handed over within its namespace, another one gets a released address when these steps are behind it:
 *
 *   released ─► its status does not name it ─► kept for the same name, after a deletion ─► no director serves it ─► free
 */
export function releaseAddresses(records: AddressRecords, input: ReleaseInput): ReleasedRecords {
  const { view, nowMs, known, hasAddress, isPinned } = input;
  let services: ReadonlyMap<ObjectKey, Claims> | undefined;
  const now = formatTime(nowMs);
  const dueMs: number[] = [];
  const next = (ip: string, record: VirtualAddressSpec, stored: AddressHolder): AddressHolder | undefined => {
    // A release time in the future comes from a clock that was ahead, and would reserve the address for too long.
    const isOfFuture = stored.releasedAt !== undefined && releasedMs(stored) > nowMs;
    const holder = isOfFuture ? { ...stored, releasedAt: now } : stored;
    const has = hasAddress(holder, ip as IpAddress);
    if (has === true && holder.since !== undefined && holder.served === true) return holder;
    const key = objectKey(holder);
    const service = (services ??= claimsOf(view)).get(key);
    const isNamed = service?.addresses.has(ip) === true;
    if (has === true || view.unreadableServices.has(key)) {
      const isFirstServed =
        holder.served !== true && ((isNamed && service.isServed) || isPinned(holder, ip as IpAddress));
      if (holder.since !== undefined && !isFirstServed) return holder;
      return { ...holder, since: holder.since ?? now, ...(isFirstServed ? { served: true } : {}) };
    }
    const isVersionDue = holder.releasedVersion === undefined && service !== undefined && !isNamed;
    if (holder.releasedAt === undefined || isVersionDue) {
      dueMs.push(nowMs);
      const { releasedAt = now } = holder;
      const version = service?.resourceVersion ?? (known[ip] === undefined ? undefined : view.version);
      return {
        ...holder,
        releasedAt,
        ...(isNamed || version === undefined ? {} : { releasedVersion: version }),
      };
    }
    if (isNamed) return holder;
    const keptUntilMs =
      has === false && !hasUnknownVersion(holder, view) ? 0 : keptUntil(holder, record, view);
    if (nowMs < keptUntilMs) dueMs.push(keptUntilMs);
    else if (servingDirectors(ip, holder, view).length === 0) {
      dueMs.push(nowMs);
      return undefined;
    }
    return holder;
  };
  const changed = new Map<string, VirtualAddressSpec>();
  for (const [ip, record] of Object.entries(records)) {
    const holders = record.holders.flatMap((holder) => next(ip, record, holder) ?? []);
    const isSame =
      holders.length === record.holders.length && holders.every((holder, i) => holder === record.holders[i]);
    if (!isSame) changed.set(ip, { ...record, holders });
  }
  const wakeAtMs = dueMs.length === 0 ? undefined : Math.min(...dueMs);
  if (changed.size === 0) return { records, wakeAtMs };
  const all = Object.entries({ ...records, ...Object.fromEntries(changed) });
  return { records: Object.fromEntries(all.filter(([, { holders }]) => holders.length > 0)), wakeAtMs };
}

interface Claims {
  /** The addresses in the stored status. Directors serve these. */
  readonly addresses: ReadonlySet<string>;
  /** Whether a director serves its present spec. */
  readonly isServed: boolean;
  readonly resourceVersion: string;
}

function claimsOf({ virtualServices }: ClusterView): ReadonlyMap<ObjectKey, Claims> {
  return new Map(
    virtualServices.map(({ entry: { key, object, resourceVersion } }) => {
      const { addresses, counts } = storedStatus(object).status;
      const isServed = (counts?.programmed ?? 0) > 0;
      return [key, { addresses: new Set<string>(addresses.map(({ ip }) => ip)), isServed, resourceVersion }];
    }),
  );
}

/**
 * Addresses that were released and cannot be assigned yet, with the reason as a sentence. Returns the map of the last
 * decision if it is equal, because `plan` compares it by `===`.
 */
export function describeReleases(
  records: AddressRecords,
  view: ClusterView,
  last: ReadonlyMap<string, string> | undefined,
  nowMs: number,
): ReadonlyMap<string, string> {
  const releases = new Map<string, string>();
  let services: ReadonlyMap<ObjectKey, Claims> | undefined;
  for (const [ip, record] of Object.entries(records)) {
    const [holder] = record.holders;
    if (holder === undefined || record.holders.some(({ releasedAt }) => releasedAt === undefined)) continue;
    const before = `${ip} belonged to VirtualService ${objectKey(holder)}`;
    const keptUntilMs = keptUntil(holder, record, view);
    const directors = servingDirectors(ip, holder, view);
    const isKept = nowMs < keptUntilMs && !(services ??= claimsOf(view)).has(objectKey(holder));
    releases.set(
      ip,
      directors.length > 0 && !isKept
        ? `${before}. It is free as soon as ${describeDirectors(directors)} ` +
            `${directors.length === 1 ? 'reports' : 'report'} that it is no longer served. ` +
            adviceForSilent(directors)
        : `${before}, and is kept for that name until ${formatTime(keptUntilMs)} (keepReleasedSeconds). ` +
            'Wait until then, or choose another address.',
    );
  }
  // A user may have deleted the record of an address that is still bound.
  for (const { name, releasing } of view.possibleHolders)
    for (const ip of releasing)
      if (records[ip] === undefined)
        releases.set(
          ip,
          `${ip} is still bound on director ${name}, and is free as soon as it is not. ${adviceForSilent([name])}`,
        );
  const isSame = last?.size === releases.size && [...releases].every(([ip, why]) => last.get(ip) === why);
  return isSame ? last : releases;
}

/** Released addresses as the status of their pool lists them. */
export function listReleased(
  ips: readonly IpAddress[],
  records: AddressRecords,
  view: ClusterView,
): AddressPoolStatus['quarantined'] {
  return ips
    .toSorted(compareIpAddresses)
    .slice(0, maxReleasedAddresses)
    .flatMap((ip) => {
      const holder = records[ip]?.holders[0];
      if (holder?.releasedAt === undefined) return [];
      const { releasedAt: since, releasedVersion: resourceVersion } = holder;
      const waitingFor = servingDirectors(ip, holder, view).toSorted().slice(0, maxAwaitedDirectors);
      return [{ ip, since, ...(resourceVersion === undefined ? {} : { resourceVersion }), waitingFor }];
    });
}

/** Explains how to stop the endless wait for a director that has died or lost its node. */
function adviceForSilent(directors: readonly string[]): string {
  const [name = ''] = directors;
  return (
    'If a director is gone for good, delete its Director once its node has stopped forwarding: ' +
    `kubectl delete lvsdir ${name}.`
  );
}

function releasedMs({ releasedAt = '' }: AddressHolder): number {
  return Date.parse(releasedAt);
}

/**
 * Returns the time until which a released address stays reserved. If no controller saw the deletion, the default period
 * is the minimum: the VirtualService may be about to be restored from a backup, like its record. The version that
 * directors must reach is also unknown then, and all of them reach it within that period.
 */
function keptUntil(holder: AddressHolder, { pool }: VirtualAddressSpec, view: ClusterView): number {
  const spec = view.addressPools.find(({ specOnly }) => specOnly.metadata.name === pool)?.specOnly.spec;
  const seconds = spec?.keepReleasedSeconds ?? defaultKeepReleasedSeconds;
  const atLeast = hasUnknownVersion(holder, view) ? defaultKeepReleasedSeconds : 0;
  return releasedMs(holder) + Math.max(seconds, atLeast) * 1000;
}

/** A record from a backup may contain a version of another cluster. */
export function hasUnknownVersion({ releasedVersion }: AddressHolder, { version }: ClusterView): boolean {
  return (
    releasedVersion === undefined || version === undefined || compareVersions(releasedVersion, version) > 0
  );
}

/** The directors that may still serve a released address, by name. */
export function servingDirectors(ip: string, holder: AddressHolder, view: ClusterView): readonly string[] {
  const isUnknown = hasUnknownVersion(holder, view);
  const hasLetGo = (director: ClusterView['directors'][number]) =>
    !director.isReleasingCut &&
    !director.releasing.has(ip) &&
    (isUnknown || hasProgrammed(director, 'virtualServices', holder.releasedVersion ?? ''));
  return view.possibleHolders.filter((director) => !hasLetGo(director)).map(({ name }) => name);
}
