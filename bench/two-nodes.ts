/** A small installation with the README's objects: the memory of its pods, and how soon a new Service responds. */
import { readFileSync, writeFileSync } from 'node:fs';
import https from 'node:https';
import path from 'node:path';
import { performance } from 'node:perf_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import tls from 'node:tls';
import { endpointSliceType, nodeType, realServerType, serviceType, virtualServiceType } from '#cluster';
import { directorAudience } from '#http-server';
import { PodMetrics } from '../test/apiserver/pod-metrics.ts';
import { AddressWatch, keepalivedPids, layOutPair } from '../test/kernel/director-pair.ts';
import { LabCluster, labApiServerPort } from '../test/lab/cluster.ts';
import { LabDirector } from '../test/lab/director-process.ts';
import type { LabHost } from '../test/lab/host.ts';
import { LabKeepalived } from '../test/lab/keepalived-container.ts';
import type { DirectorHost, LabNetwork } from '../test/lab/network.ts';
import { LabSockets } from '../test/lab/sockets.ts';
import { until } from '../test/support/until.ts';
import { makeCertificate } from '../test/unit/lib/kube/certificates.ts';
import { makeServiceAccount, podEnvironment } from './as-pod.ts';
import type { BenchmarkOptions } from './options.ts';
import { ProductProcess } from './product-process.ts';
import type { Measurement, PartResult } from './report.ts';

const group = 'networking.lvs-operator.io';
const request = 'GET / HTTP/1.1\r\n\r\n';
const response = 'HTTP/1.1 200 OK';
const newServices = 7;

interface Site {
  readonly product: string;
  readonly network: LabNetwork;
  readonly cluster: LabCluster;
  readonly sockets: LabSockets;
  readonly addresses: AddressWatch;
}

interface Pod {
  /** The kubelet's probe. */
  probe(): void;
  /** Of all its processes. */
  listPids(): readonly number[];
  stop(): Promise<void>;
}

export async function measureTwoNodes(
  { product, idleSeconds }: Pick<BenchmarkOptions, 'product' | 'idleSeconds'>,
  progress: (line: string) => void,
): Promise<PartResult> {
  const certificate = makeCertificate('bench');
  makeServiceAccount(certificate.cert);
  tls.setDefaultCACertificates([certificate.cert]);
  const network = await layOutPair(3);
  const cluster = await LabCluster.start([network.client, ...network.directors], {
    tls: certificate,
    podMetrics: new PodMetrics(),
    namespaces: ['lvs-system', 'lvs-directors'],
  });
  const site = { product, network, cluster, sockets: new LabSockets(), addresses: new AddressWatch(network) };
  await createObjects(site);
  const directors = await Promise.all(network.directors.map((host) => startDirector(site, host)));
  const controllers = [await startController(site, 9451), await startController(site, 9452)];
  const pods = [...directors, ...controllers];
  const probing = setInterval(() => pods.forEach((pod) => pod.probe()), 5000);
  await untilServed(site, network.vip4(0), 500);
  const memory = await measureMemory(directors, controllers, idleSeconds, progress);
  const samples: number[] = [];
  for (let index = 1; index <= newServices; index++) samples.push(await timeNewService(site, index));
  progress(`new Services: ${samples.map((ms) => ms.toFixed(0)).join(' ')} ms`);
  clearInterval(probing);
  for (const pod of pods) await pod.stop();
  site.sockets.close();
  site.addresses.close();
  await cluster.close();
  await network.remove();
  const title = 'two nodes: a new Service, until its first response';
  return { measurements: [...memory, { id: 'new-service', title, unit: 'ms', samples }], comparisons: [] };
}

async function createObjects({ network, cluster: { objects }, sockets }: Site): Promise<void> {
  const addresses = [`${network.vip4(0)}-${network.vip4(newServices)}`];
  await objects.createPool({ addresses, namespaces: ['default'], default: true, announce: { l2: {} } });
  for (const server of network.realServers) {
    await sockets.serve(server, 'TCP', 80, {
      onConnection: (socket) => socket.on('data', () => socket.end(`${response}\r\n\r\n`)),
    });
    await objects.createPod(server.name, server.rip4, { app: 'web' }, { cpu: '1' });
  }
  await objects.create(virtualServiceType, 'web', {
    spec: {
      ports: [{ port: 80 }],
      forwarding: { method: 'NAT' },
      healthCheck: { http: { path: '/' } },
      weightPolicy: { type: 'CapacityEstimate' },
    },
  });
  await objects.create(realServerType, 'web', {
    spec: { virtualServiceRef: { name: 'web' }, podSelector: { matchLabels: { app: 'web' } } },
  });
}

async function startDirector(site: Site, host: DirectorHost): Promise<Pod> {
  const { cluster } = site;
  await cluster.objects.createNode(host.name, { [`${group}/director`]: '' });
  const status = {
    conditions: [{ type: 'Ready', status: 'True' }],
    addresses: [{ type: 'InternalIP', address: host.uplink.ip4 }],
  };
  await cluster.objects.patch(nodeType, host.name, { status }, 'status');
  await cluster.objectsIn('lvs-directors').createDirectorPod(host.name);
  const files = new LabDirector(host, {});
  const keepalived = new LabKeepalived(files);
  keepalived.start();
  const configuration = path.join(files.stateDirectory, '../director.yaml');
  const settings = { apiVersion: `${group}/v1alpha1`, kind: 'DirectorConfiguration', keepalived: 'Wait' };
  writeFileSync(configuration, JSON.stringify(settings));
  const flags = [
    `--node-name=${host.name}`,
    `--state-dir=${files.stateDirectory}`,
    `--config=${configuration}`,
  ];
  const pod = startPod(site, host, 9441, ['director', ...flags]);
  return {
    ...pod,
    listPids: () => [...pod.listPids(), ...keepalivedPids(files)],
    stop: () => pod.stop().then(() => keepalived.stop()),
  };
}

async function startController(site: Site, port: number): Promise<Pod> {
  const account = { namespace: 'lvs-system', name: 'lvs-controller', audience: directorAudience };
  const token = await site.cluster.tokenFileOf(account);
  return startPod(site, site.network.client, port, ['controller', `--director-token-file=${token}`]);
}

function startPod({ product, sockets }: Site, host: LabHost, port: number, argv: readonly string[]): Pod {
  const env = {
    ...podEnvironment(String(labApiServerPort)),
    LVS_PEER_SECRET: 'lvs-directors/lvs-director-key',
  };
  const child = host.spawn([process.execPath, product, ...argv, `--listen=:${port}`], { env });
  const watched = ProductProcess.watch(child);
  const createConnection = () =>
    tls.connect({ socket: sockets.connect(host, '127.0.0.1', port), rejectUnauthorized: false });
  return {
    probe: () => {
      watched.checkAlive();
      https.get({ path: '/readyz', createConnection }, (reply) => reply.resume()).on('error', () => {});
    },
    listPids: () => [child.pid ?? 0],
    stop: () => watched.stop(),
  };
}

/** Anonymous memory, because the pods of a node share the pages of their programs. It rises and falls with collections. */
async function measureMemory(
  directors: readonly Pod[],
  controllers: readonly Pod[],
  idleSeconds: number,
  progress: (line: string) => void,
): Promise<readonly Measurement[]> {
  const readMb = (pid: number): number =>
    (Number(/RssAnon:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]) * 1024) / 1e6;
  const sumMb = (pods: readonly Pod[]): number =>
    pods.flatMap((pod) => pod.listPids()).reduce((sum, pid) => sum + readMb(pid), 0);
  const [all, controller]: [number[], number[]] = [[], []];
  await sleep(2000 * idleSeconds);
  while (all.length < 8) {
    await sleep(500 * idleSeconds);
    all.push(sumMb([...directors, ...controllers]));
    controller.push(sumMb(controllers) / controllers.length);
    progress(`pods: ${[...directors, ...controllers].map((pod) => sumMb([pod]).toFixed(0)).join(' ')} MB`);
  }
  return [
    { id: 'pods-mb', title: 'two nodes: memory of all pods', unit: 'MB', samples: all },
    { id: 'idle-controller-mb', title: 'of it: an idle controller', unit: 'MB', samples: controller },
  ];
}

async function timeNewService(site: Site, index: number): Promise<number> {
  const { network, cluster } = site;
  const [name, vip, clusterIP] = [`new-${index}`, network.vip4(index), `10.96.0.${index}`];
  const ports = [{ port: 80, protocol: 'TCP' }];
  await cluster.objects.create(endpointSliceType, name, {
    metadata: { name, namespace: 'default', labels: { 'kubernetes.io/service-name': name } },
    addressType: 'IPv4',
    ports: ports.map((port) => ({ name: '', ...port })),
    endpoints: network.realServers.map(({ rip4 }) => ({ addresses: [rip4], conditions: { ready: true } })),
  });
  // Each Service meets the directors' checks at another phase.
  await sleep(4000 + (1000 * index) / newServices);
  const startMs = performance.now();
  const addresses = { ipFamilies: ['IPv4'], clusterIP, clusterIPs: [clusterIP] };
  await cluster.objects.create(serviceType, name, {
    spec: { type: 'LoadBalancer', loadBalancerClass: `${group}/lvs`, ports, ...addresses },
  });
  await untilServed(site, vip, 20);
  return performance.now() - startMs;
}

/** The client waits until the VIP is bound, because it would repeat an early ARP request only after a second. */
async function untilServed(
  { network, sockets, addresses }: Site,
  vip: string,
  intervalMs: number,
): Promise<void> {
  const polling = { timeoutMs: 300_000, intervalMs };
  await until(`${vip} is bound`, () => addresses.owners(vip).length > 0, polling);
  const ask = () => sockets.ask(network.client, vip, 80, { text: request });
  await until(`${vip} responds`, async () => (await ask()).outcome === response, polling);
}
