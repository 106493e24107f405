/** record.txt: the kernel tables of fixed seeds, and the fixes that have changed them since 0.6.0. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import type { Result } from './play.ts';

const path = `${import.meta.dirname}/record.txt`;

export const recordedSeeds = Array.from({ length: 200 }, (_, index) => index + 1);

export function readRecord(): ReadonlyMap<number, { fixes: readonly string[]; tables: readonly string[] }> {
  const blocks = existsSync(path) ? readFileSync(path, 'utf8').trimEnd().split('\n\n') : [];
  return new Map(
    blocks.map((block) => {
      const [head, ...tables] = block.split('\n');
      const [seed, ...fixes] = head.split('; fix: ');
      return [Number(seed.slice('seed '.length)), { fixes, tables }];
    }),
  );
}

/** @returns the seeds whose tables differ, which now name `fix` */
export function updateRecord(results: ReadonlyMap<number, Result>, fix: string): readonly number[] {
  const record = readRecord();
  const changed = [...record.keys()].filter(
    (seed) => record.get(seed).tables.join() !== results.get(seed)?.tables.join(),
  );
  const blocks = [...results].map(([seed, { tables }]) => {
    const fixes = new Set([...(record.get(seed)?.fixes ?? []), ...(changed.includes(seed) ? [fix] : [])]);
    return [[`seed ${seed}`, ...fixes].join('; fix: '), ...tables].join('\n');
  });
  writeFileSync(path, `${blocks.join('\n\n')}\n`);
  return changed;
}
