/** The same changes with kube-proxy alone, which forwards for a user of MetalLB. */
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseIpAddress } from '#base';
import { valueAt } from '../../test/apiserver/objects.ts';
import { labSuite } from '../../test/lab/root.ts';
import { provideUnpacked } from '../../tools/debian/unpack.ts';
import type { ProxySetup } from '../kube-proxy.ts';
import type { LabDirector } from './lab-director.ts';
import type { RealCluster } from './real-cluster.ts';
import { timeOf, withinBudget } from './rounds.ts';
import {
  changedWorkloads,
  newServices,
  pauseMs,
  podAddress,
  port,
  storedEndpointSlice,
  targetPort,
  workloadOf,
  type Workload,
} from './workload.ts';

export type PeerFigures = Readonly<Record<'startMs' | 'podMs' | 'serviceMs', readonly number[]>>;

const servicesOf = ({ namespace }: Workload): string => `/api/v1/namespaces/${namespace}/services`;

/** A Service counts once its cluster IP is served, so the time lacks the allocation of a VIP, which ours includes. */
export async function measurePeer(
  { cluster, lab }: { readonly cluster: RealCluster; readonly lab: LabDirector },
  size: number,
  setup: ProxySetup,
): Promise<PeerFigures> {
  const proxy = setup.mode === 'ipvs' ? { ...setup, ipset: await prepareIpset(cluster) } : setup;
  const startMs = [await timeOf(() => lab.ask({ proxy }))];
  const changed = changedWorkloads(size);
  const measure = async (workload: Workload, isServing: boolean, getService: () => unknown) => {
    await sleep(pauseMs);
    await lab.ask();
    return timeOf(async () => {
      const vip = parseIpAddress(String(valueAt(await getService(), '.spec.clusterIP')));
      await cluster.put([storedEndpointSlice(workload, isServing ? undefined : 0)]);
      await lab.ask({
        awaited: { vip, rip: podAddress(workload, 0), isServing, isNew: !changed.includes(workload) },
      });
    });
  };
  const [podMs, serviceMs]: [number[], number[]] = [[], []];
  try {
    for (const workload of withinBudget(changed)) {
      const service = await cluster.ask('GET', `${servicesOf(workload)}/${workload.name}`);
      for (const isServing of [false, true]) podMs.push(await measure(workload, isServing, () => service));
    }
  } catch (error) {
    // The next contender needs all pods.
    await cluster.put(changed.map((workload) => storedEndpointSlice(workload)));
    throw error;
  }
  const names = Array.from({ length: newServices }, (_, i) => `${setup.mode}-${size}-${i}`);
  for (const name of withinBudget(names)) {
    const workload = { ...workloadOf(0), name };
    const service = { metadata: { name }, spec: { ports: [{ port, targetPort }] } };
    serviceMs.push(await measure(workload, true, () => cluster.ask('POST', servicesOf(workload), service)));
  }
  return { startMs, podMs, serviceMs };
}

/** kube-proxy runs ipset once for each missing entry, so it gets the sets that a restart would find. */
async function prepareIpset(cluster: RealCluster): Promise<NonNullable<ProxySetup['ipset']>> {
  const root = path.resolve('build/bench/ipset');
  await provideUnpacked(root, { suite: labSuite, packages: ['ipset'], without: ['libc6'] }, console.error);
  const fields = { 'CLUSTER-IP': '.spec.clusterIP', 'LOAD-BALANCER': '.status.loadBalancer.ingress[0].ip' };
  const { items } = await cluster.ask('GET', '/api/v1/services?resourceVersion=0');
  const lines = ['create KUBE-IPVS-IPS hash:ip'];
  for (const [set, field] of Object.entries(fields)) {
    lines.push(`create KUBE-${set} hash:ip,port`);
    for (const service of items) {
      const ip = valueAt(service, field);
      const isIgnored =
        set === 'LOAD-BALANCER' && valueAt(service, '.status.loadBalancer.ingress[0].ipMode') === 'Proxy';
      if (typeof ip === 'string' && !isIgnored)
        lines.push(`add KUBE-${set} ${ip},tcp:${port}`, `add KUBE-IPVS-IPS ${ip}`);
    }
  }
  return { root, saved: `${lines.join('\n')}\n` };
}
