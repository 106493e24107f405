import assert from 'node:assert/strict';
import { test } from 'node:test';
import { clientKinds } from '../../bench/everyday/application.ts';
import { computeFigures } from '../../bench/everyday/figures.ts';
import { readReadmeSpec, runTrials } from '../../bench/everyday/site.ts';
import { situations } from '../../bench/everyday/situations.ts';

test('new and recovered pods get their share of short connections, and failed ones none', async () => {
  const trial = (name: string, spec: object) => ({
    situation: { ...situations[name], perSecond: 12, seconds: 45 },
    clients: clientKinds.short,
    spec,
  });
  const applications = await runTrials([
    trial('fails-fast', { slowStart: { durationSeconds: 0 } }),
    trial('most-fail', readReadmeSpec()),
    trial('fails-fast', {}),
    trial('crash-loop', {}),
    trial('rollout', readReadmeSpec()),
  ]);
  const [control, mostFail, ...ramped] = applications.map(computeFigures);
  assert.ok(control.peak > 3, `without the ramp: ${control.peak}`);
  assert.equal(mostFail.failedLate, 0);
  // A pod's share itself moves under load-based weights.
  for (const [index, most] of [1.5, 1.5, 2].entries())
    assert.ok(ramped[index].peak > 0.7 && ramped[index].peak <= most, JSON.stringify(ramped));
});
