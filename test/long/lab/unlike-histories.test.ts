import { it } from 'node:test';
import { drawUnlikeHistory, readSeeds } from '../../histories/draw-history.ts';
import { runHistory } from '../../histories/run-history.ts';

for (const seed of readSeeds('1-6'))
  it(`the laws hold for unlike directors in the history of seed ${seed}`, () =>
    runHistory(drawUnlikeHistory(seed)));
