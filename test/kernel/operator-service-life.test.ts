import assert from 'node:assert/strict';
import { after, before, it } from 'node:test';
import { endpointSliceType, podType, serviceType } from '#cluster';
import { until } from '../support/until.ts';
import { sleep } from './director-eyes.ts';
import { NodeRig } from './node-rig.ts';

/**
 * What people do with Services and were surprised by elsewhere. There is a pod on a node, and one on the node of the director,
 * whose kube-proxy sees all packets first.
 */

const addresses = 'networking.lvs-operator.io/addresses';
const port = 8443;
let rig: NodeRig;

before(async () => {
  rig = await NodeRig.start([1], [1]);
  await rig.createService();
  await rig.startPods(...pods());
  await rig.untilServing(...pods());
});
after(() => rig.close());

const pods = () => rig.nodes.flatMap((node) => node.pods);
const objects = () => rig.operator.cluster.objects;

/** The endpoints of another Service, by node. */
async function createSlice(
  service: string,
  { ports, field }: { readonly ports: readonly object[]; readonly field: 'ip4' | 'ip6' },
  endpoints: readonly { readonly pod: string; readonly address: string; readonly nodeName: string }[],
): Promise<void> {
  const name = `${service}-${field}`;
  await objects().create(endpointSliceType, name, {
    metadata: { name, namespace: 'default', labels: { 'kubernetes.io/service-name': service } },
    addressType: field === 'ip4' ? 'IPv4' : 'IPv6',
    endpoints: await Promise.all(
      endpoints.map(async ({ pod, address, nodeName }) => {
        const { metadata } = await objects().get(podType, pod);
        const targetRef = { kind: 'Pod', namespace: 'default', name: pod, uid: metadata.uid };
        return { addresses: [address], conditions: { ready: true, serving: true }, nodeName, targetRef };
      }),
    ),
    ports,
  });
}

const ask = async (vip: string, protocol: 'TCP' | 'UDP' = 'TCP', at = port) =>
  rig.sockets.ask(rig.operator.network.client, vip, at, { protocol, timeoutMs: 1000 });

it('a Service with Cluster shares the addresses of one with Local, with TCP and UDP at one port', async () => {
  const ports = [
    { name: 'https', protocol: 'TCP', port, targetPort: 8080 },
    { name: 'quic', protocol: 'UDP', port, targetPort: 5353 },
  ];
  for (const field of ['ip4', 'ip6'] as const)
    await createSlice(
      'site',
      { field, ports: ports.map(({ name, protocol, targetPort }) => ({ name, protocol, port: targetPort })) },
      rig.nodes.flatMap((node) =>
        node.pods.map((pod) => ({ pod: pod.name, address: pod[field], nodeName: node.name })),
      ),
    );
  await objects().create(serviceType, 'site', {
    metadata: { name: 'site', namespace: 'default', annotations: { [addresses]: `${rig.vip},${rig.vip6}` } },
    spec: {
      type: 'LoadBalancer',
      loadBalancerClass: 'networking.lvs-operator.io/lvs',
      ipFamilies: ['IPv4', 'IPv6'],
      ipFamilyPolicy: 'RequireDualStack',
      externalTrafficPolicy: 'Cluster',
      ports,
    },
  });
  for (const vip of [rig.vip, rig.vip6])
    for (const protocol of ['TCP', 'UDP'] as const)
      for (const { name } of pods())
        await until(
          `${name} answers at ${vip} ${protocol}`,
          async () => (await ask(vip, protocol)).server === name,
        );
  await rig.untilServing(...pods());
});

it('a Service with Local that names the port of another Service takes no clients of that one on the nodes', async () => {
  const { spec } = await objects().get(serviceType, 'web');
  const { ports } = spec as { ports: readonly object[] };
  const [client = assert.fail()] = pods();
  await rig.change({ ports: [...ports, { name: 'taken', protocol: 'TCP', port, targetPort: 9 }] });
  // The nodes have written their rules by then.
  await sleep(5000);
  for (const vip of [rig.vip, rig.vip6])
    assert.equal((await rig.sockets.ask(client, vip, port)).outcome, 'answered', vip);
  await rig.change({ ports });
  await rig.untilServing(...pods());
});

it('source ranges of one family close the address of the other one', async () => {
  const { client } = rig.operator.network;
  for (const [range, open, closed] of [
    [`${client.ip4}/32`, rig.vip, rig.vip6],
    [`${client.ip6}/128`, rig.vip6, rig.vip],
  ] as const) {
    await objects().patch(serviceType, 'site', { spec: { loadBalancerSourceRanges: [range] } });
    await until(`${closed} refuses`, async () => (await ask(closed)).outcome === 'ECONNREFUSED', {
      timeoutMs: 20_000,
    });
    await until(`${open} serves`, async () => (await ask(open)).outcome === 'answered');
  }
  await objects().patch(serviceType, 'site', { spec: { loadBalancerSourceRanges: null } });
  await until('all are served again', async () => (await ask(rig.vip)).outcome === 'answered');
});

it('datagrams arrive that are larger than a packet, and so do their answers', async () => {
  const { client } = rig.operator.network;
  for (const vip of [rig.vip, rig.vip6])
    for (const at of [53, port]) {
      const { outcome } = await rig.sockets.ask(client, vip, at, { protocol: 'UDP', bytes: 4000 });
      assert.equal(outcome, 'answered', `${vip} ${at}`);
    }
});

it('virtual addresses answer ping', async () => {
  for (const vip of [rig.vip, rig.vip6])
    await rig.operator.network.client.check(['ping', '-c', '1', '-W', '2', vip]);
});

it('clients are served while kube-proxy starts again on all nodes', async () => {
  const rule = `INPUT -p tcp --dport ${rig.healthPort} -j REJECT --reject-with tcp-reset`.split(' ');
  const edit = async (operation: string): Promise<void> => {
    for (const { host } of rig.nodes) await host.check(['iptables', operation, ...rule]);
    for (const { host } of rig.nodes) await host.check(['ip6tables', operation, ...rule]);
  };
  const served = new Set(pods().map(({ name }) => name));
  const lost: string[] = [];
  await edit('-I');
  // Three failures in a row are enough elsewhere.
  for (let count = 0; count < 70; count++) {
    for (const answer of Object.keys(await rig.ask(1, count % 2 === 0 ? rig.vip : rig.vip6)))
      if (!served.has(answer)) lost.push(`client ${count}: ${answer}`);
    await sleep(100);
  }
  await edit('-D');
  if (lost.length > 0) assert.fail([...lost, await rig.explain()].join('\n'));
});

it('a new address serves as soon as it is written, and the other Service keeps the old one', async () => {
  const { network } = rig.operator;
  const [old, next] = [rig.vip, network.vip4(7)];
  await objects().patch(serviceType, 'site', {
    metadata: { annotations: { [addresses]: `${next},${rig.vip6}` } },
  });
  await until('it serves there', async () => (await ask(next)).server !== undefined);
  await until('its status says so', async () => {
    const { status } = await objects().get(serviceType, 'site');
    return JSON.stringify(status).includes(`"${next}"`) && !JSON.stringify(status).includes(`"${old}"`);
  });
  await until('it is closed at the old one', async () => (await ask(old)).outcome === 'ECONNREFUSED');
  await rig.untilServing(...pods());
});

it('after a change to Local, no client is lost on its way to the pod of the director', async () => {
  const [far, own] = pods();
  assert.ok(far && own);
  // With wlc, lost clients would count as connections and keep others away.
  await rig.annotate({ 'networking.lvs-operator.io/scheduler': 'wrr' });
  await rig.change({ externalTrafficPolicy: 'Cluster', healthCheckNodePort: null });
  // Pods are added before nodes are drained. A node that still served would end the wait for Local too early.
  await until('all pods see the director', async () =>
    Object.keys(await rig.ask(8)).every((answer) => answer.includes(' sees ')),
  );
  const { socket: open } = await rig.sockets.hold(rig.operator.network.client, rig.vip, 80);
  await rig.change({ externalTrafficPolicy: 'Local', healthCheckNodePort: rig.healthPort });
  await until('nodes serve', async () => far.name in (await rig.ask(2)));
  await sleep(3000);
  assert.deepEqual(await rig.ask(8), { [far.name]: 8 });
  assert.ok(await rig.answers(open), 'open connections go on');
  open.destroy();
  await rig.setPods(undefined, far);
  await rig.untilServing(own);
  await rig.startPods(far);
  await rig.untilServing(far, own);
});

it('pods on the host network serve, that on the node of the director included', async () => {
  const { director } = rig.operator.network;
  const hosts = rig.nodes.map(({ name, host }, index) => ({
    pod: `host-${index}`,
    nodeName: name,
    host,
    address: host === director ? director.uplink.ip4 : '192.0.2.101',
  }));
  for (const { pod, nodeName, host, address } of hosts) {
    await rig.sockets.serve(host, 'TCP', 9080);
    await objects().create(podType, pod, {
      spec: { nodeName, hostNetwork: true, containers: [{ name: 'web', image: 'web' }] },
    });
    const status = {
      phase: 'Running',
      podIP: address,
      podIPs: [{ ip: address }],
      conditions: [{ type: 'Ready', status: 'True' }],
    };
    await objects().patch(podType, pod, { status }, 'status');
  }
  const http = { name: '', protocol: 'TCP', port: 9080 };
  await createSlice('host', { field: 'ip4', ports: [http] }, hosts);
  const vip = rig.operator.network.vip4(8);
  await objects().create(serviceType, 'host', {
    spec: {
      type: 'LoadBalancer',
      loadBalancerClass: 'networking.lvs-operator.io/lvs',
      loadBalancerIP: vip,
      ports: [{ name: '', protocol: 'TCP', port: 80, targetPort: 9080 }],
    },
  });
  for (const { host } of hosts)
    await until(`${host.name} answers`, async () => (await ask(vip, 'TCP', 80)).server === host.name);
});
