/** The same changes with kube-proxy alone, which forwards for a user of MetalLB. */
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseIpAddress } from '../../src/base/index.ts';
import { valueAt } from '../../test/apiserver/objects.ts';
import { labSuite } from '../../test/lab/root.ts';
import { provideUnpacked } from '../../tools/debian/unpack.ts';
import type { ProxySetup } from '../kube-proxy.ts';
import { withLabDirector } from './lab-director.ts';
import type { RealCluster } from './real-cluster.ts';
import {
  newServices,
  pauseMs,
  podAddress,
  podChanges,
  port,
  storedEndpointSlice,
  targetPort,
  workloadOf,
  type Workload,
} from './workload.ts';

export type PeerFigures = Readonly<Record<'podMs' | 'serviceMs', readonly number[]>>;

const servicesOf = ({ namespace }: Workload): string => `/api/v1/namespaces/${namespace}/services`;

/** A Service counts once its cluster IP is served, so the time lacks the allocation of a VIP, which ours includes. */
export async function measurePeer(
  cluster: RealCluster,
  size: number,
  setup: ProxySetup,
): Promise<PeerFigures> {
  const ipsetRoot = path.resolve('build/bench/ipset');
  await provideUnpacked(
    ipsetRoot,
    { suite: labSuite, packages: ['ipset'], without: ['libc6'] },
    console.error,
  );
  return withLabDirector({ access: cluster.administrator, proxy: { ...setup, ipsetRoot } }, async (lab) => {
    const measure = async (
      workload: Workload,
      isServing: boolean,
      getService: () => unknown,
    ): Promise<number> => {
      await sleep(pauseMs);
      await lab.ask();
      const beganMs = performance.now();
      const vip = parseIpAddress(String(valueAt(await getService(), '.spec.clusterIP')));
      await cluster.put([storedEndpointSlice(workload, isServing ? undefined : 0)]);
      await lab.ask({ awaited: { vip, rip: podAddress(workload, 0), isServing } });
      return performance.now() - beganMs;
    };
    const figures = { podMs: [] as number[], serviceMs: [] as number[] };
    for (let i = 0; i < podChanges; i++) {
      const workload = workloadOf(((i >> 1) * 37) % size);
      const service = await cluster.ask('GET', `${servicesOf(workload)}/${workload.name}`);
      figures.podMs.push(await measure(workload, i % 2 === 1, () => service));
    }
    const added = Array.from({ length: newServices }, (_, i) => ({
      ...workloadOf(0),
      name: `${setup.mode}-${size}-${i}`,
    }));
    for (const workload of added) {
      const service = { metadata: { name: workload.name }, spec: { ports: [{ port, targetPort }] } };
      figures.serviceMs.push(
        await measure(workload, true, () => cluster.ask('POST', servicesOf(workload), service)),
      );
    }
    for (const workload of added) await cluster.ask('DELETE', `${servicesOf(workload)}/${workload.name}`);
    return figures;
  });
}
