import { it } from 'node:test';
import { checkHistory } from './restart-law.ts';

const { LVS_FUZZ_RUNS: runs = 2, LVS_FUZZ_SEED: first = 1 } = process.env;

for (let seed = Number(first); seed < Number(first) + Number(runs); seed++)
  it(`a restarted controller changes no object in history ${seed}`, () => checkHistory(seed, 10));
