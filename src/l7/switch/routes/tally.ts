/** 1 adds a use, and -1 removes one. */
export type UseDelta = 1 | -1;

/**
 * Counts the uses of values by key, and keeps a value as long as it has any. If several values are added for a key, the
 * last one is kept.
 */
export class Tally<Value> {
  readonly #counts = new Map<string, number>();
  readonly #values = new Map<string, Value>();
  /** The keys that were counted since the last `commit`, and whether each had a value then. */
  #touched = new Map<string, boolean>();

  count(key: string, value: Value, delta: UseDelta): void {
    const before = this.#counts.get(key) ?? 0;
    if (!this.#touched.has(key)) this.#touched.set(key, before > 0);
    this.#counts.set(key, before + delta);
    if (delta > 0) this.#values.set(key, value);
  }

  /**
   * Drops the values without a use.
   * @returns the keys that were counted since the last call, and whether any has come or gone
   */
  commit(): { readonly touched: readonly string[]; readonly haveKeysChanged: boolean } {
    let haveKeysChanged = false;
    for (const [key, wasUsed] of this.#touched) {
      const isUsed = this.#counts.get(key) !== 0;
      haveKeysChanged ||= isUsed !== wasUsed;
      if (isUsed) continue;
      this.#counts.delete(key);
      this.#values.delete(key);
    }
    const touched = [...this.#touched.keys()];
    this.#touched = new Map();
    return { touched, haveKeysChanged };
  }

  /** It is up to date after `commit`, and changes in place. */
  get values(): ReadonlyMap<string, Value> {
    return this.#values;
  }
}
