/** The part of `bench -- everyday` inside the lab: `program.mjs SITUATION SEED PRODUCT SELECTION` prints JSON rows. */
import type { Situation } from './application.ts';
import { computeFigures } from './figures.ts';
import { runTrials } from './site.ts';
import { situations, type SituationName } from './situations.ts';
import { listTrials, type Selection } from './trials.ts';

const [name, seed, product, selection = '{}'] = process.argv.slice(2);
const situation: Situation = situations[name as SituationName];
const trials = listTrials(situation, Number(seed), JSON.parse(selection) as Selection);
// With two directors or many pods, the lab's one processor cannot carry all trials at once.
const batches = Map.groupBy(
  trials,
  ({ clients }) => (situation.failovers !== undefined || situation.pods.length > 6) && clients,
);
const applications = [];
for (const batch of batches.values()) applications.push(...(await runTrials(batch, product)));
console.log(
  JSON.stringify(applications.map((one, index) => ({ ...trials[index]?.labels, ...computeFigures(one) }))),
);
