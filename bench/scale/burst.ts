/** What a new Service costs the controller, when hundreds are created at once. No director runs. */
import { until } from '../../test/support/until.ts';
import type { PartResult } from '../report.ts';
import { describeWrites, patiently, RealCluster } from './real-cluster.ts';
import { podsPerService, storedNamespace, storedPods, workloadOf } from './workload.ts';

const clients = 12;

export async function benchmarkBurst(
  product: string,
  services: number,
  progress: (line: string) => void,
): Promise<PartResult> {
  const workloads = Array.from({ length: services }, (_, index) => workloadOf(index));
  const cluster = await RealCluster.start();
  await cluster.put([...new Map(workloads.map(storedNamespace)), ...workloads.flatMap(storedPods)]);
  const controller = await cluster.startController(product);
  const hasWritten = (resource: string, count: number) => (): boolean => {
    controller.checkAlive();
    return cluster.writes().filter((one) => one.startsWith(resource)).length >= count;
  };
  try {
    await until('the controller leads', hasWritten('addresspools', 1), patiently);
    await cluster.untilQuiet();
    const before = { cpuMs: controller.cpuMs(), writes: cluster.writes().length };
    const pending = workloads.values();
    await Promise.all(
      Array.from({ length: clients }, async () => {
        for (const workload of pending) await cluster.createService(workload);
      }),
    );
    await until('all Services have a status', hasWritten('services', services), patiently);
    await cluster.untilQuiet();
    const cpuMs = controller.cpuMs() - before.cpuMs;
    const writes = cluster.writes().slice(before.writes);
    progress(`writes for each Service: ${describeWrites(writes, services)}`);
    const title = `controller: a new Service of ${podsPerService} pods, ${services} in a burst`;
    return {
      measurements: [
        {
          id: 'burst-cpu',
          title: `${title}: CPU`,
          unit: 'ms',
          samples: [cpuMs / services],
        },
        {
          id: 'burst-writes',
          title: 'the same: writes, without events',
          unit: 'writes',
          samples: [writes.length / services],
        },
        { id: 'burst-mb', title: 'the same: peak memory', unit: 'MB', samples: [controller.memory().peakMb] },
      ],
      comparisons: [],
    };
  } catch (error) {
    progress(`${describeWrites(cluster.writes(), services)}\n${controller.log}`);
    throw error;
  } finally {
    await controller.stop();
    await cluster.close();
  }
}
