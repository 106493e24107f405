/** Gives a host of the lab the rules that the real kube-proxy writes for as many Services as the benchmark has. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { endpointSliceType, nodeType, serviceType } from '#cluster';
import { LabCluster } from '../test/lab/cluster.ts';
import type { LabHost } from '../test/lab/host.ts';
import { onFreshHost } from './fresh-host.ts';
import { startKubeProxy } from './kube-proxy.ts';
import type { BenchmarkOptions } from './options.ts';
import { podAddress, port, targetPort, workloadOf } from './scale/workload.ts';

/** The lab has a /tmp of its own. */
const rulesFile = '/tmp/kube-proxy.rules';

export async function makeNode(host: LabHost, options: BenchmarkOptions): Promise<void> {
  if (options.kubeProxy === undefined) return;
  if (!existsSync(rulesFile)) writeFileSync(rulesFile, await recordRules(options.kubeProxy, options));
  await host.check(['iptables-restore', '--wait'], { input: readFileSync(rulesFile, 'utf8') });
}

export function onFreshNode<T>(options: BenchmarkOptions, body: (host: LabHost) => Promise<T>): Promise<T> {
  return onFreshHost(async (host) => {
    await makeNode(host, options);
    return body(host);
  });
}

function recordRules(program: string, { services, realServers }: BenchmarkOptions): Promise<string> {
  return onFreshHost(async (host) => {
    const cluster = await LabCluster.start(host);
    try {
      const addresses = [{ type: 'InternalIP', address: '192.0.2.1' }];
      await cluster.objects.createNode('node', {});
      await cluster.objects.patch(nodeType, 'node', { status: { addresses } }, 'status');
      for (let index = 0; index < services; index++) await createService(cluster, index, realServers);
      const proxy = await startKubeProxy({
        program,
        mode: 'iptables',
        node: 'node',
        kubeconfig: cluster.kubeconfig,
        host,
      });
      await proxy.stop();
      const rules = await host.check(['iptables-save']);
      const endpoints = rules.split(' -j DNAT ').length - 1;
      if (endpoints < services * realServers)
        throw new Error(`kube-proxy has only ${endpoints} endpoints:\n${proxy.log}`);
      // These counters exist only in the namespace of kube-proxy.
      return rules.replaceAll(/ -m nfacct --nfacct-name +\S+/g, '');
    } finally {
      await cluster.close();
    }
  });
}

async function createService({ objects }: LabCluster, index: number, pods: number): Promise<void> {
  const workload = workloadOf(index);
  const { name } = workload;
  const clusterIP = `10.96.${128 + (index >> 8)}.${index & 255}`;
  await objects.create(serviceType, name, {
    spec: {
      clusterIP,
      clusterIPs: [clusterIP],
      ipFamilies: ['IPv4'],
      ports: [{ protocol: 'TCP', port, targetPort }],
    },
  });
  await objects.create(endpointSliceType, name, {
    metadata: { name, namespace: 'default', labels: { 'kubernetes.io/service-name': name } },
    addressType: 'IPv4',
    ports: [{ name: '', protocol: 'TCP', port: targetPort }],
    endpoints: Array.from({ length: pods }, (_, pod) => ({ addresses: [podAddress(workload, pod)] })),
  });
}
