import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { clientKinds } from '../../../../bench/everyday/application.ts';
import { computeFigures } from '../../../../bench/everyday/figures.ts';
import { runOnModel } from '../../../../bench/everyday/model.ts';
import { resize, situations } from '../../../../bench/everyday/situations.ts';
import { readReadmeSpec, runAtRandom } from '../../../../bench/everyday/trials.ts';
import { Feed } from './feed.ts';

describe('beside idle connections', () => {
  const cases = {
    'two pods with ten each': resize('steady', { pods: 2, load: 0.05, requestMs: 4, idle: 20 }),
    'three pods with four in all': resize('steady', { pods: 3, load: 0.12, requestMs: 40, idle: 4 }),
    'a cold pod that is added': situations['scale-up'],
    'a weight that is raised': situations['weight-raised'],
    'a slow pod': situations['slow-pod'],
  };
  for (const [name, situation] of Object.entries(cases))
    for (const scheduler of ['wlc', 'wrr'])
      it(`equal pods keep equal weights, and clients wait less than by chance: ${name}, ${scheduler}`, async () => {
        const trial = { situation, clients: clientKinds.mixed, spec: { ...readReadmeSpec(), scheduler } };
        const { spread, p99Ms } = computeFigures(await runOnModel(trial));
        // The weights of wrr move in steps of a tenth.
        assert.ok(spread <= (scheduler === 'wrr' ? 1.25 : 1.15), `${spread}`);
        const most = (name === 'a slow pod' ? 0.1 : 1.2) * computeFigures(runAtRandom(trial)).p99Ms;
        assert.ok(p99Ms <= most, `${p99Ms} ms`);
      });
});

for (const type of ['CapacityEstimate', 'InFlight'] as const) {
  const load = ['a', 'b'].map((name) => ({ name, perSecond: 30, cpuCores: 0.6 }));

  it(`${type} ignores CPU requests`, () => {
    const requesting = (...cores) =>
      cores.map((cpuRequestCores, at) => ({ name: 'ab'[at], cpuRequestCores }));
    const feed = new Feed({ type }, requesting(0.1, 0.2));
    for (const seconds of [1, 120, 20]) {
      feed.run(seconds, load);
      assert.deepEqual([feed.weight('a'), feed.weight('b')], [100, 100]);
      feed.controller.observeRealServers(requesting(seconds / 100, 0.1));
    }
  });

  it(`${type} follows an edited weight within a second`, () => {
    const feed = new Feed({ type, base: 'Policy' }, [{ name: 'a' }, { name: 'b', configuredWeight: 10 }]);
    feed.run(121, load);
    feed.controller.observeRealServers([{ name: 'a' }, { name: 'b', configuredWeight: 300 }]);
    feed.run(1, load);
    assert.deepEqual([feed.weight('a'), feed.weight('b')], [50, 150]);
  });
}

it('InFlight does not keep the weight of a ramp that it has found in the kernel', () => {
  const servers = [100, 100, 19].map((effectiveWeight, at) => ({ name: 'abc'[at], effectiveWeight }));
  const feed = new Feed({ type: 'InFlight' }, servers);
  feed.run(
    480,
    servers.map(({ name }) => ({ name, perSecond: 10, cpuCores: 0 })),
  );
  assert.ok(feed.weight('c') > 0.85 * feed.weight('a'), `${feed.weight('c')}`);
});
