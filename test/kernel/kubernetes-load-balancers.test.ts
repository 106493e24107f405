import assert from 'node:assert/strict';
import { after, before, it } from 'node:test';
import { endpointSliceType, podType, serviceType } from '#cluster';
import { LabSockets } from '../lab/sockets.ts';
import { until } from '../support/until.ts';
import { OperatorRig } from './operator-rig.ts';

/**
 * Tests with the names of those that Kubernetes has for load balancers (its folder test/e2e/network). More of them are in
 * `operator-services.test.ts` and `operator-nodes.test.ts`. Two do not apply: lvs-operator uses neither node ports nor the
 * finalizer.
 */

const loadBalancerClass = 'networking.lvs-operator.io/lvs';
const targetPort = 8080;
let rig: OperatorRig;
const sockets = new LabSockets();

before(async () => {
  rig = await OperatorRig.start(2);
  for (const host of rig.network.realServers) {
    await sockets.serve(host, 'TCP', targetPort);
    await sockets.serve(host, 'UDP', targetPort, { address: host.rip4 });
    await rig.cluster.objects.createPod(`pod-${host.number}`, host.rip4, { app: 'pod' });
  }
});
after(async () => {
  sockets.close();
  await rig.close();
});

type Protocol = 'TCP' | 'UDP';

/** The pods behind a Service. */
async function setPods(service: string, protocol: Protocol, pods: readonly number[]): Promise<void> {
  const { objects } = rig.cluster;
  const endpoints = await Promise.all(
    pods.map(async (pod) => {
      const { metadata } = await objects.get(podType, `pod-${pod}`);
      const targetRef = { kind: 'Pod', namespace: 'default', name: metadata.name, uid: metadata.uid };
      return { addresses: [rig.rip(pod)], conditions: { ready: true, serving: true }, targetRef };
    }),
  );
  const name = `${service}-x`;
  const labels = { 'kubernetes.io/service-name': service };
  const slice = { addressType: 'IPv4', endpoints, ports: [{ name: '', port: targetPort, protocol }] };
  const isThere = (await objects.list(endpointSliceType)).some(({ metadata }) => metadata.name === name);
  if (isThere) await objects.patch(endpointSliceType, name, slice);
  else
    await objects.create(endpointSliceType, name, {
      metadata: { name, namespace: 'default', labels },
      ...slice,
    });
}

/** Who answers a client; undefined: it is refused or hears nothing. */
async function ask(vip: string, port: number, protocol: Protocol): Promise<string | undefined> {
  const { server } = await sockets.ask(rig.network.client, vip, port, { protocol, timeoutMs: 1000 });
  return server;
}

async function isRefused(vip: string, port: number, protocol: Protocol): Promise<boolean> {
  const { client } = rig.network;
  if (protocol === 'UDP') return sockets.isRefused(client, vip, port);
  return (await sockets.ask(client, vip, port)).outcome === 'ECONNREFUSED';
}

async function ingressOf(name: string): Promise<readonly { readonly ip: string }[]> {
  const { status } = await rig.cluster.objects.get(serviceType, name);
  const { loadBalancer } = (status ?? {}) as { loadBalancer?: { ingress?: { ip: string }[] } };
  return loadBalancer?.ingress ?? [];
}

for (const [protocol, index] of [
  ['TCP', 1],
  ['UDP', 2],
] as const)
  it(`should be able to change the type and ports of a ${protocol} service`, async () => {
    const name = `mutable-${index}`;
    const vip = rig.network.vip4(index);
    const { objects } = rig.cluster;
    const portOf = (port: number) => [{ port, targetPort, protocol }];
    const change = (spec: object) => objects.patch(serviceType, name, { spec });
    await setPods(name, protocol, [1]);
    await objects.create(serviceType, name, { spec: { type: 'ClusterIP', ports: portOf(80) } });
    await change({ type: 'LoadBalancer', loadBalancerClass, loadBalancerIP: vip });
    await until('it is served', async () => (await ask(vip, 80, protocol)) === 'server1');
    await until('its status has the address', async () => (await ingressOf(name))[0]?.ip === vip);
    await change({ ports: portOf(81) });
    await until('it is served at the new port', async () => (await ask(vip, 81, protocol)) === 'server1');
    await until('the old port is closed', async () => (await ask(vip, 80, protocol)) === undefined);
    assert.equal((await ingressOf(name))[0]?.ip, vip);
    await setPods(name, protocol, []);
    await until('clients are refused', () => isRefused(vip, 81, protocol));
    await setPods(name, protocol, [2]);
    await until('it is served again', async () => (await ask(vip, 81, protocol)) === 'server2');
    await change({ type: 'ClusterIP', loadBalancerClass: null, loadBalancerIP: null });
    await until('it is not served', async () => (await ask(vip, 81, protocol)) === undefined);
    assert.deepEqual(await ingressOf(name), []);
  });

it('should be able to create LoadBalancer Service without NodePort and change it', async () => {
  const vip = rig.network.vip4(3);
  const ports = [{ port: 80, targetPort, protocol: 'TCP' }];
  await setPods('portless', 'TCP', [1]);
  await rig.cluster.objects.create(serviceType, 'portless', {
    spec: {
      type: 'LoadBalancer',
      loadBalancerClass,
      loadBalancerIP: vip,
      allocateLoadBalancerNodePorts: false,
      ports,
    },
  });
  await until('it is served', async () => (await ask(vip, 80, 'TCP')) === 'server1');
  await rig.cluster.objects.patch(serviceType, 'portless', {
    spec: {
      allocateLoadBalancerNodePorts: true,
      ports: ports.map((port) => ({ ...port, nodePort: 30_080 })),
    },
  });
  assert.equal(await ask(vip, 80, 'TCP'), 'server1');
  assert.equal(await ask(vip, 30_080, 'TCP'), undefined);
});
