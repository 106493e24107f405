/** The part of `bench -- everyday` inside the lab: `program.mjs SITUATION PRODUCT` prints its rows as JSON. */
import { clientKinds } from './application.ts';
import { computeFigures } from './figures.ts';
import { readReadmeSpec, runTrials } from './site.ts';
import { situations, type SituationName } from './situations.ts';

const [name, product] = process.argv.slice(2);
const situation = situations[name as SituationName];
const specs = { random: undefined, defaults: {}, README: readReadmeSpec() };
const trials = Object.entries(clientKinds).flatMap(([connections, clients]) =>
  Object.entries(specs).map(([contender, spec]) => ({
    situation,
    clients,
    spec,
    row: { name, connections, contender },
  })),
);
const applications = await runTrials(trials, product);
console.log(
  JSON.stringify(applications.map((one, index) => ({ ...trials[index]?.row, ...computeFigures(one) }))),
);
