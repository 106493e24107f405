/** Plays histories on threads of their own, whose timers the model may take over. */
import { once } from 'node:events';
import { availableParallelism } from 'node:os';
import { parentPort, Worker, workerData } from 'node:worker_threads';
import { drawHistory } from './draw.ts';
import type { Result } from './play.ts';

export async function playSeeds(
  seeds: readonly number[],
  threads = availableParallelism(),
): Promise<ReadonlyMap<number, Result>> {
  const shares = Map.groupBy(seeds, (_, index) => index % threads).values();
  const workers = Array.from(
    shares,
    (modelSeeds) => new Worker(import.meta.filename, { workerData: { modelSeeds } }),
  );
  const parts = await Promise.all(workers.map((worker) => once(worker, 'message')));
  return new Map(parts.flat(2).toSorted(([a], [b]) => a - b));
}

if (workerData?.modelSeeds !== undefined) {
  const { play } = await import('./play.ts');
  const results = [];
  for (const seed of workerData.modelSeeds) results.push([seed, await play(drawHistory(seed))]);
  // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a thread has no origin
  parentPort.postMessage(results);
}
