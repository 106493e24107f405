import assert from 'node:assert/strict';
import { after, before, it } from 'node:test';
import {
  endpointSliceType,
  gatewayClassType,
  gatewayType,
  httpRouteType,
  nodeType,
  parseSwitchService,
  podType,
  serviceType,
  switchPodLabels,
  type SwitchServiceRecord,
} from '#cluster';
import { controllerAccount } from '../chart/deployment.ts';
import type { ClusterObjects } from '../unit/objects/cluster/cluster-objects.ts';
import { controllerName } from '../unit/controller/gateways/gateway-rig.ts';
import { askRaw, request } from '../lab/http-client.ts';
import { addPods, removePods, runKubeProxy, type LabPod } from '../lab/kube-proxy.ts';
import type { LabHost } from '../lab/host.ts';
import { LabSockets } from '../lab/sockets.ts';
import { LabSwitchPod } from '../lab/switch-pod.ts';
import { until } from '../support/until.ts';
import { sleep } from './director-eyes.ts';
import { startClients } from './keep-alive-clients.ts';
import { OperatorRig } from './operator-rig.ts';

/**
 * A Gateway with the annotation `forwarding: DR`: packets go to the nodes of the switches, whose rules lead them on, so servers
 * learn the addresses of clients. Two nodes have a switch each. The test is kube-proxy, and the rest of the cluster.
 */

interface Node {
  readonly name: string;
  readonly host: LabHost;
  readonly pod: LabPod;
  readonly lvsSwitch: LabSwitchPod;
}

let rig: OperatorRig;
let system: ClusterObjects;
const sockets = new LabSockets();
const nodes: Node[] = [];

before(async () => {
  rig = await OperatorRig.start(3, 1, undefined, { hasSwitches: true });
  const { objects } = rig.cluster;
  system = rig.cluster.objectsIn(controllerAccount.namespace);
  const [first, second, server] = rig.network.realServers;
  assert.ok(first && second && server);
  await sockets.serve(server, 'TCP', 8080, {
    onConnection: (socket) =>
      socket.on('data', (head) =>
        socket.write(`HTTP/1.1 200 OK\r\nContent-Length: ${head.length}\r\n\r\n${head.toString('latin1')}`),
      ),
  });
  await objects.create(gatewayClassType, 'lvs', { spec: { controllerName } });
  await objects.create(gatewayType, 'site', {
    metadata: {
      name: 'site',
      namespace: 'default',
      annotations: { 'networking.lvs-operator.io/forwarding': 'DR' },
    },
    spec: {
      gatewayClassName: 'lvs',
      addresses: [{ value: rig.vip }],
      listeners: [{ name: 'http', port: 80, protocol: 'HTTP' }],
    },
  });
  await objects.create(serviceType, 'web', { spec: { selector: { app: 'web' }, ports: [{ port: 80 }] } });
  await objects.createPod('web', rig.rip(3), { app: 'web' });
  await writeSlice(objects, 'web', {
    port: 8080,
    endpoints: [{ pod: 'web', ip: rig.rip(3), isEnding: false }],
  });
  await objects.create(httpRouteType, 'site', {
    spec: { parentRefs: [{ name: 'site' }], rules: [{ backendRefs: [{ name: 'web', port: 80 }] }] },
  });
  for (const [index, host] of [first, second].entries()) nodes.push(await startNode(index + 1, host, server));
  await writeSwitches(nodes);
  await until(
    'nodes know the address of the Gateway',
    async () => (await switchService()).ingress.length > 0,
  );
  await writeRules();
  await until('clients are served', async () => (await ask()).status === 200);
});
after(async () => {
  sockets.close();
  for (const { lvsSwitch, host, pod } of nodes) {
    await lvsSwitch.stop();
    await removePods(host, [pod]);
  }
  await rig.close();
});

const ask = () => askRaw(sockets, rig.network.client, { vip: rig.vip }, request('/'));

async function startNode(number: number, host: LabHost, server: LabHost): Promise<Node> {
  const name = `worker${number}`;
  // Nodes are in the network of the clients, and answer these themselves.
  await host.ip(['route add 192.0.2.0/24 dev eth1']);
  await host.sysctl({ 'net/ipv4/ip_forward': 1 });
  const { objects } = rig.cluster;
  await objects.createNode(name);
  const addresses = [{ type: 'InternalIP', address: `192.0.2.${100 + number}` }];
  await objects.patch(nodeType, name, { status: { addresses } }, 'status');
  const [pod] = await addPods(host, 1, number + 1);
  assert.ok(pod);
  await server.ip([`route add ${pod.ip4}/32 via ${rig.rip(number)}`]);
  await rig.cluster.acceptFrom(pod);
  const lvsSwitch = new LabSwitchPod(pod, rig.cluster.kubeconfig);
  await lvsSwitch.start();
  await system.createPod(pod.name, pod.ip4, switchPodLabels, {}, name);
  return { name, host, pod, lvsSwitch };
}

async function switchService(): Promise<SwitchServiceRecord> {
  const services = async () => (await system.list(serviceType)).map(parseSwitchService);
  await until('the Gateway has its Service', async () => (await services()).length > 0);
  const [service] = await services();
  assert.ok(service);
  return service;
}

interface Slice {
  readonly port: number;
  readonly endpoints: readonly {
    readonly pod: string;
    readonly ip: string;
    readonly node?: string;
    readonly isEnding: boolean;
  }[];
}

async function writeSlice(
  objects: ClusterObjects,
  service: string,
  { port, endpoints }: Slice,
): Promise<void> {
  const isOfSystem = objects === system;
  const namespace = isOfSystem ? controllerAccount.namespace : 'default';
  const written = [];
  for (const { pod, ip, node, isEnding } of endpoints) {
    const { metadata } = await objects.get(podType, pod);
    written.push({
      addresses: [ip],
      conditions: { ready: !isEnding, serving: true, terminating: isEnding },
      ...(node === undefined ? {} : { nodeName: node }),
      targetRef: { kind: 'Pod', namespace, name: pod, uid: metadata.uid },
    });
  }
  const name = `${service}-x`;
  const ports = [{ name: isOfSystem ? 'http-80' : '', port, protocol: 'TCP' }];
  const body = { addressType: 'IPv4', endpoints: written, ports };
  const labels = { 'kubernetes.io/service-name': service };
  await objects.get(endpointSliceType, name).then(
    () => objects.patch(endpointSliceType, name, body),
    () => objects.create(endpointSliceType, name, { metadata: { name, namespace, labels }, ...body }),
  );
}

async function writeSwitches(all: readonly Node[], ending?: Node): Promise<void> {
  const { name, ports } = await switchService();
  const endpoints = all.map((node) => ({
    pod: node.pod.name,
    ip: node.pod.ip4,
    node: node.name,
    isEnding: node === ending,
  }));
  await writeSlice(system, name, { port: ports[0]?.targetPort ?? 0, endpoints });
}

/** The rules of nodes. A pod that is ending stays in them while its node has no other. */
async function writeRules(): Promise<void> {
  const { ports, ingress } = await switchService();
  const service = {
    name: 'SITE',
    port: 80,
    addresses: ingress,
    policy: 'Local',
    endpoints: nodes.map(({ pod }) => pod.ip4),
    endpointPort: ports[0]?.targetPort ?? 0,
  } as const;
  for (const { host } of nodes) await runKubeProxy(host, [service]);
}

it('servers learn the address of the client', async () => {
  for (let sent = 0; sent < 10; sent++)
    assert.match((await ask()).body, /^x-forwarded-for: 192\.0\.2\.200\r$/m);
});

it('loses no request while a switch leaves', async () => {
  const [, leaving] = nodes;
  assert.ok(leaving);
  const clients = startClients(() => sockets.connect(rig.network.client, rig.vip, 80));
  await sleep(500);
  await writeSwitches(nodes, leaving);
  await leaving.lvsSwitch.leave(3);
  await sleep(1000);
  const { answered, failures } = await clients.stop();
  console.log(`${answered} requests answered`);
  assert.deepEqual(failures, {});
});
