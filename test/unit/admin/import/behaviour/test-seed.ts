import assert from 'node:assert/strict';
import { it } from 'node:test';
import { compareBehaviour } from './compare-behaviour.ts';
import { chooseFeatures, makeScenario } from './random-scenario.ts';

/** Adds a lab test for the configuration of a seed. */
export function testSeed(seed: number): void {
  it(`seed ${seed}: clients see the same under keepalived and after the import`, async (t) => {
    const features = chooseFeatures(seed);
    const { theirs, differences, counted } = await compareBehaviour(makeScenario(features));
    for (const [event, seen] of theirs) t.diagnostic(`${event}: ${seen}`);
    assert.deepEqual(
      { differences, counted },
      { differences: [], counted: [] },
      JSON.stringify([features, differences, counted]),
    );
    // The events must have had an effect.
    assert.match(String(theirs.get('at the start')), / by server1\+server2/);
    assert.equal(typeof theirs.get('a long failure takes it out'), 'number');
    assert.match(String(theirs.get('the first director dies')), /150 on director2/);
  });
}
