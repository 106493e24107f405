import assert from 'node:assert/strict';
import { before, describe, it } from 'node:test';
import { playSeeds } from './play-seeds.ts';
import { readRecord, recordedSeeds } from './record.ts';

describe('the model of a director', () => {
  let results: Awaited<ReturnType<typeof playSeeds>>;
  before(async () => {
    results = await playSeeds(recordedSeeds, 1);
  });

  it('keeps its laws', () => {
    const breaches = [...results].flatMap(([seed, one]) =>
      one.breaches.map((text) => `seed ${seed}: ${text}`),
    );
    assert.deepEqual(breaches, []);
  });

  it('writes the recorded tables', () => {
    const record = readRecord();
    for (const [seed, { tables }] of results)
      assert.deepEqual({ seed, tables }, { seed, tables: record.get(seed)?.tables });
  });
});
