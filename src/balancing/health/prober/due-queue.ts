import { Heap } from '#base';

/**
 * A priority queue ordered by time. Entries are removed only from the front, so an obsolete entry is dropped when it is
 * due.
 */
export class DueQueue<Item> {
  readonly #heap = new Heap<{ readonly atMs: number; readonly item: Item }>([], (a, b) => a.atMs - b.atMs);

  get size(): number {
    return this.#heap.length;
  }

  /** When the first entry is due, or undefined if the queue is empty. */
  get nextAtMs(): number | undefined {
    return this.#heap.peek()?.atMs;
  }

  /** Drops unwanted entries from the front, up to the first that is wanted. */
  dropWhile(isUnwanted: (item: Item) => boolean): void {
    for (
      let first = this.#heap.peek();
      first !== undefined && isUnwanted(first.item);
      first = this.#heap.peek()
    )
      this.#heap.pop();
  }

  push(atMs: number, item: Item): void {
    this.#heap.push({ atMs, item });
  }

  /** Removes and returns the first entry if it is due by `nowMs`. */
  popDue(nowMs: number): Item | undefined {
    const first = this.#heap.peek();
    return first === undefined || first.atMs > nowMs ? undefined : this.#heap.pop()?.item;
  }
}
