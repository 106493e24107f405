import { describe, it } from 'node:test';
import { drawHistory, readSeeds } from '../../histories/draw-history.ts';
import { runHistory } from '../../histories/run-history.ts';

/** Random histories of failures. `LVS_SEEDS=1-200` or `LVS_SEEDS=7,31-40` selects other seeds. */

describe('the laws of failover hold in the history', () => {
  for (const seed of readSeeds('1-5,7,8,10,13,14'))
    it(`of seed ${seed}`, () => runHistory(drawHistory(seed)));
});
