import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { setImmediate as settle } from 'node:timers/promises';
import { findApplicationContainer, podParser } from '#cluster';
import type { MetricSample } from '#weight';
import { WeightMetrics, WeightPool, type PoolServer } from '#weight-pools';
import type { WeightMetricsOptions } from '../../../../src/balancing/weight-pools/weight-metrics.ts';
import { FakeTime } from '../../lib/kube/fake-time.ts';
import { RecordingLogger } from '../../lib/kube/objects.ts';
import { virtualService } from '../plan/world.ts';

function host(address: string): PoolServer {
  const weights = { configuredWeight: 100, startWeight: 100, storedWeight: undefined };
  const states = { isServing: true, isInSlice: true, isHostNetwork: false };
  return { address, name: address, podName: undefined, resources: undefined, ...weights, ...states };
}

/** Its containers declare the ports 8080, 8081 and so on. */
function pod(name: string, names: readonly string[], port = 8080): PoolServer {
  const containers = names.map((one, index) => ({ name: one, ports: [{ containerPort: 8080 + index }] }));
  const { resources } = podParser()({ metadata: { name }, spec: { containers } });
  return {
    ...host(`10.0.0.${name.codePointAt(0)}`),
    name,
    podName: name,
    podNamespace: 'default',
    resources: findApplicationContainer(resources, undefined, [port]),
  };
}

async function readPool(
  metrics: object,
  sources: Pick<WeightMetricsOptions, 'transport' | 'prometheus'>,
  realServers: readonly (readonly PoolServer[])[],
) {
  const loads: Record<string, number | undefined> = {};
  class Pool extends WeightPool {
    override observeMetrics(samples: readonly MetricSample[]): void {
      for (const { realServer, cpuCores, utilisation } of samples)
        loads[realServer] = utilisation ?? cpuCores;
      super.observeMetrics(samples);
    }
  }
  const { spec } = virtualService('web', { weightPolicy: { type: 'CapacityEstimate', metrics } });
  const pool = new Pool('default/web', spec, 0);
  pool.setServersOfMany(new Map(realServers.map((servers, index) => [`default/${index}`, servers])));
  const options = { clock: new FakeTime(), logger: new RecordingLogger(), onFailure: () => {} };
  new WeightMetrics({ ...options, ...sources }).poll([pool]);
  await settle();
  return { loads, pool };
}

/** @returns the load of each server that got a sample, and the failure of the source */
async function read(...given: Parameters<typeof readPool>) {
  const { loads, pool } = await readPool(...given);
  return { loads, failure: pool.metricsFailure };
}

function query(series: readonly (readonly [Record<string, string>, number])[], ...lists: PoolServer[][]) {
  const samples = series.map(([labels, value]) => ({ labels, value, timestampMs: 0 }));
  return read(
    { source: 'Prometheus', prometheus: { query: 'load', windowSeconds: 120, unit: 'Utilisation' } },
    { transport: undefined, prometheus: { query: () => Promise.resolve(samples) } },
    lists,
  );
}

describe('the series of Prometheus', () => {
  it('count for the only container beside the sandbox, an init container or a debugger', async () => {
    const series = ['POD', 'migrate', 'app', 'debugger-x7k2p'].map(
      (container) => [{ pod: 'a', container }, container === 'app' ? 0.5 : 0.01] as const,
    );
    assert.deepEqual(await query(series, [pod('a', ['app'])]), { loads: { a: 0.5 }, failure: undefined });
  });

  for (const labels of [{}, { container: 'exporter' }]) {
    it(`count for other pods while one has two with the labels ${JSON.stringify(labels)}`, async () => {
      const series = ['a', 'a', 'b'].map((name) => [{ pod: name, ...labels }, 0.5] as const);
      const { loads } = await query(series, [pod('a', ['app', 'exporter']), pod('b', ['app', 'exporter'])]);
      assert.deepEqual(loads, { b: 0.5 });
    });
  }

  it('of a sidecar do not stand in for an application that has none yet', async () => {
    const series = [
      [{ pod: 'a', container: 'app' }, 0.5],
      [{ pod: 'a', container: 'proxy' }, 0.1],
      [{ pod: 'b', container: 'proxy' }, 0.1],
    ] as const;
    const { loads } = await query(series, [pod('a', ['app', 'proxy']), pod('b', ['app', 'proxy'])]);
    assert.deepEqual(loads, { a: 0.5 });
  });

  it('name the container that they lack', async () => {
    const series = ['POD', 'proxy'].map((container) => [{ pod: 'a', container }, 0.1] as const);
    const { failure } = await query(series, [pod('a', ['app', 'proxy'])]);
    assert.match(failure ?? '', /none of the container app/);
  });

  for (const labels of [
    { namespace: 'monitoring' },
    { namespace: 'monitoring', pod: 'node-exporter-5x8vq' },
  ]) {
    it(`count for a host although its exporter has the labels ${Object.keys(labels).join()}`, async () => {
      const { loads } = await query([[{ instance: '10.0.0.5:9100', ...labels }, 0.5]], [host('10.0.0.5')]);
      assert.deepEqual(loads, { '10.0.0.5': 0.5 });
    });
  }

  it('of another pod do not count for a pod that has its address', async () => {
    const labels = { instance: '10.0.0.97:10250', namespace: 'other', pod: 'z' };
    assert.deepEqual((await query([[labels, 0.5]], [pod('a', ['app'])])).loads, {});
  });

  it('count as 0 if an idle host is slightly below that, but not if the query is wrong', async () => {
    const series = [
      [{ instance: '10.0.0.5:9100' }, -0.004],
      [{ instance: '10.0.0.6:9100' }, -7],
    ] as const;
    const { loads } = await query(series, [host('10.0.0.5'), host('10.0.0.6')]);
    assert.deepEqual(loads, { '10.0.0.5': 0, '10.0.0.6': -7 });
  });

  it('count for the application if another RealServer leads to the port of a sidecar', async () => {
    const series = [
      [{ pod: 'a', container: 'app' }, 0.5],
      [{ pod: 'a', container: 'exporter' }, 0.01],
    ] as const;
    const lists = [8080, 8081].map((port) => [pod('a', ['app', 'exporter'], port)]);
    assert.deepEqual((await query(series, ...lists)).loads, { a: 0.5 });
    assert.deepEqual((await query(series, ...lists.toReversed())).loads, { a: 0.5 });
  });
});

describe('the metrics of pods', () => {
  /** Only the pod `default/a` has metrics. */
  function list(usage: Record<string, string>, servers: readonly PoolServer[]) {
    const containers = Object.entries(usage).map(([name, cpu]) => ({ name, usage: { cpu } }));
    const items = [{ metadata: { name: 'a' }, containers }];
    const request = ({ path }: { path: string }) =>
      Promise.resolve({ items: path.includes('/default/') ? items : [] });
    return read({ source: 'PodMetrics' }, { transport: { request }, prometheus: undefined }, [servers]);
  }

  it('leave out a debugger beside the only container', async () => {
    const { loads } = await list({ app: '500m', 'debugger-x7k2p': '1' }, [pod('a', ['app'])]);
    assert.deepEqual(loads, { a: 0.5 });
  });

  it('are not missed for servers that take no clients', async () => {
    const starting = { ...pod('b', ['app']), podNamespace: 'canary', isServing: false };
    assert.equal((await list({ app: '1' }, [pod('a', ['app']), starting])).failure, undefined);
    assert.equal((await list({}, [{ ...host('10.0.0.5'), isServing: false }])).failure, undefined);
  });
});

describe('the usage that Prometheus reports for a pod with a sidecar', () => {
  const servers = Object.entries({ a: '2', b: '500m' }).map(([name, cpu]) => {
    const containers = [
      { name: 'app', resources: { limits: { cpu: '1' } } },
      { name: 'proxy', resources: { limits: { cpu } } },
    ];
    const { resources } = podParser()({ metadata: { name }, spec: { containers } });
    return { ...pod(name, []), resources: findApplicationContainer(resources, undefined, []) };
  });
  const sum = (selector: string, by = '') =>
    `sum by (namespace, pod${by}) (rate(container_cpu_usage_seconds_total{${selector}}[1m]))`;

  for (const [text, labels, counted] of [
    [sum('pod=~"web-.*", container!=""'), {}, 'all containers'],
    [sum('container=""'), {}, 'all containers'],
    [sum('container=~".+"'), {}, 'all containers'],
    [sum('container="app"'), {}, 'one container'],
    [sum('container!=""', ', container'), { container: 'app' }, 'one container'],
  ] as const)
    it(`counts against the limit of ${counted} with ${text}`, async () => {
      const metrics = { source: 'Prometheus', prometheus: { query: text, windowSeconds: 60, unit: 'Cores' } };
      const samples = [{ labels: { pod: 'a', ...labels }, value: 0.5, timestampMs: 0 }];
      const sources = { transport: undefined, prometheus: { query: () => Promise.resolve(samples) } };
      const { pool } = await readPool(metrics, sources, [servers]);
      pool.tick(0);
      const [a, b] = ['a', 'b'].map(
        (name) => pool.explain(name).steps.find(({ step }) => step === 'start').value,
      );
      assert.equal(a / b, counted === 'all containers' ? 2 : 1);
    });
});
