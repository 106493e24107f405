/** The damper of wrr, on the model of `bench -- everyday`. Its limits come from a random choice. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { clientKinds } from '../../../../bench/everyday/application.ts';
import { computeFigures } from '../../../../bench/everyday/figures.ts';
import { ModelKernel } from '../../../../bench/everyday/model-kernel.ts';
import { runOnModel } from '../../../../bench/everyday/model.ts';
import { compareWithTargets } from '../../../../bench/everyday/report.ts';
import { measureOnModel, measureRows } from '../../../../bench/everyday/rows.ts';
import { situations } from '../../../../bench/everyday/situations.ts';
import { previewRamps, Ramps } from '../../../../src/director/loop/ramps.ts';
import { desire, realServer, virtualService } from '../../balancing/plan/world.ts';

const wrr = { scheduler: 'wrr' };
const declare = (spec = {}, servers = [{}, {}, {}], name = 'web') =>
  desire({
    virtualServices: [virtualService(name, { ...wrr, ...spec })],
    realServers: servers.map(({ name: own, ...fields }, at) =>
      realServer(own ?? `s${at}`, name, [`10.0.1.${at + 1}`], fields),
    ),
  });

/** Requests take no time, but the first server keeps them open while `hangs` is set. */
async function run(kernel, desired, seconds: number, { hangs = true, perSecond = 30 } = {}) {
  for (let second = 0; second < seconds; second++) {
    await kernel.step(desired);
    for (let left = perSecond; left > 0; left--) {
      const server = kernel.connect();
      if (!hangs || server.address !== '10.0.1.1') kernel.close(server);
    }
  }
  return kernel.weights;
}

describe('a server that hangs', () => {
  for (const [weight, expected] of [
    [100, [10, 100, 100]],
    [1, [1, 10, 10]],
    [55, [6, 60, 60]],
    [1000, [100, 1000, 1000]],
  ])
    it(`gets a tenth of the turns at weight ${weight}, and all again after it has recovered`, async () => {
      const [kernel, desired] = [new ModelKernel('wrr'), declare({}, Array(3).fill({ weight }))];
      assert.deepEqual(await run(kernel, desired, 10), expected);
      assert.deepEqual(await run(kernel, desired, 100, { hangs: false }), Array(3).fill(weight));
    });

  it('leaves the other of two servers no more than 1.5 times its share, since that one may fail at once', async () => {
    assert.deepEqual(await run(new ModelKernel('wrr'), declare({}, [{}, {}]), 15), [40, 100]);
  });

  const group = { weightOf: 'Group' };
  const ofGateway = [1, 2, 3].map((at) => ({
    name: `a.gateway.p.${at}`,
    virtualServiceRef: { name: 'a.gateway', port: 'p' },
  }));
  for (const [what, desired] of Object.entries({
    'unequal weights': declare({}, [{}, {}, { weight: 50 }]),
    groups: declare({}, [group, group, group]),
    'a share of rejected clients': declare({}, [{}, {}, { addresses: undefined, refuse: {} }]),
    persistence: declare({ persistence: {} }),
    'a weight policy': declare({ weightPolicy: { type: 'InFlight' } }),
    'slowStart 0': declare({ slowStart: { durationSeconds: 0 } }),
    'slowStart 30': declare({ slowStart: { durationSeconds: 30 } }),
    rr: declare({ scheduler: 'rr' }),
    'a Gateway': declare({ ports: [{ name: 'p', port: 80 }] }, ofGateway, 'a.gateway'),
  }))
    it(`keeps its share, and is not even read, with ${what}`, async () => {
      const kernel = new ModelKernel('wrr');
      const written = await run(kernel, desired, 1);
      assert.equal(written.length, 3);
      assert.deepEqual([await run(kernel, desired, 20), kernel.reads], [written, 0]);
    });

  it('is damped with the policy Static, and in a VirtualService that is only named like that of a Gateway', async () => {
    for (const desired of [
      declare({ weightPolicy: { type: 'Static' } }),
      declare({}, undefined, 'a.gateway'),
    ])
      assert.deepEqual(await run(new ModelKernel('wrr'), desired, 10), [10, 100, 100]);
  });

  it('stays damped through a restart of the director', async () => {
    const [kernel, desired] = [new ModelKernel('wrr'), declare()];
    await run(kernel, desired, 10);
    kernel.restartDirector();
    for (let second = 0; second < 20; second++) assert.ok((await run(kernel, desired, 1))[0] <= 30);
  });

  it('has its written weight at once after an edit that ends the damper', async () => {
    for (const [edited, expected] of [
      [declare({ slowStart: { durationSeconds: 0 } }), [100, 100, 100]],
      [declare({}, [{}, {}, { weight: 50 }]), [100, 100, 50]],
    ]) {
      const kernel = new ModelKernel('wrr');
      await run(kernel, declare(), 10);
      assert.deepEqual(await run(kernel, edited, 1), expected);
    }
  });

  it('is no change for plan', async () => {
    const [[key, damped]] = declare({}, [{ weight: 10 }, {}, {}]).services;
    const connections = { active: 9, inactive: 9 };
    const realServers = new Map(
      [...damped.realServers].map(([name, { config }]) => [name, { config, connections }]),
    );
    const stage = previewRamps({ state: { table: new Map([[key, { realServers }]]) } }, () => 100);
    const plan = (spec) =>
      [...stage.apply(declare(spec), 0).services.get(key).realServers.values()][0].config.weight;
    assert.deepEqual([plan({}), plan({ slowStart: { durationSeconds: 0 } })], [10, 100]);
  });
});

it('an edit that makes the weights equal applies at once, also if the director was down', async () => {
  for (const [perSecond, restarts] of [
    [30, false],
    [0, true],
  ]) {
    const [kernel, traffic] = [new ModelKernel('wrr'), { hangs: false, perSecond }];
    await run(kernel, declare({}, [{ weight: 10 }, {}, {}]), 10, traffic);
    if (restarts) kernel.restartDirector();
    assert.deepEqual(await run(kernel, declare(), 1, traffic), [100, 100, 100]);
  }
});

describe('servers that fail at once get no more than their share', () => {
  for (const [failing, pods, perSecond, idle] of [
    [1, 2, 40],
    [1, 2, 40, 600],
    [1, 3, 100],
    [1, 6, 300],
    [3, 6, 60],
    [4, 6, 150],
  ])
    it(`${failing} of ${pods}, at ${perSecond} requests a second beside ${idle ?? 0} idle connections`, async () => {
      const act = (_second, application) => {
        for (let index = 0; index < failing; index++) application.change(index, { state: 'Failing' });
      };
      const situation = {
        pods: Array(pods).fill({}),
        perSecond,
        requestMs: 2,
        ioMs: 600,
        seconds: 60,
        idle,
        act,
      };
      const clients = idle === undefined ? clientKinds.short : clientKinds.mixed;
      const { failed } = computeFigures(await runOnModel({ situation, clients, spec: wrr }));
      assert.ok(failed <= (1.05 * failing) / pods, `${failed}`);
    });
});

it('an empty server that collects idle connections keeps its share', async () => {
  for (const name of ['restart-4000-idle', 'rollout-2000-idle']) {
    const trial = { situation: situations[name], clients: clientKinds.mixed, spec: wrr, seed: 2 };
    const { peak } = computeFigures(await runOnModel(trial));
    assert.ok(peak <= 1.15, `in ${name}, a server gets ${peak} times its share`);
  }
});

describe('a new installation meets the targets of the benchmark', () => {
  const events = [
    'steady',
    'slow-pod',
    'dead-node',
    '503-of-6',
    'crash-400-idle',
    'rollout-2000-idle',
    'restart-4000-idle',
  ];
  for (const name of events)
    it(name, async () => {
      const connections = [situations[name].idle === undefined ? 'short' : 'mixed'];
      // Under wlc, the ramp must not take the backlog of the remaining pods for long-lived traffic.
      const contender = name === 'crash-400-idle' ? ['Service', 'wlc'] : ['Service'];
      const runs = { seeds: [1, 2, 3, 4, 5], selection: { connections, contender } };
      const rows = await measureRows(name, situations[name], runs, measureOnModel);
      for (const row of rows.slice(1)) {
        const { failed, limit } = compareWithTargets(row, rows);
        assert.ok(limit > 0 || row.failed === 0, 'the row has a limit');
        assert.ok(Math.max(failed, limit) <= 1, JSON.stringify([row, rows[0]]));
      }
    });
});

describe('with many services', () => {
  /** @returns how often each of them was read in 70 seconds */
  async function countReads(schedulers, servers: number, connectionsOf = () => undefined) {
    const addresses = Array.from({ length: servers }, (_, at) => `10.0.1.${at + 1}`);
    const desired = desire({
      virtualServices: schedulers.map((scheduler, at) =>
        virtualService(`s${at}`, { scheduler, addresses: [{ ip: `192.0.2.${at + 1}` }] }),
      ),
      realServers: schedulers.map((_, at) => realServer(`s${at}`, `s${at}`, addresses)),
    });
    const reads = schedulers.map(() => 0);
    let second = 0;
    const observeRealServerStats = ({ vip }) => {
      const at = Number(vip.split('.')[3]) - 1;
      reads[at]++;
      const stats = { connections: BigInt(10 * second) };
      const describe = (index) =>
        schedulers[at] === 'wrr' ? { connections: connectionsOf(index, second), stats } : {};
      return new Map(addresses.map((rip, index) => [`${rip}:80`, describe(index)]));
    };
    const ramps = new Ramps({ state: { table: desired.services }, traffic: { observeRealServerStats } });
    for (; second < 70; second++) await ramps.apply(desired, 1000 * second);
    return reads;
  }
  const sum = (values) => values.reduce((a, b) => a + b, 0);

  it('quiet ones take turns, and those under wlc are read as often as without them', async () => {
    const ramped = Array(40).fill('wlc');
    const reads = await countReads([...ramped, ...Array(50).fill('wrr')], 2);
    assert.deepEqual(reads.slice(0, 40), await countReads(ramped, 2));
    assert.deepEqual([sum(reads.slice(40)), reads.includes(0)], [70 * 16, false]);
  });

  it('about 2,000 damped servers are read in a second, and they delay no ramp', async () => {
    const firstHangs = (index, second) => ({ active: index === 0 ? 10 * second : 0, inactive: 1000 });
    const [ramped, ...damped] = await countReads(['wlc', ...Array(30).fill('wrr')], 250, firstHangs);
    assert.equal(ramped, 70);
    assert.ok(Math.max(...damped) > 30 && 250 * sum(damped) <= 70 * 2500, `${damped}`);
  });
});
