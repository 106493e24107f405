/**
 * Appends all elements to a list without other allocations. Meant for loops over all services: until V8 has optimized
 * such a loop, which takes hundreds of reconciles, `for … of` allocates an object per step. `push(...more)` overflows
 * the stack with long lists.
 */
export function append<Element>(list: Element[], more: readonly Element[]): void {
  for (let index = 0; index < more.length; index++) list.push(more[index] as Element);
}

/** Joins the lists of a map. */
export function flatten<Item>(lists: ReadonlyMap<unknown, readonly Item[]>): readonly Item[] {
  const items: Item[] = [];
  lists.forEach((list) => append(items, list));
  return items;
}
