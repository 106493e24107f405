import assert from 'node:assert/strict';
import { it } from 'node:test';
import { playSeeds } from '../model/play-seeds.ts';

for (let first = 1001; first <= 10_001; first += 1000)
  it(`the model of a director keeps its laws with the seeds from ${first}`, async () => {
    const results = await playSeeds(Array.from({ length: 1000 }, (_, index) => first + index));
    assert.deepEqual(
      [...results].flatMap(([seed, { breaches }]) => breaches.map((text) => `seed ${seed}: ${text}`)),
      [],
    );
  });
