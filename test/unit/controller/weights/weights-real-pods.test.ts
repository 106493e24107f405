// The test moves the clock, so it runs alone in its process.
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { gatewayClassType, virtualServiceType } from '#cluster';
import type { KubeObject } from '#kube';
import { Environment } from '../../../apiserver/environment.ts';
import { PodMetrics } from '../../../apiserver/pod-metrics.ts';
import { controllerName, GatewayRig, withGatewayApi } from '../gateways/gateway-rig.ts';
import { LoadedPools } from './loaded-pools.ts';

const container = (name: string, resources: object = {}, port?: number) => ({
  name,
  image: 'example.org/main',
  resources,
  ...(port === undefined ? {} : { ports: [{ containerPort: port }] }),
});
const limit = (cpu: string) => ({ limits: { cpu } });
const withSidecar = (cpu: string) => ({
  containers: [container('proxy', limit('2')), container('main', limit(cpu), 80)],
});
const withRequest = { containers: [container('main', { requests: { cpu: '10m' } })] };
const estimate = { type: 'CapacityEstimate' };
const byQuery = (query: string) => ({
  ...estimate,
  metrics: { source: 'Prometheus', prometheus: { query, windowSeconds: 120 } },
});
/** In each pool, the second pod needs twice the CPU of the first, and responds later. */
const cores = [0.25, 0.5];
const active = [5, 7];
/** The sidecars hide that difference in the sum. */
const sidecarCores = [0.5, 0.25];

describe('weights of pods as clusters have them', () => {
  const podMetrics = new PodMetrics();
  const environment = new Environment('in-process', { ...withGatewayApi, podMetrics });
  let rig: GatewayRig;
  let pools: LoadedPools;
  let tenant: string;

  function report(): void {
    const timestamp = new Date(pools.time.wallMs() - 3000).toISOString();
    for (const [index, cpu] of cores.entries()) {
      const main = { name: 'main', usage: { cpu: String(cpu) } };
      const write = (pool: string, item: object = {}, namespace = rig.namespace): void => {
        const name = `${pool}-${index + 1}`;
        podMetrics.write(namespace, name, {
          metadata: { name, namespace },
          timestamp,
          window: '15s',
          containers: [main],
          ...item,
        });
      };
      write('sidecar', {
        containers: [{ name: 'proxy', usage: { cpu: String(sidecarCores[index]) } }, main],
      });
      write('small');
      write('formula');
      write('adapter', { window: '5m0s' });
      write('routed', {}, tenant);
      // Other pods have the same names in the namespace of the Gateway.
      write('routed', { containers: [{ name: 'main', usage: { cpu: String(sidecarCores[index]) } }] });
    }
  }

  function serve(query: string, series: () => readonly (readonly [object, number | undefined])[]): void {
    pools.responses.set(query, () => {
      const result = series().map(([metric, value]) => ({
        metric,
        value: [pools.time.wallMs() / 1000, String(value)],
      }));
      return [200, { status: 'success', data: { resultType: 'vector', result } }];
    });
  }

  /** The series of cAdvisor for the two pods of a pool. */
  function seriesOf(pool: string, labels: readonly [main: object, sidecar?: object]) {
    return () =>
      cores.flatMap((cpu, index) => {
        const pod = { namespace: rig.namespace, pod: `${pool}-${index + 1}` };
        return labels.map(
          (own, place) => [{ ...pod, ...own }, place === 0 ? cpu : sidecarCores[index]] as const,
        );
      });
  }

  async function addGateway(
    name: string,
    policy: string,
    ips: readonly string[],
    cpuLimits: readonly string[],
  ) {
    const listeners = [
      { name: 'tcp', protocol: 'TCP', port: 80, allowedRoutes: { namespaces: { from: 'All' } } },
    ];
    await rig.gateway(
      name,
      listeners,
      {},
      { annotations: { 'networking.lvs-operator.io/weight-policy': policy } },
    );
    await rig.service(name, ips, { namespace: tenant, cpuLimits });
    await rig.route('TCP', name, [{ name, namespace: rig.namespace }], [{ name, port: 8080 }], {
      namespace: tenant,
    });
  }

  async function virtualServiceOf(gateway: string): Promise<string> {
    const { items } = await rig.client.listPage(virtualServiceType, { namespace: rig.namespace }, {});
    return (
      (items as KubeObject[]).find(({ metadata }) => metadata.name.includes(gateway))?.metadata.name ?? ''
    );
  }

  async function conditionOf(name: string): Promise<string> {
    const { conditions } = await rig.status(name);
    const found = conditions.find(({ type }) => type === 'WeightsFromLoad');
    return `${found?.status} ${found?.reason}: ${found?.message}`;
  }

  before(async () => {
    await environment.open();
    tenant = await environment.openNamespace('tenant');
    rig = new GatewayRig(environment);
    pools = new LoadedPools(environment, rig);
    pools.onPass = report;
    await pools.open();
    await rig.make(gatewayClassType, rig.className, { controllerName });
    const unequal = [withSidecar('500m'), withSidecar('2')];
    const equal = [withSidecar('1'), withSidecar('1')];
    await pools.add('sized', { type: 'CPULimit' }, active, unequal);
    await pools.add('named', { type: 'CPULimit', container: 'proxy' }, active, unequal);
    await pools.add('misnamed', { type: 'CPULimit', container: 'app' }, active, unequal);
    await pools.add('unsized', { type: 'CPULimit' });
    await pools.add('sidecar', estimate, active, equal);
    await pools.add('small', estimate, active, [withRequest, withRequest]);
    await pools.add('formula', { type: 'LVSDynamicFeedback' }, active, [withRequest, withRequest]);
    await pools.add('adapter', estimate, active);
    await pools.add('unscraped', estimate);
    await pools.add('silent', { ...estimate, metrics: { source: 'Endpoint', endpoint: { port: 9500 } } });
    for (const name of ['cadvisor', 'exporter', 'ambiguous', 'empty', 'broken'])
      await pools.add(name, byQuery(name), active, equal);
    serve('cadvisor', seriesOf('cadvisor', [{ container: 'main' }, { container: 'proxy' }]));
    serve('exporter', seriesOf('exporter', [{ container: 'proxy' }]));
    serve('ambiguous', seriesOf('ambiguous', [{ cpu: '0' }, { cpu: '1' }]));
    serve('empty', () => []);
    const error = 'invalid parameter "query": 1:16: parse error: unclosed left parenthesis';
    pools.responses.set('broken', () => [400, { status: 'error', errorType: 'bad_data', error }]);
    await addGateway('limited', 'CPULimit', ['10.8.2.1', '10.8.2.2'], ['1', '4']);
    await addGateway('routed', 'CapacityEstimate', ['10.8.3.1', '10.8.3.2'], ['1', '1']);
    await pools.run(30);
    const routed = `${rig.namespace}/${await virtualServiceOf('routed')}`;
    for (const [index, open] of active.entries())
      pools.director.count(routed, `10.8.3.${index + 1}`).active = open;
    await pools.run(600, 2);
  });
  after(async () => {
    await pools.close();
    await environment.close();
  });

  it('follow the limit of the application, not that of its sidecar', async () => {
    assert.deepEqual(await pools.weightsOf('sized'), [40, 160]);
    assert.match(await conditionOf('sized'), /^True CPULimit: .* main counts; weightPolicy\.container/);
    assert.deepEqual(await pools.weightsOf('named'), [100, 100]);
    assert.match(await conditionOf('misnamed'), /no container app, so main counts/);
  });

  for (const [name, what] of Object.entries({
    sidecar: 'the usage of the application beside a sidecar',
    small: 'pods that use 50 times their request',
    adapter: 'the 5-minute windows of prometheus-adapter',
    cadvisor: 'the series of the application among those of all containers',
    exporter: 'the only series of a pod, whatever its label container is',
  })) {
    it(`follow ${what}`, async () => {
      assert.match(await conditionOf(name), /^True FromLoad: .*2 of 2 servers have fresh metrics/);
      const [fast = 0, slow = 0] = await pools.weightsOf(name);
      assert.ok(fast > slow + 20, `${fast} and ${slow}`);
    });
  }

  it('follow limits and metrics of pods in another namespace than their Gateway', async () => {
    const weights = await pools.weights();
    assert.deepEqual([weights.get('10.8.2.1'), weights.get('10.8.2.2')], [40, 160]);
    assert.match(await conditionOf(await virtualServiceOf('routed')), /^True FromLoad/);
    const [fast = 0, slow = 0] = [weights.get('10.8.3.1'), weights.get('10.8.3.2')];
    assert.ok(fast > slow + 20, `${fast} and ${slow}`);
  });

  for (const [name, expected] of Object.entries({
    unsized: /^False NoCPULimit: .*Set a CPU limit or request/,
    formula: /a pod counts as full at its request; set limits/,
    unscraped: /^False .*has none of these pods .* reaches their kubelets/,
    silent: /^False .*report on port 9500/,
    ambiguous: /^False .*several samples for each server; .*sum by \(namespace, pod, container\)/,
    empty: /^False .*range of rate\(\) holds two scrapes/,
    broken: /^False .*status 400: .*1:16: parse error: unclosed left parenthesis/,
  })) {
    it(`name the cause and the remedy: ${name}`, async () => assert.match(await conditionOf(name), expected));
  }

  it('name a new cause although the reason stays, and quote no series of others', async () => {
    const error = 'found duplicate series for the match group {secret="of another tenant"}';
    pools.responses.set('broken', () => [422, { status: 'error', errorType: 'execution', error }]);
    await pools.run(100, 2);
    assert.match(
      await conditionOf('broken'),
      /status 422: the query failed; run it in Prometheus to see why\. In pods/,
    );
  });

  it('name the director that does not report', async () => {
    pools.director.answer = (response) => void response.writeHead(500).end();
    await pools.run(60, 2);
    assert.match(await conditionOf('small'), /^False .*must reach the directors: .*status 500/);
  });
});
