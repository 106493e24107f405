/**
 * Latency at the client on the real cluster: weights from each source of metrics beside fixed weights from the true
 * capacities, equal weights and kube-proxy. Each has pods of its own, and within a run the same arrivals.
 */
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { bootCluster } from '../test/real-cluster/boot.ts';
import { Cluster } from '../test/real-cluster/cluster.ts';
import { startMonitoring } from '../test/real-cluster/monitoring.ts';
import { repository } from '../test/real-cluster/run-program.ts';
import {
  burnerServices,
  capacityPerSecond,
  deployBurners,
  removeBurners,
  type BurnerService,
} from '../test/real-cluster/scenarios/burners.ts';
import { installShop } from '../test/real-cluster/scenarios/shop.ts';
import type { Outcome } from '../test/real-cluster/traffic-client.ts';
import { Traffic } from '../test/real-cluster/traffic.ts';
import { pairwiseRatios, summarize } from './statistics.ts';

const learners = ['pod-metrics', 'prometheus'] as const;
const weighted = ['capacities', ...learners, 'equal'] as const;
const services = [...weighted, 'kube-proxy'] as const;
const load = 0.7;
/** The most that computed weights may take, in mean and p99, relative to the true capacities. */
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
    const runs: Run[] = [];
    for (const seed of isQuick ? [1, 2] : [1, 2, 3]) {
      progress(`Run ${seed}`);
      runs.push(await measureRun(cluster, seed, isQuick ? 5000 : 120_000));
      progress(formatTable(runs.slice(-1)));
    }
    await stopMonitoring();
    return [formatTable(runs), ...learners.map((service) => formatVerdict(runs, service))].join('\n');
  } finally {
    clearInterval(alive);
    await close?.();
  }
}

/**
 * A run has new pods and two phases. kube-proxy is measured in the first, while the weights are learnt, because the
 * nodes have too little CPU for all five at once.
 */
async function measureRun(cluster: Cluster, seed: number, phaseMs: number): Promise<Run> {
  const send = async (service: BurnerService, arrivals = seed) => {
    const url = `http://${burnerServices[service]}/`;
    const traffic = new Traffic(cluster, { url, perSecond: load * capacityPerSecond, seed: arrivals });
    await sleep(phaseMs);
    await traffic.stop();
    return [service, traffic.requests] as const;
  };
  await deployBurners(cluster, services);
  const byProxy = send('kube-proxy');
  await Promise.all(learners.map((service) => send(service, 100 + seed)));
  const run = new Map(await Promise.all([byProxy, ...weighted.map((service) => send(service))]));
  await removeBurners(cluster);
  return run;
}

/** The figures of all requests of these runs together. */
function figuresOf(runs: readonly Run[], service: BurnerService) {
  const requests = runs.flatMap((run) => run.get(service) ?? []);
  const latencies = requests.map(({ milliseconds }) => milliseconds);
  return {
    failed: requests.filter(({ error }) => error !== undefined).length,
    slowShare: requests.filter(({ pod }) => pod?.endsWith('-slow')).length / requests.length,
    mean: latencies.reduce((sum, ms) => sum + ms, 0) / latencies.length,
    ...summarize(latencies),
  };
}

function formatTable(runs: readonly Run[]): string {
  const reference = figuresOf(runs, 'capacities');
  const figures = ['median', 'mean', 'p99'] as const;
  const rows = services.map((service) => {
    const own = figuresOf(runs, service);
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

function formatVerdict(runs: readonly Run[], service: BurnerService): string {
  const parts = (['mean', 'p99'] as const).map((name) => {
    const byRun = (one: BurnerService) => runs.map((run) => figuresOf([run], one)[name]);
    const ratios = pairwiseRatios(byRun(service), byRun('capacities')).map((ratio) => ratio.toFixed(2));
    const isMet = figuresOf(runs, service)[name] <= target * figuresOf(runs, 'capacities')[name];
    return `${name} ${isMet ? 'within' : 'above'} ${target} (runs: ${ratios.join(', ')})`;
  });
  return `${service} against capacities: ${parts.join('; ')}`;
}
