import assert from 'node:assert/strict';
import { it } from 'node:test';
import { HealthRig } from '../health/health-rig.ts';

it('keeps a drain when the clock is set in the middle of a reconcile', async (test) => {
  const rig = new HealthRig([['10.1.0.1', '10.1.0.2', '10.1.0.3']]);
  test.after(() => rig.close());
  const draining = '10.1.0.1:80';
  const weight = () => rig.table().get('TCP 192.0.2.1:80')?.realServers.get(draining)?.config.weight;
  for (let pass = 0; pass < 3; pass++) await rig.agent.reconcile();
  rig.connections = new Map([[draining, 50]]);
  rig.isDown = (_, server) => server === draining;
  await rig.agent.reconcile();
  rig.nowMs += 1000;

  const running = rig.agent.reconcile();
  rig.wallOffsetMs = 5 * 3_600_000;
  await running;
  await rig.agent.reconcile();
  assert.equal(weight(), 0);

  rig.nowMs += 5 * 3_600_000;
  await rig.agent.reconcile();
  assert.equal(weight(), undefined, 'time that really passes ends it');
});
