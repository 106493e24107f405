/**
 * Writes `test/kernel/kube-proxy-rules`: the rules of a real kube-proxy in `nftables` mode, for the Services of
 * `test/kernel/kube-proxy-nftables.test.ts`. It uses the kernel of the machine, as root, in a network namespace:
 *
 *      LVS_KUBE_PROXY=/usr/bin/kube-proxy unshare --net --mount node test/lab/record-kube-proxy.ts
 */
import { writeFileSync } from 'node:fs';
import { endpointSliceType, nodeType, podType, serviceType } from '#cluster';
import { LabCluster } from './cluster.ts';
import { LabHost, runInLab } from './host.ts';
import { LabPod } from './kube-proxy.ts';
import { DirectorHost, RealServerHost } from './network.ts';
import { RealKubeProxy } from './real-kube-proxy.ts';

const node = new LabHost('node', 'node');
const { uplink } = new DirectorHost(1, '');
const worker = new RealServerHost(1, '');
const nodes = {
  director: { addresses: [uplink.ip4, uplink.ip6], pod: new LabPod('own', '', 1, 2) },
  worker: { addresses: [worker.rip4, worker.rip6], pod: new LabPod('far', '', 2, 2) },
};
const ports = [
  { name: 'http', protocol: 'TCP', port: 80, targetPort: 8080 },
  { name: 'dns', protocol: 'UDP', port: 53, targetPort: 5353 },
];
const families = { ipFamilies: ['IPv4', 'IPv6'], ipFamilyPolicy: 'RequireDualStack' };
const vips = ['192.0.2.150', '2001:db8:c::1000'];
const nodePort = 30_080;

async function createObjects({ objects }: LabCluster): Promise<void> {
  for (const [name, { addresses, pod }] of Object.entries(nodes)) {
    await objects.createNode(name);
    const status = { addresses: addresses.map((address) => ({ type: 'InternalIP', address })) };
    await objects.patch(nodeType, name, { status }, 'status');
    await objects.createPod(pod.name, [pod.ip4, pod.ip6], {}, {}, name);
  }
  await objects.create(serviceType, 'web', {
    spec: {
      ...families,
      type: 'LoadBalancer',
      clusterIP: '10.96.0.10',
      clusterIPs: ['10.96.0.10', 'fd00:10:96::10'],
      externalTrafficPolicy: 'Local',
      healthCheckNodePort: 32_100,
      ports,
    },
  });
  const ingress = vips.map((ip) => ({ ip, ipMode: 'VIP' }));
  await objects.patch(serviceType, 'web', { status: { loadBalancer: { ingress } } }, 'status');
  await objects.create(serviceType, 'other', {
    spec: {
      ...families,
      type: 'NodePort',
      clusterIP: '10.96.0.11',
      clusterIPs: ['10.96.0.11', 'fd00:10:96::11'],
      ports: [{ ...ports[0], nodePort }],
    },
  });
  for (const [addressType, field] of [
    ['IPv4', 'ip4'],
    ['IPv6', 'ip6'],
  ] as const) {
    const endpoints = await Promise.all(
      Object.entries(nodes).map(async ([nodeName, { pod }]) => {
        const { metadata } = await objects.get(podType, pod.name);
        const targetRef = { kind: 'Pod', namespace: 'default', name: pod.name, uid: metadata.uid };
        return { addresses: [pod[field]], conditions: { ready: true, serving: true }, nodeName, targetRef };
      }),
    );
    for (const [service, own] of [
      ['web', endpoints],
      ['other', endpoints.slice(0, 1)],
    ] as const) {
      const name = `${service}-${addressType.toLowerCase()}`;
      await objects.create(endpointSliceType, name, {
        metadata: { name, namespace: 'default', labels: { 'kubernetes.io/service-name': service } },
        addressType,
        endpoints: own,
        ports: ports
          .slice(0, service === 'web' ? 2 : 1)
          .map(({ name: port, protocol, targetPort }) => ({ name: port, protocol, port: targetPort })),
      });
    }
  }
}

/** Of both families. */
async function readRules(): Promise<string> {
  const tables = ['ip', 'ip6'].map((family) => node.run(['nft', 'list', 'table', family, 'kube-proxy']));
  return (await Promise.all(tables)).map(({ stdout }) => stdout).join('');
}

await runInLab(['sh', '-c', 'mkdir -p /run/netns && mount -t tmpfs tmpfs /run/netns && ip link set lo up']);
for (const [name, { addresses }] of Object.entries(nodes)) {
  await runInLab(['ip', 'netns', 'add', node.namespace]);
  await node.ip([
    'link set lo up',
    'link add eth0 type veth peer name other',
    'link set other up',
    'link set eth0 up',
    ...addresses.map((address) => `addr add ${address}/${address.includes(':') ? '64 nodad' : 24} dev eth0`),
  ]);
  const cluster = await LabCluster.start(node);
  await createObjects(cluster);
  const proxy = await RealKubeProxy.start({ name, host: node }, cluster.kubeconfig, 'nftables');
  let rules = '';
  while (![...vips, String(nodePort)].every((text) => rules.includes(text))) {
    if (proxy.isOver) throw new Error(proxy.log);
    await new Promise((resolve) => setTimeout(resolve, 500));
    rules = await readRules();
  }
  writeFileSync(`test/kernel/kube-proxy-rules/${name}.nft`, rules);
  node.killAll();
  await cluster.close();
  await runInLab(['ip', 'netns', 'del', node.namespace]);
}
