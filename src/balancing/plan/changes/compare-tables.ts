import { cacheSlot, inOrderOf, listEdits, type Caches } from '#base';
import { hasOwnerFlag, type IpvsTable, type ObservedVirtualService } from '#ipvs/pure';
import type { DesiredState, DesiredVirtualService } from '../types.ts';
import { isUpToDate } from './service-diff.ts';

/** Where the desired services and the kernel's table differ. */
export interface TableComparison {
  /** The keys of the desired services that the kernel lacks or has in another form, in their order. */
  readonly outdated: readonly string[];
  /** The keys of our services that are no longer desired, in the order of the table. */
  readonly leftover: readonly string[];
  /** The keys of all services that are ours or are about to be, sorted. */
  readonly owned: readonly string[];
}

type Desired = DesiredVirtualService | undefined;
type Observed = ObservedVirtualService | undefined;

export function compareTables(
  services: DesiredState['services'],
  table: IpvsTable,
  caches: Caches,
): TableComparison {
  return {
    outdated: inOrderOf(services, caches.join(ifOutdated, [services, table])),
    leftover: inOrderOf(table, caches.join(ifLeftover, [services, table])),
    owned: caches.memo(sortKeys, caches.join(ifOwned, [services, table]), {}),
  };
}

/** The three `if…` functions select keys for `caches.join`, which leaves out a key whose result is undefined. */
function ifOutdated(desired: Desired, observed: Observed): true | undefined {
  return desired && (observed === undefined || !isUpToDate(observed, desired) || undefined);
}

/**
 * Only the flag in the kernel proves ownership: after a reboot, another program may have created a service that our
 * state file still lists.
 */
function ifLeftover(desired: Desired, observed: Observed): true | undefined {
  return observed && ((desired === undefined && hasOwnerFlag(observed.config)) || undefined);
}

const ifOwned = (desired: Desired, observed: Observed) =>
  desired !== undefined || ifLeftover(desired, observed);

const lastOrder = cacheSlot<{ map: ReadonlyMap<string, unknown>; keys: readonly string[] }>();

/**
 * Returns the keys of a map, sorted. It starts from its last result, because sorting a nearly sorted list takes linear
 * time.
 */
function sortKeys(map: ReadonlyMap<string, unknown>, _: object, caches: Caches): readonly string[] {
  const slot = caches.slot(lastOrder);
  const edits = listEdits(slot.last?.map, map);
  const added = edits.filter(({ oldValue }) => oldValue === undefined).map(({ key }) => key);
  const { keys = [] } = slot.last ?? {};
  const kept = added.length === edits.length ? keys : keys.filter((key) => map.has(key));
  return (slot.last = { map, keys: kept.concat(added).toSorted() }).keys;
}
