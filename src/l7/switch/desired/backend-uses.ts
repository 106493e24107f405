import { Tally, type UseDelta } from '../routes/tally.ts';
import {
  allocateBackends,
  releaseSections,
  shrinkSections,
  type BackendAllocation,
} from './backend-allocations.ts';
import type { Backend, RuleIdentity, WeightedBackend } from './backends.ts';
import type { DesiredSwitchState } from './desired-state.ts';
import { ServerQuota } from './server-quota.ts';
import type { SwitchObjects } from './switch-objects.ts';

type UsedResources = Pick<
  DesiredSwitchState,
  'allocations' | 'rules' | 'servingDrainTimeouts' | 'leavingDrainTimeouts' | 'limitedNamespaces'
>;
/** Counts the uses of each pair of a server and its drain timeout. */
type DrainTimeoutTally = Tally<readonly [server: string, drainMs: number]>;

/**
 * Tracks which backends, rules and servers the matches of routes use, and gives each backend a section. A *section* is
 * a numbered `backend` block of HAProxy's configuration, and its *slots* are its `server` lines. An *allocation* says
 * which backend and servers occupy a section. Each `Tally` counts the uses of its values, and drops a value with its
 * last use.
 */
export class BackendUses {
  readonly #backends = new Tally<Backend>();
  readonly #rules = new Tally<RuleIdentity>();
  readonly #serving: DrainTimeoutTally = new Tally();
  /** The servers that only clients with a session cookie still reach, until their drain is over. */
  readonly #leaving: DrainTimeoutTally = new Tally();
  /** The servers in the slots of the last allocations. */
  readonly #serversInSlots = new Tally<true>();
  readonly #sectionNumbers = new Map<string, number>();
  readonly #quota: ServerQuota | undefined;
  #last: UsedResources;
  #isFirstCommit = true;

  /** @param allocations those of the previous desired state */
  constructor(
    allocations: readonly BackendAllocation[],
    { isUnlimited = false, quotas }: Pick<SwitchObjects, 'isUnlimited' | 'quotas'>,
  ) {
    this.#quota = isUnlimited ? undefined : new ServerQuota(quotas);
    this.#last = {
      allocations,
      rules: new Map(),
      servingDrainTimeouts: new Map(),
      leavingDrainTimeouts: new Map(),
      limitedNamespaces: new Map(),
    };
    this.#updateIndexes([], allocations);
  }

  /** Whether these are the last allocations, apart from their weights. */
  hasAllocations(allocations: readonly BackendAllocation[]): boolean {
    const last = this.#last.allocations;
    return (
      last.length === allocations.length &&
      last.every((allocation, index) => {
        const other = allocations[index];
        return allocation === other || (allocation.key === other?.key && allocation.slots === other?.slots);
      })
    );
  }

  /** Whether the server is in a slot of any section. */
  isInSlot(server: string): boolean {
    return this.#serversInSlots.values.has(server);
  }

  /** Returns the number of the backend's section, counted from 1, or 0 if it has none. */
  numberOf({ key }: Backend): number {
    return this.#sectionNumbers.get(key) ?? 0;
  }

  /**
   * Adds or removes one use of the backends of a match.
   * @param drainMs the drain timeout at the listener of the match
   * @param step 1 to add, -1 to remove
   */
  count(matchBackends: readonly WeightedBackend[], drainMs: number, step: UseDelta): void {
    for (const { backend, rule } of matchBackends) {
      const { key, servers, leaving = [] } = backend;
      this.#backends.count(key, backend, step);
      this.#quota?.count(backend, rule, step);
      if (rule !== undefined) this.#rules.count(rule.tag, rule, step);
      for (const server of servers)
        if (!leaving.includes(server)) this.#serving.count(`${server} ${drainMs}`, [server, drainMs], step);
      for (const server of leaving) this.#leaving.count(`${server} ${drainMs}`, [server, drainMs], step);
    }
  }

  /**
   * Applies the counted changes, and allocates sections for the backends.
   * @param before the last allocations, with the weights that HAProxy has
   */
  commit(before: readonly BackendAllocation[]): UsedResources {
    const last = this.#last;
    const quota = this.#quota;
    const touched = [...new Set([...this.#backends.commit().touched, ...(quota?.commit() ?? [])])];
    const backends = touched
      .flatMap((key) => this.#backends.values.get(key) ?? [])
      .map((backend) => quota?.apply(backend) ?? backend);
    const touchedSections = touched.flatMap((key) => this.#sectionNumbers.get(key) ?? []);
    // Surplus free sections are removed. Under a quota, mostly empty sections also lose slots, which frees memory.
    const allocated = releaseSections(
      allocateBackends(before, backends, this.#isFirstCommit ? undefined : touchedSections),
    );
    const allocations = quota === undefined ? allocated : shrinkSections(allocated);
    this.#updateIndexes(before, allocations);
    this.#isFirstCommit = false;
    this.#last = {
      allocations,
      limitedNamespaces: quota?.capsByNamespace ?? last.limitedNamespaces,
      rules: this.#rules.commit().haveKeysChanged ? new Map(this.#rules.values) : last.rules,
      servingDrainTimeouts: this.#serving.commit().haveKeysChanged
        ? findLongestTimeouts(this.#serving)
        : last.servingDrainTimeouts,
      leavingDrainTimeouts: this.#leaving.commit().haveKeysChanged
        ? findLongestTimeouts(this.#leaving)
        : last.leavingDrainTimeouts,
    };
    return this.#last;
  }

  #updateIndexes(before: readonly BackendAllocation[], after: readonly BackendAllocation[]): void {
    const count = (allocation: BackendAllocation | undefined, step: UseDelta): void => {
      for (const server of allocation?.slots ?? [])
        if (server !== undefined) this.#serversInSlots.count(server, true, step);
    };
    after.forEach((allocation, index) => {
      const old = before[index];
      if (old === allocation) return;
      count(old, -1);
      count(allocation, 1);
      if (old?.key !== undefined) this.#sectionNumbers.delete(old.key);
      if (allocation.key !== undefined) this.#sectionNumbers.set(allocation.key, index + 1);
    });
    this.#serversInSlots.commit();
  }
}

/** A server that several Gateways use gets the longest drain timeout. */
function findLongestTimeouts(drains: DrainTimeoutTally): ReadonlyMap<string, number> {
  const longest = new Map<string, number>();
  for (const [server, drainMs] of drains.values.values())
    longest.set(server, Math.max(drainMs, longest.get(server) ?? 0));
  return longest;
}
