/**
 * Latency at the client on the real cluster, with equal weights and with weights from each source of metrics. All three
 * run at the same time, with pods of their own and the same arrivals, so a busy machine disturbs them alike.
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
  readWeights,
  removeBurners,
  type BurnerService,
} from '../test/real-cluster/scenarios/burners.ts';
import { installShop } from '../test/real-cluster/scenarios/shop.ts';
import { Traffic } from '../test/real-cluster/traffic.ts';
import { summarize } from './statistics.ts';

const services: readonly BurnerService[] = ['equal', 'pod-metrics', 'prometheus'];
const load = 0.7;
const learningMs = 120_000;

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
    const [stopMonitoring] = await Promise.all([startMonitoring(cluster), deployBurners(cluster, services)]);
    progress('Sending requests');
    const results = await Promise.all(
      services.map((service) => measure(cluster, service, isQuick ? 30_000 : 240_000)),
    );
    await Promise.all([stopMonitoring(), removeBurners(cluster)]);
    return formatResults(results);
  } finally {
    clearInterval(alive);
    await close?.();
  }
}

async function measure(cluster: Cluster, service: BurnerService, durationMs: number) {
  const url = `http://${burnerServices[service]}/`;
  const traffic = new Traffic(cluster, { url, perSecond: load * capacityPerSecond });
  await sleep(learningMs);
  const first = traffic.requests.length;
  await sleep(durationMs);
  const weights = Object.values(await readWeights(cluster, service));
  await traffic.stop();
  const requests = traffic.requests.slice(first);
  const latencies = requests.map(({ milliseconds }) => milliseconds);
  return {
    service,
    weights: weights.map(({ effectiveWeight }) => effectiveWeight ?? 'equal').join(' '),
    failed: requests.filter(({ error }) => error !== undefined).length,
    slowShare: requests.filter(({ pod }) => pod?.endsWith('-slow')).length / requests.length,
    mean: latencies.reduce((sum, ms) => sum + ms, 0) / latencies.length,
    ...summarize(latencies),
  };
}

function formatResults(results: readonly Awaited<ReturnType<typeof measure>>[]): string {
  const [equal] = results;
  const rows = results.map((result) => [
    result.service,
    result.weights,
    `${result.count} (${result.failed})`,
    `${Math.round(100 * result.slowShare)} %`,
    ...(['median', 'mean', 'p99'] as const).map(
      (figure) =>
        `${Math.round(result[figure])} ms (${(result[figure] / (equal?.[figure] ?? NaN)).toFixed(2)})`,
    ),
  ]);
  const head = [
    'weights from',
    'plain, sidecar, slow',
    'requests (failed)',
    'to the slow pod',
    'median',
    'mean',
    'p99',
  ];
  return [head, ...rows]
    .map((row) =>
      row
        .map((cell) => cell.padEnd(22))
        .join('')
        .trimEnd(),
    )
    .join('\n');
}
