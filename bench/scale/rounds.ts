/** With iptables-legacy and 100,000 endpoints, one change can take longer than this. */
const budgetMs = 40_000;

/** Yields items until the time for one kind of change is used up, and at least one. */
export function* withinBudget<Item>(items: readonly Item[]): Generator<Item> {
  const endMs = performance.now() + budgetMs;
  for (const item of items) {
    yield item;
    if (performance.now() > endMs) return;
  }
}

export async function timeOf(work: () => Promise<unknown>): Promise<number> {
  const beganMs = performance.now();
  await work();
  return performance.now() - beganMs;
}
