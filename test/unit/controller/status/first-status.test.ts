import assert from 'node:assert/strict';
import { after, before, it } from 'node:test';
import { serviceType } from '#cluster';
import { onEveryServer } from '../../../apiserver/environment.ts';
import { valueAt } from '../../../apiserver/objects.ts';
import { ownTime, sleep } from '../../lib/kube/own-time.ts';
import { ClusterRig } from '../cluster-rig.ts';

onEveryServer('the first status of a VirtualService', (environment) => {
  let rig: ClusterRig;
  /** Writes to paths with this text wait until it is undefined. */
  let held: string | undefined;
  const statuses: { readonly path: string; readonly realServers: unknown; readonly atMs: number }[] = [];
  const statusesOf = (name: string) =>
    statuses.filter(({ path }) => path.endsWith(`/virtualservices/${name}/status`));

  before(async () => {
    rig = new ClusterRig(environment);
    await rig.pool('public', { addresses: ['192.0.2.10-192.0.2.19'], default: true });
    await rig.start({
      onWrite: async ({ path, body }) => {
        const isHeld = (): boolean => held !== undefined && path.includes(held);
        while (isHeld()) await sleep(50);
        const realServers = valueAt(body, '.status.counts.realServers');
        statuses.push({ path, realServers, atMs: ownTime.clock.monotonicMs() });
      },
    });
  });
  after(() => rig.close());

  const createService = (name: string) =>
    rig.put(serviceType, name, {
      type: 'LoadBalancer',
      loadBalancerClass: 'networking.lvs-operator.io/lvs',
      ports: [{ port: 80, protocol: 'TCP' }],
    });

  it('is written even if the RealServer of its Service never comes', async () => {
    held = '/realservers/stuck';
    await createService('stuck');
    await rig.waitFor('stuck', 'AddressAssigned', 'True Assigned');
    held = undefined;
  });

  // Only the clock of the in-process server stands still on a busy machine.
  if (environment.isReal) return;

  it('waits for slices that are being written', async () => {
    held = '/realserverslices/';
    await rig.pod('web-1', '10.8.0.1', { app: 'web' });
    await rig.realServer('web', 'web');
    await rig.virtualService('web');
    await sleep(700);
    held = undefined;
    await rig.waitFor('web', 'RealServersAvailable', 'True Serving');
    await rig.settled();
    assert.deepEqual(
      statusesOf('web').map(({ realServers }) => realServers),
      [1],
    );
  });

  it('waits for three seconds at most', async () => {
    held = '/realservers/late';
    const beganMs = ownTime.clock.monotonicMs();
    await createService('late');
    await rig.waitFor('late', 'AddressAssigned', 'True Assigned');
    held = undefined;
    assert.equal(Math.floor((statusesOf('late')[0].atMs - beganMs) / 1000), 3);
  });

  it('does not wait for a Service without pods', async () => {
    const beganMs = ownTime.clock.monotonicMs();
    await createService('empty');
    await rig.waitFor('empty', 'RealServersAvailable', 'False NoRealServers');
    assert.ok((statusesOf('empty')[0]?.atMs ?? Infinity) - beganMs < 1000);
  });
});
