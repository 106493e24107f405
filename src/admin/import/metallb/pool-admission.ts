/**
 * Converts MetalLB's `autoAssign` and `serviceAllocation`: which namespaces may use a pool, and whether Services get
 * its addresses without naming it. The `notes` tell the user which settings are lost (`notImportedNote`) or behave
 * differently (`behaviourChangeNote`).
 */
import type { LabelSelector } from '#api';
import { behaviourChangeNote, notImportedNote, quote, type Note } from '../notes.ts';
import type { MetalLbPool } from './configuration.ts';
import { readSelectors, selectsAll, uniteSelectors } from './selectors.ts';

export interface PoolAccess {
  readonly pool: MetalLbPool;
  readonly namespaces: readonly string[];
  readonly namespaceSelector: LabelSelector | undefined;
  readonly isDefault: boolean;
  /** The pool's priority in MetalLB, which tries pools with a lower rank first. */
  readonly rank: number;
  readonly notes: readonly Note[];
}

export function convertPoolAccess(pool: MetalLbPool): PoolAccess {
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
    ...allocation.notesForUnknownFields(['priority', 'namespaces', 'namespaceSelectors', 'serviceSelectors']),
  ];
  const namespaces = [...new Set(allocation.get('namespaces').texts())];
  const selectors = readSelectors(allocation.get('namespaceSelectors'));
  const unitedSelector = uniteSelectors(selectors);
  if (selectors.length > 1 && unitedSelector === undefined) {
    const message =
      'All namespaceSelectors but the first. A pool has one selector; list the other namespaces by name.';
    notes.push(notImportedNote(allocation.get('namespaceSelectors').at, message));
  }
  const serviceSelectors = readSelectors(allocation.get('serviceSelectors'));
  // A pool for selected Services cannot be a default pool, which would give its addresses to all Services.
  const hasServiceSelector = serviceSelectors.length > 0 && !serviceSelectors.some(selectsAll);
  if (hasServiceSelector) {
    const message =
      'serviceSelectors. Services keep their addresses. A new one gets an address of this pool only with the ' +
      `annotation networking.lvs-operator.io/address-pool: ${pool.name}, which any Service of its namespaces may set.`;
    notes.push(notImportedNote(allocation.get('serviceSelectors').at, message));
  }
  const isForAllNamespaces = namespaces.length + selectors.length === 0 || selectors.some(selectsAll);
  const priority = allocation.get('priority').number(0);
  return {
    pool,
    namespaces: isForAllNamespaces ? ['*'] : namespaces,
    namespaceSelector: isForAllNamespaces ? undefined : (unitedSelector ?? selectors[0]),
    isDefault: autoAssign && !hasServiceSelector,
    rank: priority > 0 ? priority : Number.MAX_SAFE_INTEGER,
    notes,
  };
}

/**
 * Our default pools are tried in the order of their names, but MetalLB tries pools by priority. Returns a note if
 * another pool now comes before this one, although MetalLB prefers this one.
 */
export function notePoolOrder(access: PoolAccess, allPools: readonly PoolAccess[]): readonly Note[] {
  const { pool, rank, isDefault } = access;
  const earlierPool = allPools.find(
    (other) =>
      other.isDefault && other.rank > rank && other.pool.name < pool.name && mayOverlap(access, other),
  );
  if (!isDefault || earlierPool === undefined) return [];
  const message =
    `MetalLB prefers this pool to ${quote(earlierPool.pool.name)}, but default pools are tried in the order of their ` +
    'names. Rename one, or remove "default" from the other. Services keep their addresses.';
  return [behaviourChangeNote(pool.allocation?.at ?? pool.at, message)];
}

/** Whether some namespace may be allowed to use both pools. */
function mayOverlap(a: PoolAccess, b: PoolAccess): boolean {
  const mayAllowAnyNamespace = ({ namespaces, namespaceSelector }: PoolAccess): boolean =>
    namespaces.includes('*') || namespaceSelector !== undefined;
  return (
    mayAllowAnyNamespace(a) ||
    mayAllowAnyNamespace(b) ||
    a.namespaces.some((name) => b.namespaces.includes(name))
  );
}
