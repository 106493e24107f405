/**
 * `proxy-program.ts KUBE_PROXY SERVICES…` prints what the real kube-proxy writes for as many LoadBalancer Services.
 * It runs in a network and mount namespace of its own, where kube-proxy starts much faster than in the lab.
 */
import { execFileSync } from 'node:child_process';
import { endpointSliceType, nodeType, serviceType } from '#cluster';
import { LabCluster } from '../../test/lab/cluster.ts';
import { createContent } from '../content.ts';
import { firstPort } from '../forwarding/site.ts';
import { startKubeProxy } from '../kube-proxy.ts';
import { useLabCommands } from './lab-commands.ts';
import { ipModes, proxyModes, serverAddress, type ProxyRules } from './recording.ts';

const nodeAddress = '192.0.2.1';

const run = (program: string, ...words: string[]): string =>
  execFileSync(program, words, { encoding: 'utf8', maxBuffer: 2 ** 28 });

async function createService({ objects }: LabCluster, index: number): Promise<void> {
  const name = `service-${index}`;
  const clusterIP = `10.96.${128 + (index >> 8)}.${index & 255}`;
  await objects.create(serviceType, name, {
    spec: {
      type: 'LoadBalancer',
      clusterIP,
      clusterIPs: [clusterIP],
      ipFamilies: ['IPv4'],
      externalTrafficPolicy: 'Cluster',
      ports: [{ protocol: 'TCP', port: firstPort + index, targetPort: 80, nodePort: 30_000 + index }],
    },
  });
  await objects.create(endpointSliceType, name, {
    metadata: { name, namespace: 'default', labels: { 'kubernetes.io/service-name': name } },
    addressType: 'IPv4',
    ports: [{ name: '', protocol: 'TCP', port: 80 }],
    endpoints: [{ addresses: [serverAddress] }],
  });
}

async function recordRules(program: string, services: number): Promise<readonly ProxyRules[]> {
  const cluster = await LabCluster.start([]);
  const vips = createContent({ services, realServers: 0 }).map(({ vip }) => vip);
  const addresses = [{ type: 'InternalIP', address: nodeAddress }];
  await cluster.objects.createNode('node', {});
  await cluster.objects.patch(nodeType, 'node', { status: { addresses } }, 'status');
  for (const index of vips.keys()) await createService(cluster, index);
  const recorded: ProxyRules[] = [];
  for (const ipMode of ipModes) {
    for (const [index, ip] of vips.entries()) {
      const status = { loadBalancer: { ingress: [{ ip, ipMode }] } };
      await cluster.objects.patch(serviceType, `service-${index}`, { status }, 'status');
    }
    for (const mode of proxyModes) {
      const proxy = await startKubeProxy({ program, mode, node: 'node', kubeconfig: cluster.ownKubeconfig });
      await proxy.stop();
      const text = mode === 'iptables' ? run('iptables-save') : run('nft', 'list table ip kube-proxy');
      run('nft', 'flush ruleset');
      const endpoints = text.match(/-j DNAT | dnat to /g)?.length ?? 0;
      const balanced = new Set(text.match(/\b198\.18\.\d+\.\d+/g)).size;
      if (endpoints < services || balanced !== (ipMode === 'VIP' ? services : 0))
        throw new Error(
          `kube-proxy has ${endpoints} endpoints and ${balanced} VIPs for ${services} Services (${mode}, ${ipMode}):\n` +
            proxy.log,
        );
      // The counters of nfacct exist only in this namespace.
      const rules = text.replaceAll(/ -m nfacct --nfacct-name +\S+/g, '');
      recorded.push({ services, mode, ipMode, iptables: '', nftables: '', policy: '', [mode]: rules });
    }
  }
  await cluster.close();
  return recorded;
}

const [program = '', ...sizes] = process.argv.slice(2);
useLabCommands();
run('ip', 'link', 'set', 'lo', 'up');
run('ip', 'address', 'add', nodeAddress, 'dev', 'lo');
const recorded: ProxyRules[] = [];
for (const services of sizes.map(Number)) recorded.push(...(await recordRules(program, services)));
console.log(JSON.stringify(recorded));
