import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { clientKinds } from '../../../../bench/everyday/application.ts';
import { computeFigures } from '../../../../bench/everyday/figures.ts';
import { runOnModel } from '../../../../bench/everyday/model.ts';
import { resize, situations } from '../../../../bench/everyday/situations.ts';
import { readWeightedSpec, runAtRandom } from '../../../../bench/everyday/trials.ts';
import { createRandom } from '../../../../bench/weights/random.ts';
import { Feed } from './feed.ts';

describe('beside idle connections', () => {
  const cases = {
    'two pods with ten each': resize('steady', { pods: 2, load: 0.05, requestMs: 4, idle: 20 }),
    'three pods with four in all': resize('steady', { pods: 3, load: 0.12, requestMs: 40, idle: 4 }),
    'a cold pod that is added': situations['scale-up'],
    'a weight that is raised': situations['weight-raised'],
    'a slow pod': situations['slow-pod'],
  };
  const randomP99Ms = new Map<string, number>();
  for (const [name, situation] of Object.entries(cases))
    for (const scheduler of ['wlc', 'wrr'])
      it(`equal pods keep equal weights, and clients wait less than by chance: ${name}, ${scheduler}`, async () => {
        const trial = { situation, clients: clientKinds.mixed, spec: readWeightedSpec(scheduler) };
        const { spread, p99Ms } = computeFigures(await runOnModel(trial));
        // The weights of wrr move in steps of a tenth.
        assert.ok(spread <= (scheduler === 'wrr' ? 1.25 : 1.15), `${spread}`);
        const byChance = randomP99Ms.getOrInsertComputed(
          name,
          () => computeFigures(runAtRandom(trial)).p99Ms,
        );
        const most = (name === 'a slow pod' ? 0.1 : 1.2) * byChance;
        assert.ok(p99Ms <= most, `${p99Ms} ms`);
      });
});

describe('with little load, equal pods keep equal weights', () => {
  async function expectEqual(size, scheduler: string, seed: number) {
    const situation = { ...resize('steady', size), seconds: 10 };
    const trial = { situation, clients: clientKinds.mixed, spec: readWeightedSpec(scheduler), seed };
    const { spread } = computeFigures(await runOnModel(trial));
    assert.ok(spread <= (scheduler === 'wrr' ? 1.25 : 1.15), `${spread} for ${JSON.stringify(size)}`);
  }

  for (let seed = 1; seed <= 60; seed++)
    it(`in the drawn service of seed ${seed}`, async () => {
      const random = createRandom(7919 * seed);
      const pick = (values) => values[Math.floor(random() * values.length)];
      const size = {
        pods: pick([2, 3, 4, 6]),
        load: pick([0.02, 0.06, 0.12, 0.25]),
        requestMs: pick([4, 20, 100]),
        idle: pick([0, 0, 4, 20]),
      };
      await expectEqual(size, pick(['wlc', 'wlc', 'wrr']), seed);
    });

  for (const [name, pods, load, requestMs, idle, scheduler, seed] of [
    ['the first samples see requests on only some', 4, 0.06, 20, 0, 'wlc', 11],
    ['one seems to fail fast just before the first metrics', 3, 0.08, 20, 20, 'wlc', 147],
    ['the first health check of one is slow', 3, 0.08, 20, 20, 'wlc', 997],
    ['idle connections arrive unevenly', 3, 0.02, 4, 4, 'wlc', 509],
    ['one has all four idle connections', 2, 0.25, 4, 4, 'wrr', 240],
  ])
    it(`when ${name}`, () => expectEqual({ pods, load, requestMs, idle }, scheduler, seed));
});

describe('with slow requests beside many idle connections, equal pods keep equal weights', () => {
  for (const [name, pods, perSecond, requestMs, ioMs, idle, seed] of [
    ['the idle ones look like the load', 10, 35, 200, 100, 1000, 1],
    ['wlc holds the count of one steady', 10, 35, 200, 100, 90, 1],
    ['connections are brief on average', 6, 30, 20, 580, 90, 2],
  ])
    it(`when ${name}`, async () => {
      const size = { pods: Array.from({ length: pods }, () => ({})), perSecond, requestMs, ioMs, idle };
      const situation = { ...size, seconds: 180 };
      const trial = { situation, clients: clientKinds.mixed, spec: readWeightedSpec(), seed };
      const { spread } = computeFigures(await runOnModel(trial));
      assert.ok(spread <= 1.15, `${spread}`);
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
