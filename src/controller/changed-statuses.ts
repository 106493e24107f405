import { isEqualJson } from '#base';
import type { PartialDecision } from './cluster-decisions.ts';
import type { ControllerKinds } from './stores/controller-stores.ts';

/**
 * Finds the VirtualServices and AddressPools whose status may have to be written after a decision (a run of `decide`).
 */
export class ChangedStatuses {
  readonly #kinds: Pick<ControllerKinds, 'virtualServices' | 'addressPools'>;
  /** The store entry that each object had at its last decision, by work queue key. */
  readonly #lastEntries = new Map<string, unknown>();
  #addressPools: readonly string[] = [];

  constructor(kinds: Pick<ControllerKinds, 'virtualServices' | 'addressPools'>) {
    this.#kinds = kinds;
  }

  /**
   * @param part the VirtualServices that the new decision covers, with their last and their new results
   * @returns the keys, such as `VirtualService shop/web`, of objects that have a new decision, were written by another
   * client since the last call, or were deleted
   */
  list(part: PartialDecision): readonly string[] {
    const { store } = this.#kinds.addressPools;
    const pools = [...store.keys(), ...store.malformed.keys()];
    const poolNames = new Set([...this.#addressPools, ...pools]);
    this.#addressPools = pools;
    return [
      ...this.#listOf('virtualServices', part.services, part),
      ...this.#listOf('addressPools', poolNames, part),
    ];
  }

  *#listOf(
    kind: 'virtualServices' | 'addressPools',
    keys: Iterable<string>,
    { last, next }: PartialDecision,
  ): Generator<string> {
    const { store } = this.#kinds[kind];
    for (const key of keys) {
      const id = `${kind === 'virtualServices' ? 'VirtualService' : 'AddressPool'} ${key}`;
      // If the newest version cannot be parsed, its status has to say that.
      const stored = store.malformed.get(key) ?? store.entry(key);
      const isSame =
        this.#lastEntries.get(id) === stored && isEqualJson(last?.[kind].get(key), next[kind].get(key));
      if (stored === undefined) this.#lastEntries.delete(id);
      else this.#lastEntries.set(id, stored);
      if (!isSame) yield id;
    }
  }
}
