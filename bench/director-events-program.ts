/**
 * What events cost a director in a cluster, natively, on a kernel that costs nothing.
 * `node bench/director-events-program.ts SERVICES` prints milliseconds of CPU of the main thread. Each has ten pods.
 */
import { sizeHeapFor } from '../src/cli/process/v8-flags.ts';
import { LargeCluster } from '../test/unit/director/loop/large-cluster.ts';
import { addressPool } from '../test/unit/balancing/plan/world.ts';

sizeHeapFor('director');
const services = Number(process.argv[2] ?? 1000);
const cluster = new LargeCluster(services, { pods: 10, spec: {} });

function cpuMs(): number {
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1000;
}

/** Prints the median of the whole time, and the longest turn of the event loop in any round. */
async function measure(
  name: string,
  rounds: number,
  eventsOf: (round: number) => readonly (() => unknown)[],
): Promise<void> {
  const [totals, pauses]: [number[], number[]] = [[], []];
  for (let round = 0; round < rounds; round++) {
    const startMs = cpuMs();
    let [lastMs, pauseMs] = [startMs, 0];
    const turn = (): void => {
      [lastMs, pauseMs] = [cpuMs(), Math.max(pauseMs, cpuMs() - lastMs)];
      next = setImmediate(turn);
    };
    let next = setImmediate(turn);
    for (const event of eventsOf(round)) {
      await event();
      await cluster.pass();
      await new Promise(setImmediate);
    }
    clearImmediate(next);
    totals.push(cpuMs() - startMs);
    pauses.push(pauseMs);
  }
  const total = totals.toSorted((a, b) => a - b)[rounds >> 1]?.toFixed(1);
  console.log(`${name}: ${total}, longest pause ${Math.max(...pauses).toFixed(1)}`);
}

const addressAppears = (): void => {};
await measure('start', 1, () => [() => cluster.pass(1000), () => cluster.pass(1000)]);
cluster.elapsedMs = cpuMs;
await measure('pod', 15, (round) => [() => cluster.putPods(round, 11)]);
await measure('Service', 9, (round) => [...cluster.eventsOf(services + round), addressAppears]);
await measure('node', 3, (round) => [() => cluster.putNode(10 + round)]);
await measure('idle second', 9, () => [() => cluster.pass(1000)]);
await measure('status', 3, () => [() => cluster.status.flush()]);
await measure('pool', 1, () => [() => cluster.put('addressPools', addressPool('more'))]);
globalThis.gc?.();
console.log(`heap: ${Math.round(process.memoryUsage().heapUsed / 1e6)} MB`);
console.log(`peak memory: ${Math.round((process.resourceUsage().maxRSS * 1024) / 1e6)} MB`);
await measure('flushed table', 1, () => [() => (cluster.foreignTable = new Map()), () => cluster.pass(1000)]);
await cluster.close();
