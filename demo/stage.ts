/** The hosts and programs of the tour. The controller and the directors have only the rights that the chart grants. */
import { writeFileSync } from 'node:fs';
import { apiVersion } from '#api';
import { nodeType } from '#cluster';
import { directorAudience } from '#http-server';
import { PodMetrics } from '../test/apiserver/pod-metrics.ts';
import { controllerAccount, directorAccount } from '../test/chart/deployment.ts';
import { layOutPair, pairGateway } from '../test/kernel/director-pair.ts';
import { LabCluster } from '../test/lab/cluster.ts';
import { LabController } from '../test/lab/controller-process.ts';
import { LabDirector } from '../test/lab/director-process.ts';
import { LabWorker, reportUsage } from '../test/lab/load.ts';
import type { DirectorHost, LabNetwork, RealServerHost } from '../test/lab/network.ts';

/** The mean time that a healthy pod works on a request. */
export const serviceMs = 15;

export interface Pod {
  readonly name: string;
  readonly host: RealServerHost;
  readonly worker: LabWorker;
}

export interface Stage {
  readonly network: LabNetwork;
  readonly cluster: LabCluster;
  readonly directors: readonly LabDirector[];
  readonly pods: readonly [Pod, Pod, Pod];
  /** A server outside the cluster. */
  readonly machine: RealServerHost;
}

const configuration = '/tmp/director.json';

/** The gateway address is only for the chapter on NAT without SNAT. */
function configure(failover: object = {}): void {
  const settings = { failover: { gatewayAddresses: [pairGateway], ...failover } };
  writeFileSync(configuration, JSON.stringify({ apiVersion, kind: 'DirectorConfiguration', ...settings }));
}

export async function restartDirectors({ directors }: Stage, failover: object): Promise<void> {
  configure(failover);
  for (const director of directors) {
    await director.stop();
    await director.start();
  }
}

export async function setStage(): Promise<Stage> {
  configure();
  const network = await layOutPair(4);
  const [first, second, third, machine] = network.realServers;
  if (!first || !second || !third || !machine) throw new Error('The network lacks a server.');
  const podMetrics = new PodMetrics();
  const cluster = await LabCluster.startWithAccounts([network.client, ...network.directors], { podMetrics });
  await cluster.objects.createPool({
    addresses: ['192.0.2.10-192.0.2.19'],
    realServerCIDRs: [`${machine.rip4}/32`],
    namespaces: ['default'],
    default: true,
    announce: { l2: {} },
  });
  const [directors, pods] = await Promise.all([
    Promise.all(network.directors.map((host, index) => startDirector(cluster, host, `node${index + 1}`))),
    Promise.all([startPod(cluster, first), startPod(cluster, second), startPod(cluster, third)]),
    startController(cluster, network),
  ]);
  reportUsage(podMetrics, new Map(pods.map(({ name, worker }) => [name, worker])));
  return { network, cluster, directors, pods, machine };
}

/** It runs on the client's host, which outlives the power cut. */
async function startController(cluster: LabCluster, { client }: LabNetwork): Promise<void> {
  const kubeconfig = await cluster.kubeconfigOf(controllerAccount, 'host');
  const token = await cluster.tokenFileOf({ ...controllerAccount, audience: directorAudience });
  const flags = [`--director-token-file=${token}`];
  new LabController(kubeconfig, 'controller', controllerAccount.namespace, client, flags, {}).start();
}

async function startDirector(
  cluster: LabCluster,
  host: DirectorHost,
  nodeName: string,
): Promise<LabDirector> {
  await cluster.objects.createNode(nodeName, { 'networking.lvs-operator.io/director': '' });
  const status = {
    conditions: [{ type: 'Ready', status: 'True' }],
    addresses: [{ type: 'InternalIP', address: host.uplink.ip4 }],
  };
  await cluster.objects.patch(nodeType, nodeName, { status }, 'status');
  await cluster.objectsIn(directorAccount.namespace).createDirectorPod(nodeName);
  const kubeconfig = await cluster.kubeconfigOf({ ...directorAccount, nodeName }, 'host');
  const director = LabDirector.ofCluster(host, { nodeName, kubeconfig }, ['--config', configuration]);
  await director.start();
  return director;
}

async function startPod(cluster: LabCluster, host: RealServerHost): Promise<Pod> {
  const name = `web-${host.number}`;
  const worker = await LabWorker.start(host, { port: 80, serviceMs });
  await cluster.objects.createPod(name, host.rip4, { app: 'web' }, { cpu: '1' });
  return { name, host, worker };
}
