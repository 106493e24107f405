/** The controller on a real API server and a director in the lab, at some size and at a tenth of it. */
import { setTimeout as sleep } from 'node:timers/promises';
import { formatNumber } from '../../src/base/index.ts';
import { directorLabel } from '../../src/cluster/index.ts';
import { crdBase } from '../../test/apiserver/client.ts';
import { valueAt } from '../../test/apiserver/objects.ts';
import { until } from '../../test/support/until.ts';
import { proxyModes } from '../kube-proxy.ts';
import type { ProductProcess } from '../product-process.ts';
import type { Measurement, PartResult } from '../report.ts';
import { withLabDirector, type LabDirector } from './lab-director.ts';
import { measurePeer, type PeerFigures } from './peer.ts';
import { describeWrites, patiently, RealCluster } from './real-cluster.ts';
import { copyFirstService } from './served-copies.ts';
import {
  directorAddress,
  directorNode,
  newServices,
  pauseMs,
  podAddress,
  podChanges,
  podsPerService,
  storedEndpointSlice,
  storedNamespace,
  storedPod,
  storedPods,
  workloadOf,
  type Workload,
} from './workload.ts';

/** One period of the director's full check. */
const idleMs = 30_000;

/** `growth` is how much a figure may grow with ten times the size. */
const figures = {
  podMs: { title: 'a pod changes, until the kernel has it', unit: 'ms', growth: 2 },
  podControllerMs: { title: 'a pod changes: controller CPU', unit: 'ms', growth: 2 },
  podDirectorMs: { title: 'a pod changes: director CPU', unit: 'ms', growth: 2 },
  serviceMs: { title: 'a new Service, until the kernel has it', unit: 'ms', growth: 2 },
  serviceControllerMs: { title: 'a new Service: controller CPU', unit: 'ms', growth: 2 },
  serviceDirectorMs: { title: 'a new Service: director CPU', unit: 'ms', growth: 2 },
  directorStartMs: { title: 'director: start until it reports the whole table', unit: 'ms', growth: 10 },
  controllerStartMs: { title: 'controller: start until a change is in the kernel', unit: 'ms', growth: 10 },
  controllerStartCpuMs: { title: 'controller: CPU from start to rest', unit: 'ms', growth: 10 },
  directorIdle: { title: 'director: idle CPU', unit: '%', growth: 10 },
  controllerMb: { title: 'controller: peak memory', unit: 'MB', growth: 10 },
  directorMb: { title: 'director: peak memory', unit: 'MB', growth: 10 },
} as const;

type Figures = Readonly<Record<keyof typeof figures, readonly number[]>>;

interface Bench {
  readonly cluster: RealCluster;
  readonly product: string;
  /** Undefined for a bare host, and no peer. */
  readonly kubeProxy: string | undefined;
  readonly progress: (line: string) => void;
}

interface Running extends Bench {
  readonly controller: ProductProcess;
  readonly director: LabDirector;
}

export async function benchmarkScale(
  { product, kubeProxy }: Pick<Bench, 'product' | 'kubeProxy'>,
  services: number,
  progress: (line: string) => void,
): Promise<PartResult> {
  const cluster = await RealCluster.start();
  try {
    const bench = { cluster, product, kubeProxy, progress };
    await serveFirstService(bench);
    const copyOf = await copyFirstService(cluster);
    const results = new Map<number, Figures>();
    let existing = 1;
    for (const size of [services / 10, services]) {
      for (; existing < size; existing += 50) {
        const indexes = Array.from({ length: Math.min(50, size - existing) }, (_, i) => existing + i);
        await cluster.put([
          ...new Map(indexes.map(workloadOf).map(storedNamespace)),
          ...indexes.flatMap(copyOf),
        ]);
      }
      progress(`${size} Services are stored`);
      results.set(size, await measureAt(size, bench));
      progress(
        JSON.stringify(results.get(size), (_, value: unknown) =>
          typeof value === 'number' ? Math.round(value) : value,
        ),
      );
      existing = size + newServices;
    }
    const parts = [describe(results)];
    for (const mode of proxyModes) {
      if (kubeProxy === undefined) break;
      const peer = await measurePeer(cluster, services, { program: kubeProxy, mode });
      progress(
        `kube-proxy in ${mode} mode: pods ${peer.podMs.map(Math.round).join(' ')} ms, Services ${peer.serviceMs.map(Math.round).join(' ')} ms`,
      );
      parts.push(describePeer(mode, services, peer));
    }
    return {
      measurements: parts.flatMap(({ measurements }) => measurements),
      comparisons: parts.flatMap(({ comparisons }) => comparisons),
    };
  } finally {
    await cluster.close();
  }
}

async function serveFirstService({ cluster, product }: Bench): Promise<void> {
  await cluster.ask('POST', '/api/v1/nodes', {
    metadata: { name: directorNode, labels: { [directorLabel]: '' } },
    status: {
      addresses: [{ type: 'InternalIP', address: directorAddress }],
      conditions: [{ type: 'Ready', status: 'True' }],
    },
  });
  const first = workloadOf(0);
  await cluster.put([storedNamespace(first), ...storedPods(first)]);
  await cluster.createService(first);
  const controller = await cluster.startController(product);
  const path = `/api/v1/namespaces/${first.namespace}/services/${first.name}`;
  const isServed = async () =>
    valueAt(await cluster.ask('GET', path), '.status.loadBalancer.ingress[0].ip') === first.vip;
  try {
    await withLabDirector({ product, access: cluster.administrator }, async () => {
      await until('the first Service is served', isServed, patiently);
      await cluster.untilQuiet();
    });
  } finally {
    await controller.stop();
  }
}

/** The director starts first, as the statuses would otherwise have to say that it is missing. */
function measureAt(size: number, bench: Bench): Promise<Figures> {
  const { cluster, product, kubeProxy, progress } = bench;
  const proxy = kubeProxy === undefined ? undefined : ({ program: kubeProxy, mode: 'iptables' } as const);
  return withLabDirector({ product, proxy, access: cluster.administrator }, async (director) => {
    const directorStartMs = await timeOf(() =>
      until(
        'the director reports the whole table',
        async () => {
          const object = await cluster.ask('GET', `${crdBase}/directors/${directorNode}`);
          return valueAt(object, '.status.counts.realServers') === size * podsPerService;
        },
        patiently,
      ),
    );
    progress(`the director has the table after ${directorStartMs.toFixed(0)} ms`);
    const writes = cluster.writes().length;
    const controller = await cluster.startController(product);
    try {
      const running = { ...bench, controller, director };
      const controllerStartMs = await timeOf(() => setReady(running, workloadOf(size - 1), false));
      await until(
        'the controller rests',
        async () => (await costOf(running, () => sleep(1000))).controllerMs < 20,
        patiently,
      );
      const controllerStartCpuMs = controller.cpuMs();
      progress(`writes of the start: ${describeWrites(cluster.writes().slice(writes), 1)}`);
      await setReady(running, workloadOf(size - 1), true);
      const changes = await measureChanges(size, running);
      return {
        ...changes,
        directorStartMs: [directorStartMs],
        controllerStartMs: [controllerStartMs],
        controllerStartCpuMs: [controllerStartCpuMs],
        controllerMb: [controller.memory().peakMb],
        directorMb: [(await director.ask()).peakMb],
      };
    } finally {
      await controller.stop();
      if (/"level":"(?:warn|error)".*[Ll]ease|"reason":"(?:not )?renewed/.test(controller.log))
        progress(controller.log);
    }
  });
}

async function measureChanges(size: number, running: Running) {
  const { cluster, controller, director, progress } = running;
  const added = Array.from({ length: newServices }, (_, i) => workloadOf(size + i));
  await cluster.put([...new Map(added.map(storedNamespace)), ...added.flatMap(storedPods)]);
  await cluster.untilQuiet();
  const idle = await costOf(running, () => sleep(idleMs));
  const measure = async (changes: readonly (() => Promise<unknown>)[]) => {
    const ms: number[] = [];
    const controllerMs: number[] = [];
    const cost = await costOf(running, async () => {
      for (const change of changes) {
        const beforeMs = controller.cpuMs();
        ms.push(await timeOf(change));
        await sleep(pauseMs);
        controllerMs.push(controller.cpuMs() - beforeMs);
      }
    });
    // The director writes its state files later, for several changes at once, so only its mean is true.
    const directorMs = (cost.directorMs - (idle.directorMs * cost.ms) / idle.ms) / changes.length;
    return { ms, controllerMs, directorMs: [directorMs] };
  };
  // Each pod twice in a row: away, and back.
  const pod = await measure(
    Array.from(
      { length: podChanges },
      (_, i) => () => setReady(running, workloadOf(((i >> 1) * 37) % size), i % 2 === 1),
    ),
  );
  progress(`a pod changes: ${pod.ms.map(Math.round).join(' ')} ms`);
  const writes = cluster.writes().length;
  const service = await measure(
    added.map((workload) => async () => {
      await cluster.createService(workload);
      await director.ask({
        awaited: { vip: workload.vip, rip: podAddress(workload, 0), isServing: true, isBound: true },
      });
    }),
  );
  progress(`writes for each new Service: ${describeWrites(cluster.writes().slice(writes), newServices)}`);
  return {
    podMs: pod.ms,
    podControllerMs: pod.controllerMs,
    podDirectorMs: pod.directorMs,
    serviceMs: service.ms,
    serviceControllerMs: service.controllerMs,
    serviceDirectorMs: service.directorMs,
    directorIdle: [(100 * idle.directorMs) / idle.ms],
  };
}

/** Changes the first pod as its kubelet and kube-controller-manager would, and waits for the kernel. */
async function setReady({ cluster, director }: Running, workload: Workload, isReady: boolean): Promise<void> {
  await cluster.put([
    storedPod(workload, 0, isReady),
    storedEndpointSlice(workload, isReady ? undefined : 0),
  ]);
  await director.ask({ awaited: { vip: workload.vip, rip: podAddress(workload, 0), isServing: isReady } });
}

async function timeOf(work: () => Promise<unknown>): Promise<number> {
  const beganMs = performance.now();
  await work();
  return performance.now() - beganMs;
}

async function costOf({ controller, director }: Running, work: () => Promise<unknown>) {
  const before = { director: (await director.ask()).cpuMs, controller: controller.cpuMs() };
  const ms = await timeOf(work);
  controller.checkAlive();
  const controllerMs = controller.cpuMs() - before.controller;
  return { ms, controllerMs, directorMs: (await director.ask()).cpuMs - before.director };
}

function describePeer(mode: string, size: number, peer: PeerFigures): PartResult {
  const ids = ['podMs', 'serviceMs'] as const;
  return {
    measurements: ids.map((id) => ({
      id: `${mode}-${id}`,
      title: `kube-proxy in ${mode} mode: ${figures[id].title}`,
      unit: 'ms',
      samples: peer[id],
    })),
    comparisons: ids.map((id) => ({
      title: `lvs-operator / kube-proxy in ${mode} mode: ${figures[id].title}`,
      of: `scale-${id}-${size}`,
      to: `${mode}-${id}`,
      aim: { statistic: 'median', atMost: 1 },
    })),
  };
}

function describe(results: ReadonlyMap<number, Figures>): PartResult {
  const [small, large] = results.keys();
  const rows = Object.entries(figures);
  return {
    measurements: rows.flatMap(([id, { title, unit }]) =>
      [...results].map(([size, samples]): Measurement => ({
        id: `scale-${id}-${size}`,
        title: `${formatNumber(size)} Services: ${title}`,
        unit,
        samples: samples[id as keyof Figures],
      })),
    ),
    comparisons: rows.map(([id, { title, growth }]) => ({
      title: `ten times the size: ${title}`,
      of: `scale-${id}-${large}`,
      to: `scale-${id}-${small}`,
      aim: { statistic: 'median', atMost: growth },
    })),
  };
}
