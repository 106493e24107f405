/** The laws that `npm test` tries on a few random histories, on many more. */
import { it } from 'node:test';
import { checkHistory } from '../unit/controller/histories/restart-law.ts';

process.env['LVS_FUZZ_RUNS'] ??= '500';
await import('../unit/controller/cluster-decisions.test.ts');
await import('../unit/l7/switch/folder-changes.property.test.ts');

for (let seed = 1; seed <= 20; seed++)
  it(`a restarted controller changes no object in history ${seed}`, () => checkHistory(seed, 20));
