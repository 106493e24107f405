/** Converts `autoAssign` and `serviceAllocation`: who may use a pool, and who gets its addresses unasked. */
import type { LabelSelector } from '#api';
import { changed, dropped, quote, type Note } from '../notes.ts';
import type { MetalPool } from './configuration.ts';
import { readSelectors, selectsAll, uniteSelectors } from './selectors.ts';

export interface Admission {
  readonly pool: MetalPool;
  readonly namespaces: readonly string[];
  readonly namespaceSelector: LabelSelector | undefined;
  readonly isDefault: boolean;
  /** MetalLB tries pools in the ascending order of this. */
  readonly rank: number;
  readonly notes: readonly Note[];
}

export function convertAdmission(pool: MetalPool): Admission {
  const { allocation, autoAssign } = pool;
  if (allocation?.isSet !== true)
    return {
      pool,
      namespaces: ['*'],
      namespaceSelector: undefined,
      isDefault: autoAssign,
      rank: Infinity,
      notes: [],
    };
  const notes = [
    ...allocation.noteUnknown(['priority', 'namespaces', 'namespaceSelectors', 'serviceSelectors']),
  ];
  const namespaces = [...new Set(allocation.get('namespaces').texts())];
  const selectors = readSelectors(allocation.get('namespaceSelectors'));
  const united = uniteSelectors(selectors);
  if (selectors.length > 1 && united === undefined) {
    const message =
      'All namespaceSelectors but the first. A pool has one selector; list the other namespaces by name.';
    notes.push(dropped(allocation.get('namespaceSelectors').at, message));
  }
  const serviceSelectors = readSelectors(allocation.get('serviceSelectors'));
  // As a default pool, it would give addresses that were meant for a few Services to all.
  const isForSome = serviceSelectors.length > 0 && !serviceSelectors.some(selectsAll);
  if (isForSome) {
    const message =
      'serviceSelectors. Services keep their addresses. A new one gets an address of this pool only with the ' +
      `annotation networking.lvs-operator.io/address-pool: ${pool.name}, which any Service of its namespaces may set.`;
    notes.push(dropped(allocation.get('serviceSelectors').at, message));
  }
  const isForAll = namespaces.length + selectors.length === 0 || selectors.some(selectsAll);
  const priority = allocation.get('priority').number(0);
  return {
    pool,
    namespaces: isForAll ? ['*'] : namespaces,
    namespaceSelector: isForAll ? undefined : (united ?? selectors[0]),
    isDefault: autoAssign && !isForSome,
    rank: priority > 0 ? priority : Number.MAX_SAFE_INTEGER,
    notes,
  };
}

/** We try default pools by name. Returns a note if that puts one before this pool that MetalLB tries later. */
export function noteOrder(admission: Admission, all: readonly Admission[]): readonly Note[] {
  const { pool, rank, isDefault } = admission;
  const rival = all.find(
    (other) =>
      other.isDefault && other.rank > rank && other.pool.name < pool.name && mayOverlap(admission, other),
  );
  if (!isDefault || rival === undefined) return [];
  const message =
    `MetalLB prefers this pool to ${quote(rival.pool.name)}, but default pools are tried in the order of their ` +
    'names. Rename one, or remove "default" from the other. Services keep their addresses.';
  return [changed(pool.allocation?.at ?? pool.at, message)];
}

function mayOverlap(a: Admission, b: Admission): boolean {
  const isOpen = ({ namespaces, namespaceSelector }: Admission): boolean =>
    namespaces.includes('*') || namespaceSelector !== undefined;
  return isOpen(a) || isOpen(b) || a.namespaces.some((name) => b.namespaces.includes(name));
}
