import assert from 'node:assert/strict';
import { it } from 'node:test';
import { compareBehaviour } from '../../unit/admin/import/behaviour/compare-behaviour.ts';
import { inertLines } from '../../unit/admin/import/behaviour/inert-keywords.ts';
import { chooseFeatures, makeScenario } from '../../unit/admin/import/behaviour/random-scenario.ts';

it('the keywords that import only notes change nothing for clients', async () => {
  const features = { ...chooseFeatures(12), method: 'DR', check: 'HTTP_GET', weight: 'none' } as const;
  const { theirs, differences, counted } = await compareBehaviour(makeScenario(features, inertLines));
  assert.deepEqual({ differences, counted }, { differences: [], counted: [] });
  assert.match(String(theirs.get('the first director dies')), /150 on director2.* by server1\+server2/);
});
