import assert from 'node:assert/strict';
import { after, before, it } from 'node:test';
import { balancingPolicyType, endpointSliceType, podType, serviceType, virtualServiceType } from '#cluster';
import { isKubeError } from '#kube';
import { sendRequests, startRequests } from '../lab/traffic.ts';
import { until } from '../support/until.ts';
import { sleep } from './director-eyes.ts';
import { OperatorRig } from './operator-rig.ts';

/**
 * A Service of type LoadBalancer and nothing else of ours: its clients are served at the address in its status. Names with
 * "should" are those of Kubernetes' own tests, see `kubernetes-load-balancers.test.ts`.
 */

let rig: OperatorRig;

before(async () => {
  rig = await OperatorRig.start(4);
  for (const server of [1, 2]) await rig.startPod(server);
  await rig.cluster.objects.create(endpointSliceType, 'web-x', {
    metadata: { name: 'web-x', namespace: 'default', labels: { 'kubernetes.io/service-name': 'web' } },
    addressType: 'IPv4',
    endpoints: await endpointsOf([1, 2]),
    ports: ['http', 'other'].map((name) => ({ name, port: 80, protocol: 'TCP' })),
  });
});
after(() => rig.close());

/** As Kubernetes writes them for a Service: pods that end are not ready, and serve. */
function endpointsOf(servers: readonly number[], ending: readonly number[] = []): Promise<object[]> {
  return Promise.all(
    [...servers, ...ending].map(async (server) => {
      const { metadata } = await rig.cluster.objects.get(podType, `web-${server}`);
      const targetRef = { kind: 'Pod', namespace: 'default', name: metadata.name, uid: metadata.uid };
      const isEnding = ending.includes(server);
      const conditions = { ready: !isEnding, serving: true, terminating: isEnding };
      return { addresses: [rig.rip(server)], conditions, targetRef };
    }),
  );
}

const setEndpoints = async (servers: readonly number[], ending?: readonly number[]) =>
  rig.cluster.objects.patch(endpointSliceType, 'web-x', { endpoints: await endpointsOf(servers, ending) });

const ingressOf = async (name: string) => {
  const { status } = await rig.cluster.objects.get(serviceType, name);
  const { loadBalancer } = (status ?? {}) as {
    loadBalancer?: { ingress?: { ip: string; ipMode: string }[] };
  };
  return loadBalancer?.ingress ?? [];
};

const request = async (port = 80, count = 12) => {
  const { failed, byServer } = await sendRequests(rig.network.client, { host: rig.vip, port, count });
  return { failed, servers: Object.keys(byServer).length };
};

const change = (spec: object) => rig.cluster.objects.patch(serviceType, 'web', { spec });

it('gets an address, and its pods answer there on each of its ports', async () => {
  await rig.cluster.objects.create(serviceType, 'web', {
    spec: {
      type: 'LoadBalancer',
      loadBalancerClass: 'networking.lvs-operator.io/lvs',
      loadBalancerIP: rig.vip,
      ports: [
        { name: 'http', port: 80, targetPort: 80 },
        { name: 'other', port: 8080, targetPort: 80 },
      ],
    },
  });
  await until('its status has the address', async () => (await ingressOf('web')).length === 1);
  assert.deepEqual(await ingressOf('web'), [{ ip: rig.vip, ipMode: 'Proxy' }]);
  for (const port of [80, 8080]) assert.deepEqual(await request(port), { failed: 0, servers: 2 });
});

it('should not have connectivity disruption during rolling update with externalTrafficPolicy=Cluster', async () => {
  const traffic = await startRequests(rig.network.client, { host: rig.vip, port: 80, perSecond: 40 });
  let present = [1, 2];
  for (const [fresh, old] of [
    [3, 1],
    [4, 2],
  ] as const) {
    await rig.startPod(fresh);
    await setEndpoints([...present, fresh]);
    present = [...present, fresh].filter((server) => server !== old);
    await rig.untilServing(...present, old);
    const ended = rig.endPodGracefully(old);
    await setEndpoints(present, [old]);
    await ended;
    await setEndpoints(present);
  }
  await sleep(500);
  const { failed, failures, byServer } = await traffic.stop();
  assert.equal(failed, 0, JSON.stringify(failures));
  assert.equal(Object.keys(byServer).length, 4);
});

it('should be able to switch session affinity for LoadBalancer service with Cluster traffic policy', async () => {
  await change({ sessionAffinity: 'ClientIP' });
  await until('clients stay', async () => (await request()).servers === 1);
  assert.deepEqual(await request(80, 30), { failed: 0, servers: 1 });
  await change({ sessionAffinity: 'None' });
});

it('should only allow access from service loadbalancer source ranges', async () => {
  await change({ loadBalancerSourceRanges: ['203.0.113.0/24'] });
  await until('the client is refused', async () => (await request()).failed === 12);
  await change({ loadBalancerSourceRanges: null });
  await until('it is served again', async () => (await request()).failed === 0);
});

it('refuses clients outside new source ranges, whatever else is wrong with the edit', async () => {
  const { objects } = rig.cluster;
  // The controller cannot translate the first mistake, and the director keeps its last version for the second.
  await objects.create(balancingPolicyType, 'refused', {
    spec: { sorryServer: { addresses: ['127.0.0.1'] } },
  });
  const edit = (policy: string | null, loadBalancerSourceRanges: string[] | null) =>
    objects.patch(serviceType, 'web', {
      metadata: { annotations: { 'networking.lvs-operator.io/policy': policy } },
      spec: { loadBalancerSourceRanges },
    });
  for (const policy of ['missing', 'refused']) {
    await edit(policy, ['203.0.113.0/24']);
    await until('the client is refused', async () => (await request()).failed === 12);
    await edit(policy, ['203.0.113.0/24', '0.0.0.0/0']);
    await until('the previous version serves it', async () => (await request()).failed === 0);
    await edit(null, null);
    await until('the edit is undone', async () => {
      const { spec } = await objects.get(virtualServiceType, 'web');
      return spec.sorryServer === undefined && (spec.sourceRanges ?? []).length === 0;
    });
  }
});

it('answers no client any more when it is deleted', async () => {
  await until('clients are served', async () => (await request()).failed === 0);
  await rig.cluster.objects.remove(serviceType, 'web');
  await until('its VirtualService is gone', () =>
    rig.cluster.objects.get(virtualServiceType, 'web').then(
      () => false,
      (error: unknown) => isKubeError(error, 'LVS_KUBE_NOT_FOUND'),
    ),
  );
  await until('clients are refused', async () => (await request()).failed === 12);
});

it('was served with the rights that deploy/ grants', () => {
  assert.deepEqual(
    rig.cluster.server.requests.filter(({ status }) => status === 403),
    [],
  );
});
