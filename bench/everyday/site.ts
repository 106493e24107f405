import { readFileSync, writeFileSync } from 'node:fs';
import type { Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { readVirtualServiceStatus } from '#api';
import { nodeType, realServerType, virtualServiceType } from '#cluster';
import { directorAudience } from '#http-server';
import { PodMetrics } from '../../test/apiserver/pod-metrics.ts';
import { controllerAccount, directorAccount, readManifests } from '../../test/chart/deployment.ts';
import { LabCluster } from '../../test/lab/cluster.ts';
import { LabController } from '../../test/lab/controller-process.ts';
import { LabDirector, productFile } from '../../test/lab/director-process.ts';
import { layOutNetwork, type LabNetwork } from '../../test/lab/network.ts';
import { LabSockets } from '../../test/lab/sockets.ts';
import { until } from '../../test/support/until.ts';
import { createRandom } from '../weights/random.ts';
import { Application, leadMs, type Balancer, type Clients, type Situation } from './application.ts';
import { Kubelet } from './kubelet.ts';
import { podAddress, Wire } from './wire.ts';

export interface Trial {
  readonly situation: Situation;
  readonly clients: Clients;
  /** Fields of the VirtualService. Without them, clients connect to a random ready pod, as through kube-proxy. */
  readonly spec: object | undefined;
  readonly seed?: number;
}

/** The listener on port 80 reads no requests. */
const checkPort = 81;

export function readReadmeSpec(): object {
  const [service] = readManifests(readFileSync('examples/quick-start/web.yaml', 'utf8'));
  const spec = service?.['spec'] as { readonly healthCheck: object };
  return { ...spec, healthCheck: { ...spec.healthCheck, port: checkPort } };
}

/** Runs the trials at once in the lab, each with pods of its own, behind one controller and one director. */
export async function runTrials(
  trials: readonly Trial[],
  product = productFile,
): Promise<readonly Application[]> {
  await using stack = new AsyncDisposableStack();
  const network = stack.adopt(await layOutNetwork({ realServers: 1 }), (own) => own.remove());
  const { client, director, realServers } = network;
  const [worker] = realServers;
  if (worker === undefined) throw new Error('The lab has no host for the pods.');
  const clientAddress = (index: number): string => `192.0.2.${100 + index}`;
  await worker.ip(['route add local 10.8.0.0/16 dev lo']);
  await worker.sysctl({ 'net/ipv4/tcp_max_tw_buckets': 0 });
  await director.ip([`route add 10.8.0.0/16 via ${worker.rip4}`]);
  await client.ip([
    `route add 10.8.0.0/16 via ${director.uplink.ip4}`,
    ...trials.map((_, index) => `address add ${clientAddress(index)}/24 dev eth0`),
  ]);
  const podMetrics = new PodMetrics();
  const cluster = await LabCluster.startWithAccounts([client, director], { podMetrics });
  stack.defer(() => cluster.close());
  stack.defer(await startProduct(network, cluster, product));
  const wire = stack.adopt(new Wire(client, worker), (own) => own.close());
  const applications: Application[] = [];
  const sockets = stack.adopt(new LabSockets(), (own) => own.close());
  await sockets.serve(worker, 'TCP', checkPort, {
    onConnection: (socket) => answerCheck(socket, applications),
  });
  for (const [index, { situation, clients, spec, seed }] of trials.entries()) {
    const kubelet = new Kubelet(index, cluster.objects, podMetrics);
    const [from, ip] = [clientAddress(index), network.vip4(index)];
    const balancer: Balancer =
      spec === undefined
        ? chooseAtRandom((pod) => wire.connect(from, podAddress(index, pod)), seed)
        : { connect: () => wire.connect(from, ip), follow: (pods, second) => kubelet.follow(pods, second) };
    const application = new Application(situation, clients, balancer, seed);
    applications.push(application);
    if (spec === undefined) continue;
    kubelet.follow(application.pods, -Infinity);
    await kubelet.written;
    const ports = (situation.ports ?? [80]).map((port) => ({ name: `p${port}`, port }));
    await deploy(cluster, kubelet.name, { ...spec, ports, addresses: [{ ip }] });
  }
  // The kernel sizes this table by its memory, of which the lab has little.
  for (const name of ['buckets', 'max'])
    writeFileSync(`/proc/sys/net/netfilter/nf_conntrack_${name}`, '262144');
  await sleep(6000);
  await drive(applications, wire);
  return applications;
}

export function chooseAtRandom(
  connect: (pod: number) => ReturnType<Balancer['connect']>,
  seed = 1,
): Balancer {
  const random = createRandom(1000 + seed);
  return {
    follow: () => {},
    connect(pods) {
      const ready = pods.filter(({ isReady }) => isReady);
      const pod = ready[Math.floor(random() * ready.length)];
      return pod && connect(pod.index);
    },
  };
}

async function drive(applications: readonly Application[], wire: Wire): Promise<void> {
  const zeroMs = performance.now() + leadMs;
  while (applications.some(({ isOver }) => !isOver)) {
    const nowMs = performance.now() - zeroMs;
    wire.asClient(() => applications.forEach((application) => application.runUntil(nowMs)));
    if (performance.now() - zeroMs > nowMs + 5000)
      throw new Error('The lab cannot keep up with these trials.');
    await sleep(90);
  }
}

/** @returns a function that stops it */
async function startProduct(
  network: LabNetwork,
  cluster: LabCluster,
  product: string,
): Promise<() => Promise<void>> {
  const { objects } = cluster;
  const nodeName = 'node1';
  await objects.createPool({
    addresses: [`${network.vip4(0)}-${network.vip4(19)}`],
    namespaces: ['default'],
    announce: { l2: {} },
  });
  await objects.createNode(nodeName, { 'networking.lvs-operator.io/director': '' });
  const addresses = [{ type: 'InternalIP', address: network.director.uplink.ip4 }];
  const status = { conditions: [{ type: 'Ready', status: 'True' }], addresses };
  await objects.patch(nodeType, nodeName, { status }, 'status');
  await cluster.objectsIn(directorAccount.namespace).createDirectorPod(nodeName);
  const kubeconfig = await cluster.kubeconfigOf({ ...directorAccount, nodeName }, 'host');
  const director = LabDirector.ofCluster(network.director, { nodeName, kubeconfig }, []);
  const token = await cluster.tokenFileOf({ ...controllerAccount, audience: directorAudience });
  const controller = new LabController(
    await cluster.kubeconfigOf(controllerAccount, 'host'),
    'controller',
    controllerAccount.namespace,
    network.client,
    [`--director-token-file=${token}`],
    {},
  );
  director.program = controller.program = product;
  await director.start();
  controller.start();
  return async () => void (await Promise.all([controller.stop(), director.stop()]));
}

async function deploy({ objects }: LabCluster, name: string, spec: object): Promise<void> {
  await objects.create(virtualServiceType, name, { spec });
  await objects.create(realServerType, name, {
    spec: { virtualServiceRef: { name }, podSelector: { matchLabels: { app: name } } },
  });
  let status: unknown;
  const isReady = async (): Promise<boolean> => {
    ({ status } = await objects.get(virtualServiceType, name));
    const { conditions } = readVirtualServiceStatus({ status: status as Record<string, unknown> });
    return conditions.some((one) => one.type === 'Ready' && one.status === 'True');
  };
  await until(`${name} is ready`, isReady, { intervalMs: 1000, seen: () => JSON.stringify(status) });
}

function answerCheck(socket: Socket, applications: readonly Application[]): void {
  const [, , network, host] = (socket.localAddress ?? '').split('.');
  const application = applications[Number(network)];
  const pod = application?.pods[Number(host) - 1];
  if (application === undefined || pod === undefined || pod.state === 'Crashed')
    return void socket.resetAndDestroy();
  const response = `HTTP/1.1 ${pod.state === 'Sick' ? '503 Unavailable' : '200 OK'}\r\ncontent-length: 0\r\n\r\n`;
  socket.once('data', () => setTimeout(() => socket.end(response), pod.probeMs(application.nowMs)));
}
