/** `npm run model`: plays histories, traces one, or writes the record. See README.md. */
import { drawHistory } from './draw.ts';
import { playSeeds } from './play-seeds.ts';
import { recordedSeeds, updateRecord } from './record.ts';

const words = process.argv.slice(2);
const fix = words.length === 2 && words[0] === '--record' ? words[1] : undefined;
const [first, last] =
  /^(\d+)(?:-(\d+))?$/
    .exec(words.join(' ') || '1-1000')
    ?.slice(1)
    .map((one) => one && Number(one)) ?? [];

if (fix !== undefined) {
  const changed = updateRecord(await playSeeds(recordedSeeds), fix);
  console.log(
    `The record is written. Earlier tables differ for these seeds: ${changed.join(', ') || 'none'}`,
  );
} else if (first === undefined || last < first) {
  console.error('Usage: npm run model -- [FIRST-LAST | SEED | --record FIX]');
  process.exitCode = 2;
} else if (last === undefined) {
  const { play } = await import('./play.ts');
  const history = drawHistory(first);
  const { services, ...world } = history.world;
  for (const part of [world, ...services]) console.log(JSON.stringify(part));
  process.exitCode = Number((await play(history, console.log)).breaches.length > 0);
} else {
  const startMs = performance.now();
  const results = await playSeeds(Array.from({ length: last - first + 1 }, (_, index) => first + index));
  const failed = [...results].filter(([, { breaches }]) => breaches.length > 0);
  for (const [seed, { breaches }] of failed)
    for (const breach of breaches) console.log(`seed ${seed}: ${breach}`);
  const seconds = ((performance.now() - startMs) / 1000).toFixed(0);
  console.log(`${results.size - failed.length} of ${results.size} histories passed, in ${seconds} s`);
  process.exitCode = Number(failed.length > 0);
}
