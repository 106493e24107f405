/**
 * Caches values that are expensive to create and equal for many probes, keyed by their inputs. A value is kept as long
 * as something references it.
 */
export class WeakValueCache<Value extends object> {
  readonly #values = new Map<string, WeakRef<Value>>();
  readonly #keyCleanup = new FinalizationRegistry<string>((key) => {
    if (this.#values.get(key)?.deref() === undefined) this.#values.delete(key);
  });

  get(key: string, make: () => Value): Value {
    const cached = this.#values.get(key)?.deref();
    if (cached !== undefined) return cached;
    const value = make();
    this.#values.set(key, new WeakRef(value));
    this.#keyCleanup.register(value, key);
    return value;
  }
}
