export interface ListChanges<Element> {
  readonly removed: readonly Element[];
  readonly added: readonly Element[];
}

/**
 * Finds the elements that only one of two lists has, by identity. It is fast if both begin and end alike.
 * @param before without duplicates, like `after`
 */
export function diffLists<Element>(
  before: readonly Element[],
  after: readonly Element[],
): ListChanges<Element> {
  const [oldMiddle, newMiddle] = cutCommonEnds(before, after);
  const removed = new Set(oldMiddle);
  const added = newMiddle.filter((element) => !removed.delete(element));
  return { removed: [...removed], added };
}

/** Returns both lists without the identical elements at their start and their end. */
export function cutCommonEnds<Element>(
  before: readonly Element[],
  after: readonly Element[],
): readonly [readonly Element[], readonly Element[]] {
  const shortest = Math.min(before.length, after.length);
  let [head, tail] = [0, 0];
  // `Object.is` compares only the references, and so is faster here than `===`. See `isSameList`.
  while (head < shortest && Object.is(before[head], after[head])) head++;
  while (
    head + tail < shortest &&
    Object.is(before[before.length - 1 - tail], after[after.length - 1 - tail])
  )
    tail++;
  return [before.slice(head, before.length - tail), after.slice(head, after.length - tail)];
}
