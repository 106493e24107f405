import assert from 'node:assert/strict';
import { it } from 'node:test';
import { firstBacklogSeed, firstLifecycleSeed } from '../model/draw.ts';
import { playSeeds } from '../model/play-seeds.ts';

const listThousands = (first: number, length: number) =>
  Array.from({ length }, (_, index) => first + 1000 * index);

for (const first of [...listThousands(1001, 7), ...listThousands(firstLifecycleSeed, 3), firstBacklogSeed])
  it(`the model of a director keeps its laws with the seeds from ${first}`, async () => {
    const results = await playSeeds(Array.from({ length: 1000 }, (_, index) => first + index));
    assert.deepEqual(
      [...results].flatMap(([seed, { breaches }]) => breaches.map((text) => `seed ${seed}: ${text}`)),
      [],
    );
  });
