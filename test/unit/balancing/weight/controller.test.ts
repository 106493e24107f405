import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { createWeightController, weightReasons, type MetricSample, type WeightPolicy } from '#weight';
import { findLoadWeightProblem, schedulerNames } from '#api';
import { Feed, type FedServer } from './feed.ts';

const estimate: WeightPolicy = { type: 'CapacityEstimate' };
const two = [
  { name: 'a', cpuLimitCores: 2 },
  { name: 'b', cpuLimitCores: 2 },
];
/** The same load, for which b needs twice the CPU. */
const uneven: FedServer[] = [
  { name: 'a', perSecond: 100, cpuCores: 0.6 },
  { name: 'b', perSecond: 100, cpuCores: 1.2, residenceSeconds: 0.08 },
];
const even: FedServer[] = uneven.map((server) => ({ ...server, cpuCores: 1, residenceSeconds: 0.05 }));

describe('weights', () => {
  it('Static: are what people wrote', () => {
    const feed = new Feed({ type: 'Static' }, [
      { name: 'a', configuredWeight: 30 },
      { name: 'b', configuredWeight: 70 },
    ]);
    feed.run(60, uneven);
    assert.deepEqual([feed.weight('a'), feed.weight('b')], [30, 70]);
    assert.equal(feed.reason('a'), 'Configured');
    assert.equal(feed.advice.basis.isFromLoad, false);
  });

  it('begin in proportion to CPU limits when every server has one', () => {
    const feed = new Feed(estimate, [
      { name: 'a', cpuLimitCores: 3 },
      { name: 'b', cpuLimitCores: 1 },
    ]);
    assert.deepEqual([feed.weight('a'), feed.weight('b')], [150, 50]);
    assert.equal(feed.reason('a'), 'StartWeight');
  });

  it('begin equal when one limit is missing, and as configured when weights differ', () => {
    const holes = new Feed(estimate, [{ name: 'a', cpuLimitCores: 3 }, { name: 'b' }]);
    assert.deepEqual([holes.weight('a'), holes.weight('b')], [100, 100]);
    const configured = new Feed(estimate, [
      { name: 'a', cpuLimitCores: 3, configuredWeight: 10 },
      { name: 'b', cpuLimitCores: 1, configuredWeight: 30 },
    ]);
    assert.deepEqual([configured.weight('a'), configured.weight('b')], [50, 150]);
  });

  it('follow completions per CPU', () => {
    const feed = new Feed(estimate, two);
    feed.run(180, uneven);
    const ratio = feed.weight('a') / feed.weight('b');
    assert.ok(ratio > 1.7 && ratio < 2.2, `2 was to come, ${ratio} came`);
    assert.equal(feed.reason('a'), 'FromLoad');
    assert.equal(feed.advice.basis.isFromLoad, true);
  });

  it('stay within minPercent and maxPercent of the start weight', () => {
    const feed = new Feed({ ...estimate, minPercent: 90, maxPercent: 110 }, two);
    feed.run(240, uneven);
    assert.ok(feed.weight('a') <= 110 && feed.weight('b') >= 90, `${feed.weight('a')} ${feed.weight('b')}`);
  });

  it('base Policy: the configured weight stays a factor on the computed one', () => {
    const servers = [
      { name: 'a', cpuLimitCores: 2, configuredWeight: 50 },
      { name: 'b', cpuLimitCores: 2, configuredWeight: 150 },
    ];
    const policy = new Feed({ ...estimate, base: 'Policy' }, servers);
    policy.run(180, even);
    assert.ok(policy.weight('b') / policy.weight('a') > 2.7, 'the factor stays');
    const prior = new Feed(estimate, servers);
    prior.run(240, even);
    assert.ok(prior.weight('b') / prior.weight('a') < 1.3, 'the start weights are replaced');
  });

  it('never speak about servers that are drained, failed or at 0', () => {
    const feed = new Feed(estimate, [
      ...two,
      { name: 'c', state: 'Drained' },
      { name: 'd', state: 'Failed' },
      { name: 'e', configuredWeight: 0 },
    ]);
    feed.run(60, uneven);
    assert.deepEqual([...feed.advice.weights.keys()], ['a', 'b']);
    assert.match(feed.controller.explain('c')?.reason ?? '', /drained/);
  });

  it('do not count a new server as one with fresh metrics', () => {
    const feed = new Feed(estimate, two);
    feed.run(100, even);
    feed.controller.observeRealServers([...two, { name: 'c', cpuLimitCores: 2 }]);
    feed.run(15, even);
    assert.match(feed.advice.basis.message, /2 of 3 servers have fresh metrics/);
  });

  it('ramp a server that joins, but none at the start', () => {
    const feed = new Feed(estimate, two);
    assert.deepEqual([feed.weight('a'), feed.weight('b')], [100, 100]);
    feed.run(100, even);
    feed.controller.observeRealServers([...two, { name: 'c', cpuLimitCores: 2 }]);
    feed.run(1, even);
    assert.equal(feed.weight('c'), 50);
    assert.equal(feed.reason('c'), 'Ramp');
    feed.run(75, [...even, { name: 'c', perSecond: 100, cpuCores: 1 }]);
    assert.ok(feed.weight('c') > 85, `${feed.weight('c')}`);
  });

  it('are taken over from the kernel by a controller that starts, unless they are merely the configured ones', () => {
    const found = new Feed(estimate, [
      { ...two[0], name: 'a', effectiveWeight: 133 },
      { ...two[1], name: 'b', effectiveWeight: 67 },
    ]);
    assert.deepEqual([found.weight('a'), found.weight('b'), found.advice.changes], [133, 67, 0]);
    const configured = new Feed(estimate, [
      { name: 'a', cpuLimitCores: 3, effectiveWeight: 100 },
      { name: 'b', cpuLimitCores: 1, effectiveWeight: 100 },
    ]);
    assert.deepEqual([configured.weight('a'), configured.weight('b')], [150, 50]);
  });

  it('are taken over from the kernel while connections are open, and none has ended yet', () => {
    const controller = createWeightController({ scheduler: 'wlc', policy: estimate });
    controller.observeRealServers(two.map((one, at) => ({ ...one, effectiveWeight: at === 0 ? 133 : 67 })));
    controller.observeConnections(
      two.map(({ name }) => ({
        realServer: name,
        director: 'a',
        atMs: 1000,
        totalConnections: 500,
        activeConnections: 5,
      })),
    );
    const { weights } = controller.tick(1000);
    assert.deepEqual([weights.get('a')?.effectiveWeight, weights.get('b')?.effectiveWeight], [133, 67]);
  });

  it('hold when there is little to do', () => {
    const feed = new Feed(estimate, two);
    feed.run(
      120,
      uneven.map((server) => ({ ...server, cpuCores: server.cpuCores / 20, residenceSeconds: 0.05 })),
    );
    assert.deepEqual([feed.weight('a'), feed.weight('b')], [100, 100]);
    assert.equal(feed.reason('a'), 'LittleLoad');
  });

  it('of long-lived connections follow the open ones, not the new ones', () => {
    const feed = new Feed(estimate, two);
    // Weights move slowly against the time for which connections stay.
    feed.run(3600, [
      { name: 'a', perSecond: 1, residenceSeconds: 500, cpuCores: 0.5, probeMs: 10 },
      { name: 'b', perSecond: 1, residenceSeconds: 500, cpuCores: 1, probeMs: 14 },
    ]);
    const ratio = feed.weight('a') / feed.weight('b');
    assert.ok(ratio > 1.6 && ratio < 2.3, `${ratio}`);
  });

  for (const policy of [estimate, { type: 'InFlight' }] as const)
    it(`${policy.type}: are the start weights while nothing tests the servers, and the verdict says so`, () => {
      const load = [
        { name: 'a', perSecond: 2, residenceSeconds: 100, cpuCores: 0.5 },
        { name: 'b', perSecond: 2, residenceSeconds: 100, cpuCores: 1 },
      ];
      const feed = new Feed(policy, two);
      const { basis } = feed.run(600, load);
      assert.deepEqual([feed.weight('a'), feed.weight('b')], [100, 100]);
      assert.deepEqual([basis.reason, basis.isFromLoad], ['NoResponseTimes', false]);
      const checked = load.map((server) => ({ ...server, probeMs: 10 }));
      assert.equal(feed.run(10, checked).basis.isFromLoad, true);
    });

  it('InFlight: return to the start weights when clients wait longer with computed ones', () => {
    const load = [
      { name: 'a', perSecond: 10, cpuCores: 1, probeMs: 10, residenceSeconds: 600 },
      { name: 'b', perSecond: 10, cpuCores: 1, probeMs: 100, residenceSeconds: 600 },
    ];
    const feed = new Feed({ type: 'InFlight' }, two);
    feed.run(3600, load);
    assert.ok(feed.weight('a') > 150, `${feed.weight('a')}`);
    const swapped = load.map((server) => ({ ...server, probeMs: 110 - server.probeMs }));
    const { basis } = feed.run(150, swapped);
    assert.deepEqual([basis.reason, basis.isFromLoad], ['SlowerThanBefore', false]);
  });

  it('fall where health checks take much longer than in the rest of the pool, whatever the metrics say', () => {
    const three = [...two, { name: 'c', cpuLimitCores: 2 }];
    // Connections that end between two looks of a director do not tell how fast a server is.
    const short = { perSecond: 100, cpuCores: 1, residenceSeconds: 0.001 };
    const load = ['a', 'b', 'c'].map((name) => ({ name, ...short, probeMs: 10 }));
    const feed = new Feed(estimate, three);
    feed.run(120, load);
    assert.equal(feed.weight('c'), 100);
    feed.run(
      300,
      load.map((server) => (server.name === 'c' ? { ...server, probeMs: 100 } : server)),
    );
    assert.ok(feed.weight('c') < 60, `${feed.weight('c')}`);
    // After short requests, a weight rises as slowly as wlc forgets closed connections.
    feed.run(600, load);
    assert.ok(feed.weight('c') > 85, `${feed.weight('c')}`);
  });

  it('stay where health checks take longer for reasons of their own, and connections do not', () => {
    const feed = new Feed(estimate, two);
    const load = { perSecond: 100, cpuCores: 1, residenceSeconds: 0.05 };
    feed.run(300, [
      { name: 'a', ...load, probeMs: 10 },
      { name: 'b', ...load, probeMs: 300 },
    ]);
    assert.ok(feed.weight('b') > 85, `${feed.weight('b')}`);
  });

  it('return to the start weights when clients wait longer with computed ones', () => {
    // Connections stay open for ten minutes, so weights change slowly, and it is too late to correct them.
    const load = [
      { name: 'a', perSecond: 10, cpuCores: 0.4, probeMs: 10, residenceSeconds: 600 },
      { name: 'b', perSecond: 10, cpuCores: 1.6, probeMs: 20, residenceSeconds: 600 },
    ];
    const feed = new Feed(estimate, two);
    feed.run(7200, load);
    const computed = feed.weight('a');
    assert.ok(computed > 115, `${computed}`);
    const slower = load.map((server) => (server.name === 'a' ? { ...server, probeMs: 100 } : server));
    feed.run(150, slower);
    assert.equal(feed.advice.basis.reason, 'SlowerThanBefore');
    assert.equal(feed.advice.basis.isFromLoad, false);
    feed.run(240, slower);
    assert.ok(feed.weight('a') < computed, `${feed.weight('a')}`);
  });

  it('fall where requests fail, by the word of the server or of its health checks', () => {
    const load = [
      { name: 'a', perSecond: 100, cpuCores: 1, probeMs: 10 },
      { name: 'b', perSecond: 100, cpuCores: 1, probeMs: 10 },
    ];
    const reporting = new Feed(estimate, two);
    reporting.distort = (sample) => (sample.realServer === 'b' ? { ...sample, failing: 0.5 } : sample);
    reporting.run(120, load);
    assert.ok(reporting.weight('b') < 0.6 * reporting.weight('a'), `${reporting.weight('b')}`);
    const checked = new Feed(estimate, two);
    checked.run(60, load);
    const failing = load.map((server) => (server.name === 'b' ? { ...server, probeMs: undefined } : server));
    for (let round = 0; round < 12; round++) {
      checked.run(5, load);
      checked.run(5, failing);
    }
    assert.ok(checked.weight('b') < 0.7 * checked.weight('a'), `${checked.weight('b')}`);
  });

  it('without a metric are cut to what a server completes while it has a backlog (InFlight, wrr)', () => {
    const feed = new Feed({ type: 'InFlight' }, two, 'wrr');
    feed.run(30, even);
    assert.deepEqual([feed.weight('a'), feed.weight('b')], [10, 10]);
    for (let second = 0; second < 20; second++)
      feed.run(1, [
        { name: 'a', perSecond: 100, cpuCores: 1 },
        { name: 'b', perSecond: 100, cpuCores: 1, residenceSeconds: 0.05 + second * 0.4 },
      ]);
    assert.ok(feed.weight('b') <= 5, `${feed.weight('b')}`);
    assert.equal(feed.reason('b'), 'InFlight');
  });

  it('are the same for the same calls', () => {
    const run = () => {
      const feed = new Feed(estimate, two, 'wrr');
      feed.run(300, uneven);
      return [...feed.advice.weights];
    };
    assert.deepEqual(run(), run());
  });
});

describe('bad metrics', () => {
  const faults: [what: string, distort: (sample: MetricSample, now: number) => MetricSample | undefined][] = [
    ['missing', () => undefined],
    ['not a number', (sample) => ({ ...sample, cpuCores: NaN })],
    ['infinite', (sample) => ({ ...sample, cpuCores: Infinity })],
    ['negative', (sample) => ({ ...sample, cpuCores: -1 })],
    ['huge', (sample) => ({ ...sample, cpuCores: 1e9 })],
    ['more than the server has', (sample) => ({ ...sample, cpuCores: 900 })],
    ['without a value', ({ realServer, timestampMs, windowMs }) => ({ realServer, timestampMs, windowMs })],
    ['from the future', (sample, now) => ({ ...sample, timestampMs: now + 60_000 })],
    ['of a clock without numbers', (sample) => ({ ...sample, timestampMs: NaN })],
    ['hours old', (sample) => ({ ...sample, timestampMs: sample.timestampMs - 3_600_000 })],
    ['the same for ever', (sample) => ({ ...sample, timestampMs: 1_185_000 })],
    ['of no window', (sample) => ({ ...sample, windowMs: 0 })],
    ['of a negative window', (sample) => ({ ...sample, windowMs: -15_000 })],
  ];
  for (const [what, distort] of faults) {
    it(`${what}: weights hold, then return to the start weights, and the verdict says so`, () => {
      const feed = new Feed(estimate, two);
      feed.run(180, uneven);
      const learnt = [feed.weight('a'), feed.weight('b')];
      feed.distort = (sample) => distort(sample, feed.nowMs);
      feed.run(240, uneven);
      assert.deepEqual([feed.weight('a'), feed.weight('b')], learnt, 'held');
      assert.equal(feed.advice.hasFewFreshMetrics, true);
      assert.equal(feed.reason('a'), 'FewFreshMetrics');
      assert.equal(feed.advice.basis.isFromLoad, false);
      feed.run(900, uneven);
      const ends = [feed.weight('a'), feed.weight('b')];
      assert.ok(
        ends.every((weight) => Math.abs(weight - 100) <= 10),
        `back at the start weights, not ${String(ends)}`,
      );
      assert.equal(feed.advice.basis.reason, 'ReturningToStartWeight');
      feed.distort = (sample) => sample;
      feed.run(240, uneven);
      assert.ok(feed.weight('a') > 1.6 * feed.weight('b'), 'learns again');
    });
  }

  it('of one server: it alone returns to its start weight, sooner', () => {
    const three = [...two, { name: 'c', cpuLimitCores: 2 }];
    const load: FedServer[] = [...uneven, { name: 'c', perSecond: 100, cpuCores: 0.6 }];
    const feed = new Feed(estimate, three);
    feed.run(180, load);
    const before = feed.weight('b');
    feed.distort = (sample) => (sample.realServer === 'b' ? undefined : sample);
    feed.run(120, load);
    assert.equal(feed.weight('b'), before);
    assert.equal(feed.reason('b'), 'StaleMetrics');
    assert.equal(feed.advice.hasFewFreshMetrics, false);
    feed.run(240, load);
    assert.equal(feed.reason('b'), 'ReturningToStartWeight');
    assert.ok(feed.weight('b') > before, `${feed.weight('b')} > ${before}`);
    assert.equal(feed.reason('a'), 'FromLoad');
  });

  it('metrics and directors gone: every weight holds', () => {
    const feed = new Feed(estimate, two);
    feed.run(180, uneven);
    const learnt = [feed.weight('a'), feed.weight('b')];
    feed.hasDirectors = false;
    feed.run(120, uneven);
    assert.deepEqual([feed.weight('a'), feed.weight('b')], learnt);
    assert.equal(feed.advice.basis.reason, 'NoConnectionReadings');
  });

  it('a failure of the source is told until samples come again', () => {
    const feed = new Feed(estimate, two);
    feed.controller.observeMetricsFailure('metrics.k8s.io answered 503');
    feed.controller.tick(feed.nowMs + 5000);
    assert.match(feed.controller.tick(feed.nowMs + 10_000).basis.message, /answered 503/);
  });

  it('a clock that is set back, or no number, changes nothing', () => {
    const feed = new Feed(estimate, two);
    feed.run(180, uneven);
    const advice = feed.advice;
    assert.equal(feed.controller.tick(feed.nowMs - 60_000), advice);
    assert.equal(feed.controller.tick(NaN), advice);
  });
});

describe('bad readings', () => {
  it('are left out and counted', () => {
    const feed = new Feed(estimate, two);
    feed.run(180, uneven);
    const learnt = [feed.weight('a'), feed.weight('b')];
    const reading = { ...feed.reading({ name: 'a', perSecond: 100, cpuCores: 1 }), atMs: feed.nowMs + 1 };
    feed.controller.observeConnections([
      { ...reading, totalConnections: NaN },
      { ...reading, activeConnections: -1 },
      { ...reading, totalConnections: 1e15 },
      { ...reading, atMs: feed.nowMs - 5000 },
      { ...reading, synchronisedConnections: -3 },
      { ...reading, realServer: 'unknown' },
    ]);
    feed.run(60, uneven);
    assert.deepEqual([feed.weight('a'), feed.weight('b')], learnt);
    const explained = feed.controller.explain('a');
    assert.equal(explained?.steps.find(({ text }) => text.includes('impossible readings'))?.value, 5);
  });

  it('a counter that starts over does not look like work', () => {
    const feed = new Feed(estimate, two);
    feed.run(180, uneven);
    const before = feed.weight('a');
    const fresh = new Map(uneven.map(({ name }) => [name, 0]));
    for (let second = 0; second < 120; second++) {
      feed.nowMs += 1000;
      for (const { name, perSecond } of uneven) fresh.set(name, (fresh.get(name) ?? 0) + perSecond);
      feed.controller.observeConnections(
        uneven.map((server) => ({ ...feed.reading(server), totalConnections: fresh.get(server.name) ?? 0 })),
      );
      const timestampMs = Math.floor((feed.nowMs - 5000) / 15_000) * 15_000;
      feed.controller.observeMetrics(
        uneven.map(({ name, cpuCores }) => ({ realServer: name, timestampMs, windowMs: 15_000, cpuCores })),
      );
      feed.advice = feed.controller.tick(feed.nowMs);
    }
    assert.ok(Math.abs(feed.weight('a') - before) <= 0.1 * before);
  });
});

describe('schedulers', () => {
  it('that read weights as shares may follow the load; the others say what to use', () => {
    const suitable = schedulerNames.filter((name) => findLoadWeightProblem(name) === undefined);
    assert.deepEqual(suitable, ['wrr', 'wlc', 'sed', 'nq', 'twos']);
    for (const name of schedulerNames) assert.match(findLoadWeightProblem(name) ?? `${name} use`, /use/);
  });

  it('that do not keep the configured weights, and the verdict says why', () => {
    const controller = createWeightController({ scheduler: 'sh', policy: estimate });
    controller.observeRealServers([{ name: 'a', configuredWeight: 7 }]);
    const { weights, basis } = controller.tick(1000);
    assert.equal(weights.get('a')?.effectiveWeight, 7);
    assert.equal(basis.reason, 'SchedulerIgnoresWeights');
    assert.match(basis.message, /hashes clients to real servers/);
  });

  it('wrr gets a mean weight of about 10 and a warning when a round takes long', () => {
    const feed = new Feed(estimate, two, 'wrr');
    feed.run(
      60,
      even.map((server) => ({ ...server, perSecond: 5 })),
    );
    assert.equal(feed.weight('a') + feed.weight('b'), 20);
    assert.match(feed.advice.warnings[0] ?? '', /One round of wrr takes 2\.0 s/);
  });
});

describe('an explanation', () => {
  it('has the inputs and each step', () => {
    const feed = new Feed(estimate, two);
    feed.run(120, uneven);
    const explained = feed.controller.explain('a');
    assert.deepEqual(
      explained?.steps.map(({ step }) => step),
      [
        'configured',
        'start',
        'metric age',
        'metric window',
        'cores',
        'utilisation',
        'arrivals',
        'active',
        'residence',
        'estimate',
        'relative',
        'backoff',
      ].concat(['drain', 'confirmed', 'wanted', 'level', 'exact', 'weight']),
    );
    assert.equal(explained?.reason, weightReasons.FromLoad);
    assert.equal(explained?.weight, feed.weight('a'));
    assert.equal(feed.controller.explain('unknown'), undefined);
  });
});

it('under wrr, a quiet service gets new weights less often than a busy one, so that each round ends', () => {
  const secondsToWrite = (perSecond) => {
    const feed = new Feed(estimate, two, 'wrr');
    const load = even.map((server) => ({ ...server, perSecond }));
    feed.run(120, load);
    return [4, 8].map((cpuLimitCores) => {
      const before = feed.weight('b');
      feed.controller.observeRealServers([{ name: 'a', cpuLimitCores }, two[1]]);
      let seconds = 0;
      for (; seconds < 60 && feed.weight('b') === before; seconds++) feed.run(1, load);
      return seconds;
    })[1];
  };
  assert.ok(secondsToWrite(0.1) > secondsToWrite(100) + 10);
});
