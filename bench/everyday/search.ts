import { createRandom } from '../weights/random.ts';
import type { Situation } from './application.ts';
import { compareWithTargets, type Row } from './report.ts';
import { measureOnModel, measureRows } from './rows.ts';
import { resize, resizableEvents } from './situations.ts';

/** Draws an event, the number of pods, their load, the cost of a request and the idle connections. */
export function drawSituation(seed: number): { readonly name: string; readonly situation: Situation } {
  const random = createRandom(7919 * seed);
  const pick = <Value>(values: readonly Value[]): Value =>
    values[Math.floor(random() * values.length)] as Value;
  const event = pick(resizableEvents);
  const size = {
    pods: pick([2, 3, 4, 6, 10]),
    load: pick([0.2, 0.35, 0.5, 0.65]),
    requestMs: pick([8, 20, 50, 100]),
    idle: pick([4, 20, 90, 400, 2000]),
  };
  const name = `${event}: ${size.pods} pods, ${100 * size.load} %, ${size.requestMs} ms, ${size.idle} idle`;
  return { name, situation: resize(event, size) };
}

/** Tries drawn situations on the model. @returns the rows of those that are furthest from the targets */
export async function search(seeds: number, reported = 5): Promise<readonly Row[]> {
  const found = [];
  for (let seed = 1; seed <= seeds; seed++) {
    const { name, situation } = drawSituation(seed);
    const rows = await measureRows(name, situation, { seeds: [1] }, measureOnModel);
    found.push({
      rows,
      worst: Math.max(...rows.flatMap((row) => Object.values(compareWithTargets(row, rows)))),
    });
  }
  return found
    .toSorted((a, b) => b.worst - a.worst)
    .slice(0, reported)
    .flatMap(({ rows }) => rows);
}
