/** Maps each value to the keys that have it. */
export class KeyIndex {
  /** Most values have one key, such as the address of a pod, and a set would take ten times the memory. */
  readonly #keys = new Map<string, string | Set<string>>();

  get(value: string): Iterable<string> {
    const keys = this.#keys.get(value) ?? [];
    return typeof keys === 'string' ? [keys] : keys;
  }

  /** @returns false if the key was there already */
  add(value: string, key: string): boolean {
    const found = this.#keys.get(value);
    if (typeof found === 'object' ? found.has(key) : found === key) return false;
    if (typeof found === 'object') found.add(key);
    else this.#keys.set(value, found === undefined ? key : new Set([found, key]));
    return true;
  }

  delete(value: string, key: string): void {
    const found = this.#keys.get(value);
    if (typeof found === 'object') found.delete(key);
    if (typeof found === 'object' ? found.size === 0 : found === key) this.#keys.delete(value);
  }
}
