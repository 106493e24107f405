import assert from 'node:assert/strict';
import { it, type TestContext } from 'node:test';
import { endpointSliceType, serviceType } from '#cluster';
import { GatewayReconciler } from '../../../src/controller/gateways/gateway-reconciler.ts';
import { ServiceReconciler } from '../../../src/controller/services/service-reconciler.ts';
import { Environment } from '../../apiserver/environment.ts';
import { GatewayRig, withGatewayApi } from './gateways/gateway-rig.ts';

const lease = { durationMs: 600_000, renewDeadlineMs: 500_000, retryPeriodMs: 20_000 };

async function open(test: TestContext) {
  const environment = new Environment('in-process', withGatewayApi);
  await environment.open();
  const rig = new GatewayRig(environment);
  test.after(async () => {
    await rig.close();
    await environment.close();
  });
  const spies = [ServiceReconciler, GatewayReconciler].map(
    ({ prototype }) => test.mock.method(prototype, 'reconcile').mock,
  );
  await rig.open({ lease, resyncMs: Infinity, servesWithoutClass: true });
  const converge = async () => {
    for (const quietMs of [600, 600, 600, 600, 4000, 20_000]) {
      await rig.director('a');
      await rig.settled(quietMs);
    }
  };
  /** Returns the objects that are reconciled after a change. */
  const reconciledBy = async (change: () => Promise<unknown>) => {
    await converge();
    for (const spy of spies) spy.resetCalls();
    await change();
    await converge();
    const calls = spies.flatMap((spy) => spy.calls.map((call) => call.arguments));
    return [...new Set(calls.map(([key, , kind]) => `${kind} ${key.split('/').at(-1)}`))].toSorted();
  };
  return { rig, reconciledBy };
}

it("a new Service does not reconcile those that name its pool in MetalLB's annotation", async (test) => {
  const { rig, reconciledBy } = await open(test);
  const annotations = { 'metallb.io/address-pool': rig.environment.clusterName('public') };
  const service = (name: string) =>
    rig.make(serviceType, name, { type: 'LoadBalancer', ports: [{ port: 80 }] }, { annotations });
  await service('old');
  assert.deepEqual(await reconciledBy(() => service('new')), ['Service new']);
  const grow = () => rig.pool('public', { addresses: ['192.0.2.10-192.0.2.100'], default: true });
  assert.deepEqual(await reconciledBy(grow), ['Service new', 'Service old']);
});

it('a pod that leaves one backend of a Gateway reconciles none of its routes', async (test) => {
  const { rig, reconciledBy } = await open(test);
  const listeners = ['db', 'mail'].map((name, index) => ({ name, port: 80 + index, protocol: 'TCP' }));
  await rig.gateway('edge', listeners);
  for (const [index, { name }] of listeners.entries()) {
    await rig.service(name, [`10.8.${index}.1`, `10.8.${index}.2`]);
    await rig.route('TCP', name, [{ name: 'edge', sectionName: name }], [{ name, port: 8080 }]);
  }
  const keep = (count: number) => async () => {
    const slice = await rig.get(endpointSliceType, 'db-x');
    const endpoints = ((slice?.['endpoints'] ?? []) as unknown[]).slice(0, count);
    await rig.client.mergePatch(
      endpointSliceType,
      { namespace: rig.namespace, name: 'db-x' },
      { endpoints },
      {},
    );
  };
  assert.deepEqual(await reconciledBy(keep(1)), ['Gateway edge']);
  assert.ok((await reconciledBy(keep(0))).includes('TCPRoute db'), 'the last pod matters to its route');
});
