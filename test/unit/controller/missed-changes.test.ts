import assert from 'node:assert/strict';
import { it, type TestContext } from 'node:test';
import { gatewayClassType, namespaceType, serviceType, virtualServiceType } from '#cluster';
import { Resync } from '../../../src/controller/resync.ts';
import { Store } from '#kube';
import { Environment } from '../../apiserver/environment.ts';
import { sleep, time } from '../lib/kube/own-time.ts';
import type { StartOptions } from './cluster-rig.ts';
import { GatewayRig, withGatewayApi } from './gateways/gateway-rig.ts';

const lease = { durationMs: 600_000, renewDeadlineMs: 500_000, retryPeriodMs: 20_000 };
const tcp = { name: 'main', port: 80, protocol: 'TCP' };

async function open(test: TestContext, options: StartOptions = { resyncMs: Infinity }) {
  const environment = new Environment('in-process', withGatewayApi);
  await environment.open();
  const rig = new GatewayRig(environment);
  test.after(async () => {
    await rig.close();
    await environment.close();
  });
  await rig.open({ lease, ...options });
  return { rig, server: environment.inProcess ?? assert.fail() };
}

it('a Gateway gets an address of the pool that a new label of its namespace admits it to', async (test) => {
  const { rig } = await open(test);
  const namespaceSelector = { matchLabels: { ipv6: 'yes' } };
  await rig.pool('six', {
    addresses: ['2001:db8::10-2001:db8::20'],
    default: true,
    namespaces: [],
    namespaceSelector,
  });
  await rig.gateway('edge', [tcp]);
  await rig.waitForGateway('edge', 'Programmed', 'True Programmed');
  await rig.settled(4000);
  assert.deepEqual(await rig.vips('edge.gateway'), ['192.0.2.10']);
  const metadata = { labels: namespaceSelector.matchLabels };
  await rig.client.mergePatch(namespaceType, { name: rig.namespace }, { metadata }, {});
  await rig.settled();
  assert.deepEqual(await rig.vips('edge.gateway'), ['192.0.2.10', '2001:db8::10']);
});

it('a route is accepted when the controller hears of its namespace only later', async (test) => {
  const { rig, server } = await open(test);
  const allowedRoutes = { namespaces: { from: 'Selector', selector: { matchLabels: { team: 'yes' } } } };
  await rig.gateway('edge', [{ ...tcp, allowedRoutes }]);
  await rig.settled(4000);
  const late = server.faults.watches({ resource: 'namespaces' });
  for (const watch of late) watch.stall();
  const team = { namespace: await rig.environment.openNamespace('team', { team: 'yes' }) };
  await rig.service('db', ['10.8.1.1'], team);
  await rig.route(
    'TCP',
    'db',
    [{ name: 'edge', namespace: rig.namespace }],
    [{ name: 'db', port: 8080 }],
    team,
  );
  await rig.settled();
  assert.deepEqual(await rig.routeCondition('TCP', 'db', 'Accepted', team), ['False NotAllowedByListeners']);
  for (const watch of late) watch.end();
  await rig.settled(4000);
  assert.deepEqual(await rig.routeCondition('TCP', 'db', 'Accepted', team), ['True Accepted']);
  assert.deepEqual(await rig.backends('edge'), [`tcp-80 ${team.namespace}.db-8080 1 10.8.1.1`]);
});

it('a GatewayClass reports a CRD that is removed, although no object changes', async (test) => {
  const { rig, server } = await open(test);
  await rig.settled();
  server.faults.add({ resource: 'tcproutes' }, { do: 'answer', code: 404, reason: 'NotFound' });
  for (const watch of server.faults.watches({ resource: 'tcproutes' })) watch.end();
  await sleep(10_000);
  assert.equal(
    await rig.conditionOf(gatewayClassType, rig.className, 'SupportedVersion'),
    'False UnsupportedVersion',
  );
});

it('a resync writes nothing in an idle cluster, and repairs and counts what each queue has missed', async (test) => {
  let isDeaf = false;
  // oxlint-disable-next-line typescript/unbound-method -- it is called with its store
  const { subscribe } = Store.prototype;
  test.mock.method(Store.prototype, 'subscribe', function (this: unknown, listener) {
    return subscribe.call(this, (change) => isDeaf || listener(change));
  });
  const { rig, server } = await open(test);
  const { resyncWrites } = await rig.restart({ lease, resyncMs: 10_000, servesWithoutClass: true });
  const service = (port: number) => rig.make(serviceType, 'lb', { type: 'LoadBalancer', ports: [{ port }] });
  await service(80);
  await rig.virtualService('web');
  await rig.realServer('web', 'web');
  await rig.virtualService('alone');
  await rig.gateway('edge', [tcp]);
  for (const quietMs of [4000, 16_000, 20_000]) {
    await rig.director('a');
    await rig.settled(quietMs);
  }
  const countWrites = () =>
    server.requests.filter(({ method, resource }) => method !== 'GET' && resource !== 'leases').length;
  const before = countWrites();
  await sleep(20_000);
  assert.equal(countWrites(), before);

  isDeaf = true;
  await service(81);
  await rig.virtualService('web', { ports: [{ port: 81 }] });
  // A repaired RealServer or address record also wakes its VirtualService, whose write then does not count. This edit
  // touches neither.
  await rig.virtualService('alone', { scheduler: 'rr' });
  await rig.pod('web', '10.8.1.1', { app: 'web' });
  await rig.gateway('edge', [{ ...tcp, port: 81 }]);
  // Each step from a Service to its status now takes at least one resync.
  await sleep(50_000);
  for (const name of ['lb', 'web', 'edge.gateway'])
    await time.until(`${name} has its new port`, async () =>
      JSON.stringify((await rig.get(virtualServiceType, name))?.['status'] ?? {}).includes('"port":81'),
    );
  assert.deepEqual(await rig.endpoints('web'), ['10.8.1.1']);
  const counted = resyncWrites.splice(0).join('\n');
  for (const path of [
    'virtualservices/lb',
    'virtualservices/alone/status',
    'realserverslices',
    'gateways/edge/status',
  ])
    assert.ok(counted.includes(path), `${path} is among ${counted}`);
});

it('a resync takes every key once in each period, evenly spread', async () => {
  const keys = Array.from({ length: 150 }, (_, index) => String(index));
  const turns: (readonly string[])[] = [];
  const stop = new AbortController();
  const resync = new Resync({ timers: time, periodMs: undefined, onWrite: assert.fail });
  const repeated = resync.repeat(
    () => keys,
    (some) => turns.push(some),
    stop.signal,
  );
  await sleep(600_001);
  stop.abort();
  await repeated;
  assert.deepEqual(turns.flat(), keys);
  assert.deepEqual(new Set(turns.map(({ length }) => length)), new Set([2, 3]));
});
