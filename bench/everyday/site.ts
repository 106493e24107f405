import { writeFileSync } from 'node:fs';
import type { Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { readVirtualServiceStatus } from '#api';
import { nodeType, virtualServiceType } from '#cluster';
import { directorAudience } from '#http-server';
import { inNetns, loadLibc } from '#netlink';
import { PodMetrics } from '../../test/apiserver/pod-metrics.ts';
import { controllerAccount, directorAccount } from '../../test/chart/deployment.ts';
import { configFlags } from '../../test/kernel/director-eyes.ts';
import { LabCluster } from '../../test/lab/cluster.ts';
import { LabController } from '../../test/lab/controller-process.ts';
import { LabDirector, productFile } from '../../test/lab/director-process.ts';
import { layOutNetwork, type DirectorHost, type LabNetwork } from '../../test/lab/network.ts';
import { LabSockets } from '../../test/lab/sockets.ts';
import { until } from '../../test/support/until.ts';
import { Application, type Balancer } from './application.ts';
import { Kubelet } from './kubelet.ts';
import { checkPort, type Trial } from './trials.ts';
import { Wire } from './wire.ts';

/** Runs the trials at once in the lab, each with pods of its own, behind one controller and its directors. */
export async function runTrials(
  trials: readonly Trial[],
  product = productFile,
): Promise<readonly Application[]> {
  await using stack = new AsyncDisposableStack();
  const { failovers = [] } = trials[0]?.situation ?? {};
  const network = stack.adopt(
    await layOutNetwork({ realServers: 1, directors: failovers.length > 0 ? 2 : 1 }),
    (own) => own.remove(),
  );
  const { client, directors, realServers } = network;
  const [worker] = realServers;
  if (worker === undefined) throw new Error('The lab has no host for the pods.');
  const clientAddress = (index: number): string => `192.0.2.${210 + index}`;
  await worker.ip(['route add local 10.8.0.0/16 dev lo']);
  await worker.sysctl({ 'net/ipv4/tcp_max_tw_buckets': 0 });
  for (const director of directors) await director.ip([`route add 10.8.0.0/16 via ${worker.rip4}`]);
  await client.ip(trials.map((_, index) => `address add ${clientAddress(index)}/24 dev eth0`));
  const podMetrics = new PodMetrics();
  const cluster = await LabCluster.startWithAccounts([client, ...directors], { podMetrics });
  stack.defer(() => cluster.close());
  stack.defer(await startProduct(network, cluster, product));
  const wires: Wire[] = [];
  const applications: Application[] = [];
  const sockets = stack.adopt(new LabSockets(), (own) => own.close());
  await sockets.serve(worker, 'TCP', checkPort, {
    onConnection: (socket) => answerCheck(socket, applications),
  });
  for (const [index, { situation, clients, spec, seed }] of trials.entries()) {
    const kubelet = new Kubelet(index, cluster.objects, podMetrics);
    const ip = network.vip4(index);
    const wire = new Wire(index, worker, { from: clientAddress(index), to: ip });
    wires.push(stack.adopt(wire, (own) => own.close()));
    const balancer: Balancer = {
      connect: () => wire.connect(),
      follow(own, second) {
        wire.follow(own.pods);
        kubelet.follow(own, second);
      },
    };
    const application = new Application(situation, clients, balancer, seed);
    applications.push(application);
    balancer.follow(application, -Infinity);
    await kubelet.written;
    const ports = (situation.ports ?? [80]).map((port) => ({ name: `p${port}`, port }));
    await deploy(cluster, kubelet.name, { ...spec, ports, addresses: [{ ip }] });
  }
  // The kernel sizes this table by its memory, of which the lab has little.
  for (const name of ['buckets', 'max'])
    writeFileSync(`/proc/sys/net/netfilter/nf_conntrack_${name}`, '262144');
  await sleep(6000);
  const runUntil = (nowMs: number): void => {
    for (const wire of wires) wire.collect();
    inNetns(loadLibc(), client.netnsPath, () => applications.forEach((one) => one.runUntil(nowMs)));
  };
  for (const second of failovers) {
    await drive(applications, runUntil, 1000 * second);
    const master = await failOver(network);
    await drive(applications, runUntil, 1000 * second + outageMs);
    await network.plugIn(master);
  }
  await drive(applications, runUntil, Infinity);
  return applications;
}

/** This process also answers the health checks, which must not time out while it catches up. */
const longestStepMs = 250;
const outageMs = 20_000;

/** The clients wait meanwhile, because `bench -- failover` measures the pause. @returns the old master */
async function failOver(network: LabNetwork): Promise<DirectorHost> {
  const holdsVips = async (host: DirectorHost): Promise<boolean> =>
    (await host.check(['ip', 'address', 'show', 'eth0'])).includes(`${network.vip4(0)}/`);
  const [master, backup] = (await holdsVips(network.director))
    ? network.directors
    : network.directors.toReversed();
  if (master === undefined || backup === undefined) throw new Error('A failover needs two directors.');
  await network.unplug(master);
  await until('the backup has the VIPs', () => holdsVips(backup));
  await sleep(3000);
  return master;
}

async function drive(
  applications: readonly Application[],
  runUntil: (nowMs: number) => void,
  endMs: number,
): Promise<void> {
  const zeroMs = performance.now() - (applications[0]?.nowMs ?? 0);
  while (applications.some(({ isOver, nowMs }) => !isOver && nowMs < endMs)) {
    const nowMs = Math.min(endMs, performance.now() - zeroMs, (applications[0]?.nowMs ?? 0) + longestStepMs);
    runUntil(nowMs);
    if (performance.now() - zeroMs > nowMs + 15_000)
      throw new Error('The lab cannot keep up with these trials.');
    await sleep(performance.now() - zeroMs > nowMs + longestStepMs ? 10 : 90);
  }
}

/** @returns a function that stops it */
async function startProduct(
  network: LabNetwork,
  cluster: LabCluster,
  product: string,
): Promise<() => Promise<void>> {
  const { objects } = cluster;
  await objects.createPool({
    addresses: [`${network.vip4(0)}-${network.vip4(19)}`],
    namespaces: ['default'],
    announce: { l2: {} },
  });
  const flags = network.directors.length > 1 ? configFlags({ failover: {} }) : [];
  const directors = await Promise.all(network.directors.map((host) => addDirector(cluster, host, flags)));
  const token = await cluster.tokenFileOf({ ...controllerAccount, audience: directorAudience });
  const controller = new LabController(
    await cluster.kubeconfigOf(controllerAccount, 'host'),
    'controller',
    controllerAccount.namespace,
    network.client,
    [`--director-token-file=${token}`],
    {},
  );
  for (const one of [controller, ...directors]) one.program = product;
  await Promise.all(directors.map((one) => one.start()));
  controller.start();
  return async () => {
    await Promise.all([controller, ...directors].map((one) => one.stop()));
  };
}

async function addDirector(
  cluster: LabCluster,
  host: DirectorHost,
  flags: readonly string[],
): Promise<LabDirector> {
  const nodeName = host.name;
  await cluster.objects.createNode(nodeName, { 'networking.lvs-operator.io/director': '' });
  const addresses = [{ type: 'InternalIP', address: host.uplink.ip4 }];
  const status = { conditions: [{ type: 'Ready', status: 'True' }], addresses };
  await cluster.objects.patch(nodeType, nodeName, { status }, 'status');
  await cluster.objectsIn(directorAccount.namespace).createDirectorPod(nodeName);
  const kubeconfig = await cluster.kubeconfigOf({ ...directorAccount, nodeName }, 'host');
  return LabDirector.ofCluster(host, { nodeName, kubeconfig }, flags);
}

async function deploy({ objects }: LabCluster, name: string, spec: object): Promise<void> {
  await objects.create(virtualServiceType, name, { spec });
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
  if (pod.state === 'Closing') return void socket.resume().end();
  if (pod.isStuck) return void socket.resume();
  const response = `HTTP/1.1 ${pod.state === 'Sick' ? '503 Unavailable' : '200 OK'}\r\ncontent-length: 0\r\n\r\n`;
  socket.once('data', () => setTimeout(() => socket.end(response), pod.probeMs(application.nowMs)));
}
