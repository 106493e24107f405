import { describe, it } from 'node:test';
import { drawEverydayHistory, readSeeds } from '../../histories/draw-history.ts';
import { runHistory } from '../../histories/run-history.ts';

for (const place of ['on hosts', 'in a cluster'])
  describe(`the laws hold ${place} in the everyday history`, () => {
    for (const seed of readSeeds('1-4'))
      it(`of seed ${seed}`, () => runHistory(drawEverydayHistory(seed, place === 'in a cluster')));
  });
