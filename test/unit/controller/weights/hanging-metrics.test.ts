// It waits much, so it runs alone in its process.
import assert from 'node:assert/strict';
import { describe, it, type TestContext } from 'node:test';
import { realServerType, virtualServiceType } from '#cluster';
import type { KubeRequest } from '#kube';
import { Environment } from '../../../apiserver/environment.ts';
import { PodMetrics } from '../../../apiserver/pod-metrics.ts';
import { sleep, time } from '../../lib/kube/own-time.ts';
import type { StartOptions } from '../cluster-rig.ts';
import { GatewayRig } from '../gateways/gateway-rig.ts';

/** More than the controller has connections. */
const namespaceCount = 20;
const lease = { durationMs: 15_000, renewDeadlineMs: 10_000, retryPeriodMs: 2000 };

function isForMetrics({ path }: KubeRequest): boolean {
  return path.includes('metrics.k8s.io');
}

/** Runs a leader for a minute while the API server leaves every request for pod metrics open. */
async function runWithHangingMetrics(t: TestContext, intercept: NonNullable<StartOptions['intercept']>) {
  const environment = new Environment('in-process', { podMetrics: new PodMetrics() });
  await environment.open();
  const rig = new GatewayRig(environment);
  t.after(async () => {
    await rig.close();
    await environment.close();
  });
  const namespaces: string[] = [];
  for (let number = 1; number <= namespaceCount; number++) {
    const namespace = await environment.openNamespace(`tenant-${number}`);
    namespaces.push(namespace);
    const weightPolicy = { type: 'CapacityEstimate' };
    await rig.pod('web', `10.8.0.${number}`, { app: 'web' }, {}, { namespace });
    await rig.make(virtualServiceType, 'web', { ports: [{ port: 80 }], weightPolicy }, { namespace });
    const spec = { virtualServiceRef: { name: 'web' }, podSelector: { matchLabels: { app: 'web' } } };
    await rig.make(realServerType, 'web', spec, { namespace });
  }
  await rig.pool('public', {
    addresses: ['192.0.2.10-192.0.2.99'],
    default: true,
    namespaces: [rig.namespace, ...namespaces],
  });
  await rig.director('a');
  const fault = environment.inProcess?.faults.add({ group: 'metrics.k8s.io' }, { do: 'stall' });
  let failedRenewals = 0;
  const { controller } = await rig.start({
    lease,
    intercept: (request, send) =>
      intercept(request, send).catch((error) => {
        // A Lease that is lost can be back within a second, because the end of the work frees the connections.
        if (request.method === 'PUT' && request.path.includes('/leases/')) failedRenewals++;
        throw error;
      }),
  });
  await time.until('requests for metrics hang', () => (fault?.hits ?? 0) >= 4);
  let secondsWithoutLease = 0;
  for (let second = 0; second < 60; second++) {
    await sleep(1000);
    if (!controller.isLeading) secondsWithoutLease++;
  }
  return { rig, namespaces, leaseFaults: secondsWithoutLease + failedRenewals };
}

/** Lifts the limits on requests for metrics: each comes four times, and waits as long as any other request. */
function withoutLimits(
  request: KubeRequest,
  send: (request: KubeRequest) => Promise<unknown>,
): Promise<unknown> {
  if (!isForMetrics(request)) return send(request);
  return Promise.race([1, 2, 3, 4].map(() => send({ ...request, timeoutMs: 30_000 })));
}

describe('a metrics API that hangs', () => {
  it('costs neither the Lease nor other work, and the condition names it', async (t) => {
    let [open, mostOpen] = [0, 0];
    const { rig, namespaces, leaseFaults } = await runWithHangingMetrics(t, (request, send) => {
      if (!isForMetrics(request)) return send(request);
      mostOpen = Math.max(mostOpen, ++open);
      return send(request).finally(() => open--);
    });
    assert.equal(leaseFaults, 0);
    assert.equal(mostOpen, 4);
    await rig.pod('new', '10.8.1.1', { app: 'new' });
    await rig.virtualService('new');
    await rig.realServer('new', 'new');
    await time.until('a new pod is an endpoint', async () => (await rig.endpoints('new')).length === 1);
    for (const namespace of namespaces)
      await time.until(`the condition in ${namespace} has the cause`, async () =>
        /did not respond within 5 s; check the server of the APIService/.test(
          JSON.stringify(await rig.read(virtualServiceType, 'web', { namespace })),
        ),
      );
  });

  it('does not cost the Lease even if it takes all shared connections', async (t) => {
    const { leaseFaults } = await runWithHangingMetrics(t, withoutLimits);
    assert.equal(leaseFaults, 0);
  });

  it('negative control: then fails a renewal if the Lease has no connection of its own', async (t) => {
    const { leaseFaults } = await runWithHangingMetrics(t, (request, send) =>
      withoutLimits({ ...request, usesLeaseConnection: false }, send),
    );
    assert.ok(leaseFaults > 0);
  });
});
