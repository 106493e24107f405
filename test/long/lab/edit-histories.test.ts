import { describe, it } from 'node:test';
import { readSeeds } from '../../histories/draw-history.ts';
import { drawEditHistory } from '../../histories/edits/draw-edits.ts';
import { runEdits } from '../../histories/edits/run-edits.ts';

describe('edits interrupt nothing, and clients that stay are served, in the history', () => {
  for (const seed of readSeeds('1-8')) it(`of seed ${seed}`, () => runEdits(drawEditHistory(seed)));
});
