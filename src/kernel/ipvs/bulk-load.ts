import { schedulerTraits } from '#api/pure';
import { formatVirtualServiceKey, type IpvsOperation, type VirtualServiceConfig } from './types.ts';

/**
 * One netlink request of a call to `IpvsClient.apply`. `index` is the position of the caller's operation that it
 * belongs to.
 */
export interface ApplyStep {
  readonly operation: IpvsOperation;
  readonly index: number;
  /** Whether this step only prepares the operation at `index`, so that its success does not complete the operation. */
  readonly isPreparation: boolean;
}

/** The netlink requests of one call to `IpvsClient.apply`, in the order in which they are sent. */
export interface ApplyOrder {
  readonly operations: readonly IpvsOperation[];
  /** Maps the requests from `start` up to `end` to the caller's operations. Needed only when one is rejected. */
  steps(start: number, end: number): readonly ApplyStep[];
}

/** Below this many servers the extra request costs more than it saves. */
const minBulkRealServers = 4;

/**
 * Orders the requests of one apply. They keep the caller's order, with one exception: a new service with several real
 * servers and a scheduler that builds a lookup table (`sh`, `mh`). It is created without a scheduler, and gets it right
 * after its last real server, so that the table is built only once. Until then it refuses connections, as it would when
 * empty.
 *
 * An interruption is safe: the service is left with the scheduler `none`, which differs from every desired one, so the
 * next reconcile corrects it.
 * @param rejected indexes of operations that are not sent
 */
export function orderRequests(
  operations: readonly IpvsOperation[],
  rejected: ReadonlySet<number>,
): ApplyOrder {
  const bulkServices = findBulkServices(operations);
  if (bulkServices.size === 0 && rejected.size === 0)
    return {
      operations,
      steps: (start, end) =>
        operations
          .slice(start, end)
          .map((operation, at) => ({ operation, index: start + at, isPreparation: false })),
    };
  const steps = listSteps(operations, bulkServices).filter(({ index }) => !rejected.has(index));
  return {
    operations: steps.map(({ operation }) => operation),
    steps: (start, end) => steps.slice(start, end),
  };
}

function listSteps(
  operations: readonly IpvsOperation[],
  bulkServices: ReadonlyMap<string, BulkService>,
): ApplyStep[] {
  const steps: ApplyStep[] = [];
  operations.forEach((operation, index) => {
    const bulk = bulkServices.get(formatVirtualServiceKey(operation.service));
    if (bulk === undefined) {
      steps.push({ operation, index, isPreparation: false });
      return;
    }
    if (operation.type === 'addVirtualService') {
      const config = { ...operation.config, scheduler: 'none' };
      steps.push({ operation: { ...operation, config }, index, isPreparation: true });
    } else {
      steps.push({ operation, index, isPreparation: false });
    }
    if (index === bulk.lastIndex) {
      const setScheduler: IpvsOperation = { ...bulk.operation, type: 'editVirtualService' };
      steps.push({ operation: setScheduler, index: bulk.index, isPreparation: false });
    }
  });
  return steps;
}

/** Whether the scheduler rebuilds a table at every change of a real server: 140 to 230 µs for `mh`, 20 µs for `sh`. */
function hasLookupTable({ scheduler }: VirtualServiceConfig): boolean {
  return schedulerTraits(scheduler)?.weight === 'Buckets';
}

/** A new service that is created without its scheduler. `lastIndex` is the operation that adds its last real server. */
interface BulkService {
  readonly operation: Extract<IpvsOperation, { type: 'addVirtualService' }>;
  readonly index: number;
  realServerCount: number;
  lastIndex: number;
}

function findBulkServices(operations: readonly IpvsOperation[]): ReadonlyMap<string, BulkService> {
  const candidates = new Map<string, BulkService>();
  operations.forEach((operation, index) => {
    if (operation.type === 'addVirtualService' && hasLookupTable(operation.config)) {
      const key = formatVirtualServiceKey(operation.service);
      candidates.set(key, { operation, index, realServerCount: 0, lastIndex: index });
    } else if (candidates.size > 0) {
      const key = formatVirtualServiceKey(operation.service);
      const candidate = candidates.get(key);
      if (candidate === undefined) return;
      if (operation.type === 'addRealServer') {
        candidate.realServerCount += 1;
        candidate.lastIndex = index;
      } else {
        // Any other operation on a new service is unusual, so keep the caller's order exactly.
        candidates.delete(key);
      }
    }
  });
  for (const [key, candidate] of candidates)
    if (candidate.realServerCount < minBulkRealServers) candidates.delete(key);
  return candidates;
}
