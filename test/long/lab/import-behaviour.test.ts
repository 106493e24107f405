import assert from 'node:assert/strict';
import { it } from 'node:test';
import { compareBehaviour } from '../../unit/admin/import/behaviour/compare-behaviour.ts';
import { chooseFeatures, makeScenario } from '../../unit/admin/import/behaviour/random-scenario.ts';

it('clients see the same under keepalived and after the import', async (t) => {
  const { theirs, differences, counted } = await compareBehaviour(makeScenario(chooseFeatures(9)));
  for (const [event, seen] of theirs) t.diagnostic(`${event}: ${seen}`);
  assert.deepEqual({ differences, counted }, { differences: [], counted: [] });
  // The events must have had an effect.
  assert.match(String(theirs.get('at the start')), /150 on director, .* by server1\+server2/);
  assert.match(String(theirs.get('both servers fail')), /:80 by director$/);
  assert.match(String(theirs.get('the script fails on both')), /150 on nobody/);
});
