/**
 * Latency at the client on the real cluster: weights from metrics.k8s.io and from Prometheus, beside fixed weights from
 * the true capacities, the defaults and kube-proxy. Each has pods of its own, and the same arrivals.
 */
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { bootCluster } from '../test/real-cluster/boot.ts';
import { Cluster } from '../test/real-cluster/cluster.ts';
import { startMonitoring } from '../test/real-cluster/monitoring.ts';
import { repository } from '../test/real-cluster/run-program.ts';
import {
  burnerServices,
  capacityOf,
  deployBurners,
  removeBurners,
  type BurnerService,
} from '../test/real-cluster/scenarios/burners.ts';
import { installShop } from '../test/real-cluster/scenarios/shop.ts';
import type { Outcome } from '../test/real-cluster/traffic-client.ts';
import { Traffic } from '../test/real-cluster/traffic.ts';
import { summarize } from './statistics.ts';

const learners = ['readme', 'prometheus'] as const;
const services = ['capacities', ...learners, 'defaults', 'kube-proxy'] as const;
const size = { requestMs: 5, limitCores: 0.2 };
const load = 0.6;
/** Connections without requests, such as WebSockets. */
const idle = 30;
/** The most that computed weights may take, in p99, relative to the true capacities. */
const target = 1.1;

type Run = ReadonlyMap<BurnerService, readonly Outcome[]>;

/** Uses the cluster of `npm run cluster` if that is running, and otherwise boots one. */
export async function benchmarkRealWeights(
  isQuick: boolean,
  progress: (line: string) => void,
): Promise<string> {
  const cluster = new Cluster(path.join(repository, 'build/cluster/kept'));
  const close = cluster.isRunning ? undefined : await bootCluster(cluster, progress);
  // The timers of `until` do not keep a process alive.
  const alive = setInterval(() => {}, 60_000);
  try {
    await installShop(cluster);
    const stopMonitoring = await startMonitoring(cluster);
    const run = new Map<BurnerService, readonly Outcome[]>();
    for (const service of services) {
      progress(service);
      run.set(service, await measure(cluster, service, isQuick ? 5000 : 120_000));
    }
    await stopMonitoring();
    const verdicts = learners.map((service) => formatVerdict(run, service, 'capacities', target));
    return [formatTable(run), ...verdicts, formatVerdict(run, 'readme', 'defaults', 1 / 3)].join('\n');
  } finally {
    clearInterval(alive);
    await close?.();
  }
}

/**
 * The services take turns, because the nodes have too little CPU for all at once. In the first phase, weights are learnt
 * and the kernel's count of closed connections becomes steady. kube-proxy needs neither.
 */
async function measure(
  cluster: Cluster,
  service: BurnerService,
  phaseMs: number,
): Promise<readonly Outcome[]> {
  await deployBurners(cluster, [service], size);
  const url = `http://${burnerServices[service]}/`;
  const traffic = new Traffic(cluster, { url, idle, perSecond: load * capacityOf(size), seed: 1 });
  if (service !== 'kube-proxy') await sleep(phaseMs);
  const uncounted = traffic.requests.length;
  await sleep(service === 'kube-proxy' ? phaseMs / 2 : phaseMs);
  await traffic.stop();
  await removeBurners(cluster);
  return traffic.requests.slice(uncounted);
}

function figuresOf(run: Run, service: BurnerService) {
  const requests = run.get(service) ?? [];
  const latencies = requests.map(({ milliseconds }) => milliseconds);
  return {
    failed: requests.filter(({ error }) => error !== undefined).length,
    slowShare: requests.filter(({ pod }) => pod?.endsWith('-slow')).length / requests.length,
    mean: latencies.reduce((sum, ms) => sum + ms, 0) / latencies.length,
    ...summarize(latencies),
  };
}

function formatTable(run: Run): string {
  const reference = figuresOf(run, 'capacities');
  const figures = ['median', 'mean', 'p99'] as const;
  const rows = services.map((service) => {
    const own = figuresOf(run, service);
    return [
      service,
      `${own.count} (${own.failed})`,
      `${Math.round(100 * own.slowShare)} %`,
      ...figures.map((name) => `${Math.round(own[name])} ms (${(own[name] / reference[name]).toFixed(2)})`),
    ];
  });
  return [['weights', 'requests (failed)', 'to the slow pod', ...figures], ...rows]
    .map((row) =>
      row
        .map((cell) => cell.padEnd(20))
        .join('')
        .trimEnd(),
    )
    .join('\n');
}

function formatVerdict(run: Run, service: BurnerService, reference: BurnerService, most: number): string {
  const ratio = figuresOf(run, service).p99 / figuresOf(run, reference).p99;
  return `p99 of ${service} against ${reference}: ${ratio.toFixed(2)}, ${ratio <= most ? 'within' : 'above'} ${most.toFixed(2)}`;
}
