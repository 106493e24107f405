/** Orders items so that each key has one before any has a second. A list that is cut then still has every key. */
export function inTurns<Item>(items: readonly Item[], keyOf: (item: Item) => unknown): readonly Item[] {
  return [...Map.groupBy(items, keyOf).values()]
    .flatMap((own) => own.map((item, turn) => ({ item, turn })))
    .toSorted((a, b) => a.turn - b.turn)
    .map(({ item }) => item);
}
