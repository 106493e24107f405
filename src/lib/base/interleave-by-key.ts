/**
 * Orders items round robin by key: each key has one item before any has a second. A list that is then truncated keeps
 * as many keys as possible.
 */
export function interleaveByKey<Item>(
  items: readonly Item[],
  keyOf: (item: Item) => unknown,
): readonly Item[] {
  return [...Map.groupBy(items, keyOf).values()]
    .flatMap((group) => group.map((item, indexInGroup) => ({ item, turn: indexInGroup })))
    .toSorted((a, b) => a.turn - b.turn)
    .map(({ item }) => item);
}
