/** The controller on a real API server and a director in the lab, at some size and at a tenth of it. */
import { setTimeout as sleep } from 'node:timers/promises';
import { directorLabel } from '#cluster';
import { crdBase } from '../../test/apiserver/client.ts';
import { valueAt } from '../../test/apiserver/objects.ts';
import { until } from '../../test/support/until.ts';
import type { ProductProcess } from '../product-process.ts';
import { formatReport, type Measurement, type PartResult } from '../report.ts';
import { compareFigures, describeFigures, type Contender, type Figures } from './figures.ts';
import { withLabDirector, type LabDirector } from './lab-director.ts';
import { measurePeer } from './peer.ts';
import { describeWrites, patiently, RealCluster } from './real-cluster.ts';
import { timeOf, withinBudget } from './rounds.ts';
import { copyFirstService } from './served-copies.ts';
import {
  changedWorkloads,
  directorAddress,
  directorNode,
  newServices,
  pauseMs,
  podAddress,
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

export const scaleAspects = ['director', 'iptables', 'nftables', 'ipvs'] as const;

interface Bench {
  readonly aspects: readonly (typeof scaleAspects)[number][];
  readonly cluster: RealCluster;
  readonly product: string;
  /** Undefined for a bare host, and no peer. */
  readonly kubeProxy: string | undefined;
  readonly progress: (line: string) => void;
  /** Prints figures at once, so that a later failure does not lose them. */
  readonly record: (contender: Contender, size: number, figures: Figures) => void;
}

interface Running extends Bench {
  readonly controller: ProductProcess;
  readonly director: LabDirector;
}

export async function benchmarkScale(
  chosen: Pick<Bench, 'product' | 'kubeProxy' | 'aspects'>,
  sizes: readonly number[],
  print: (line: string) => void,
): Promise<PartResult> {
  const measurements: Measurement[] = [];
  const progress = (line: string): void => print(`${process.uptime().toFixed(0)} s: ${line}`);
  const record: Bench['record'] = (...found) => {
    const added = describeFigures(...found);
    measurements.push(...added);
    progress(formatReport({ measurements: added, comparisons: [], environment: {} }));
  };
  const cluster = await RealCluster.start();
  try {
    const bench = { ...chosen, cluster, progress, record };
    await serveFirstService(bench);
    const copyOf = await copyFirstService(cluster);
    progress('the first Service is served');
    for (const size of sizes) {
      // The smaller size has added as many Services as its time allowed.
      const { items } = await cluster.ask('GET', `${crdBase}/virtualservices`);
      for (let existing = items.length; existing < size; existing += 50) {
        const indexes = Array.from({ length: Math.min(50, size - existing) }, (_, i) => existing + i);
        await cluster.put([
          ...new Map(indexes.map(workloadOf).map(storedNamespace)),
          ...indexes.flatMap(copyOf),
        ]);
      }
      progress(`${size} Services are stored`);
      await measureAt(size, bench);
    }
    return { measurements, comparisons: compareFigures(measurements, sizes) };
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
    await withLabDirector(cluster.administrator, async (lab) => {
      await lab.ask({ product });
      await until('the first Service is served', isServed, patiently);
      await cluster.untilQuiet();
    });
  } finally {
    await controller.stop();
  }
}

/** Each contender has a lab of its own, and a failed one ends no other. */
async function measureAt(size: number, bench: Bench): Promise<void> {
  const { cluster, kubeProxy: program, aspects, progress, record } = bench;
  for (const mode of aspects)
    await withLabDirector(cluster.administrator, async (lab) => {
      if (mode === 'director')
        await measureDirector({ ...bench, director: lab }, program === undefined ? 'bare' : 'scale', size);
      else if (program !== undefined)
        record(mode, size, await measurePeer({ cluster, lab }, size, { program, mode }));
    }).catch((error: unknown) => progress(`FAILED: ${mode} with ${size} Services: ${String(error)}`));
}

/** The director starts first, as the statuses would otherwise have to say that it is missing. */
async function measureDirector(
  bench: Omit<Running, 'controller'>,
  contender: Contender,
  size: number,
): Promise<void> {
  const { cluster, product, director, progress } = bench;
  const record = (figures: Figures): void => bench.record(contender, size, figures);
  await director.ask({ product, ...(contender === 'scale' && { proxyServices: size }) });
  const directorStartMs = await timeOf(() =>
    until(
      'the director reports the whole table',
      async () => {
        await director.ask();
        const object = await cluster.ask('GET', `${crdBase}/directors/${directorNode}`);
        return valueAt(object, '.status.counts.realServers') === size * podsPerService;
      },
      patiently,
    ),
  );
  record({ directorStartMs: [directorStartMs] });
  const writes = cluster.writes().length;
  const controller = await cluster.startController(product);
  try {
    const running = { ...bench, controller };
    const controllerStartMs = await timeOf(() => setReady(running, workloadOf(size - 1), false));
    await until(
      'the controller rests',
      async () => (await costOf(running, () => sleep(1000))).controllerMs < 20,
      patiently,
    );
    record({ controllerStartMs: [controllerStartMs], controllerStartCpuMs: [controller.cpuMs()] });
    progress(`writes of the start: ${describeWrites(cluster.writes().slice(writes), 1)}`);
    await setReady(running, workloadOf(size - 1), true);
    await measureChanges(size, running, record);
    record({ controllerMb: [controller.memory().peakMb], directorMb: [(await director.ask()).peakMb] });
  } finally {
    await controller.stop();
    if (/"level":"(?:warn|error)".*[Ll]ease|"reason":"(?:not )?renewed/.test(controller.log))
      progress(controller.log);
  }
}

async function measureChanges(
  size: number,
  running: Running,
  record: (figures: Figures) => void,
): Promise<void> {
  const { cluster, controller, director, progress } = running;
  const added = Array.from({ length: newServices }, (_, i) => workloadOf(size + i));
  await cluster.put([...new Map(added.map(storedNamespace)), ...added.flatMap(storedPods)]);
  await cluster.untilQuiet();
  const idle = await costOf(running, () => sleep(idleMs));
  record({ directorIdle: [(100 * idle.directorMs) / idle.ms] });
  const measure = async (changes: Iterable<() => Promise<unknown>>) => {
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
    const directorMs = (cost.directorMs - (idle.directorMs * cost.ms) / idle.ms) / ms.length;
    return { ms, controllerMs, directorMs: [directorMs], iptablesMs: [cost.iptablesMs / ms.length] };
  };
  const pod = await measure(
    withinBudget(changedWorkloads(size)).flatMap((workload) =>
      [false, true].map((isReady) => () => setReady(running, workload, isReady)),
    ),
  );
  record({ podMs: pod.ms, podControllerMs: pod.controllerMs, podDirectorMs: pod.directorMs });
  const writes = cluster.writes().length;
  const service = await measure(
    withinBudget(added).map((workload) => async () => {
      await cluster.createService(workload);
      await director.ask({
        awaited: { vip: workload.vip, rip: podAddress(workload, 0), isServing: true, isBound: true },
      });
    }),
  );
  progress(
    `writes for each new Service: ${describeWrites(cluster.writes().slice(writes), service.ms.length)}`,
  );
  record({
    serviceMs: service.ms,
    serviceControllerMs: service.controllerMs,
    serviceDirectorMs: service.directorMs,
    serviceIptablesMs: service.iptablesMs,
  });
}

/** Changes the first pod as its kubelet and kube-controller-manager would, and waits for the kernel. */
async function setReady({ cluster, director }: Running, workload: Workload, isReady: boolean): Promise<void> {
  await cluster.put([
    storedPod(workload, 0, isReady),
    storedEndpointSlice(workload, isReady ? undefined : 0),
  ]);
  await director.ask({ awaited: { vip: workload.vip, rip: podAddress(workload, 0), isServing: isReady } });
}

async function costOf({ controller, director }: Running, work: () => Promise<unknown>) {
  const before = { director: await director.ask(), controller: controller.cpuMs() };
  const ms = await timeOf(work);
  controller.checkAlive();
  const controllerMs = controller.cpuMs() - before.controller;
  const { cpuMs, childrenCpuMs } = await director.ask();
  return {
    ms,
    controllerMs,
    directorMs: cpuMs - before.director.cpuMs,
    iptablesMs: childrenCpuMs - before.director.childrenCpuMs,
  };
}
