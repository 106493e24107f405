/** Splits a list into parts of at most `size` items. An empty list has no parts. */
export function splitIntoChunks<Item>(items: readonly Item[], size: number): readonly (readonly Item[])[] {
  const length = Math.ceil(items.length / size);
  return Array.from({ length }, (_, part) => items.slice(part * size, (part + 1) * size));
}
