/** The last command of "Take over from MetalLB", on two nodes that each have a director, kube-proxy and a pod. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { addressPoolType, endpointSliceType, nodeType, podType, serviceType } from '#cluster';
import { sleep } from '../../kernel/director-eyes.ts';
import { AddressWatch } from '../../kernel/director-pair.ts';
import { iptables } from '../../kernel/planned-move.ts';
import { LabCluster } from '../../lab/cluster.ts';
import { LabController } from '../../lab/controller-process.ts';
import { LabDirector } from '../../lab/director-process.ts';
import { addPods } from '../../lab/kube-proxy.ts';
import { layOutNetwork } from '../../lab/network.ts';
import { RealKubeProxy } from '../../lab/real-kube-proxy.ts';
import { LabSockets } from '../../lab/sockets.ts';
import { until } from '../../support/until.ts';
import { findServerProgram } from './kubernetes-programs.ts';

const vips = { Cluster: '192.0.2.43', Local: '192.0.2.44' };

/** @returns the endpoint of its pod */
async function addNode(cluster: LabCluster, sockets: LabSockets, host, number: number) {
  const [{ objects, kubeconfig }, nodeName] = [cluster, `n${number}`];
  await objects.createNode(nodeName, { 'networking.lvs-operator.io/director': '' });
  const status = { addresses: [{ type: 'InternalIP', address: host.uplink.ip4 }] };
  await objects.patch(nodeType, nodeName, { status }, 'status');
  await cluster.objectsIn('lvs-directors').createDirectorPod(nodeName);
  const [pod] = await addPods(host, 1, number);
  await host.ip([
    `route add 10.244.${3 - number}.0/24 via 192.0.2.${3 - number}`,
    'route add default via 192.0.2.254',
  ]);
  await sockets.serve(pod, 'TCP', 8080);
  await objects.createPod(pod.name, pod.ip4, { app: 'web' }, {}, nodeName);
  await RealKubeProxy.start(
    { name: nodeName, host },
    kubeconfig,
    'iptables',
    findServerProgram('kube-proxy'),
  );
  await until('kube-proxy runs', async () =>
    /KUBE-POSTROUTING .*MASQ/.test(await host.check(['iptables-save'])),
  );
  await LabDirector.ofCluster(host, { nodeName, kubeconfig }).start();
  const { name, namespace, uid } = (await objects.get(podType, pod.name)).metadata;
  const targetRef = { kind: 'Pod', namespace, name, uid };
  return { addresses: [pod.ip4], nodeName, conditions: { ready: true }, targetRef };
}

async function addService({ objects }: LabCluster, policy: string, endpoints: readonly object[]) {
  const name = policy.toLowerCase();
  const clusterIP = vips[policy].replace('192.0.2', '10.96.0');
  const metadata = { name, namespace: 'default' };
  await objects.create(serviceType, name, {
    metadata: { ...metadata, annotations: { 'metallb.io/ip-allocated-from-pool': 'office' } },
    spec: {
      type: 'LoadBalancer',
      ipFamilies: ['IPv4'],
      clusterIP,
      clusterIPs: [clusterIP],
      selector: { app: 'web' },
      ports: [{ name: 'http', protocol: 'TCP', port: 80, targetPort: 8080 }],
      externalTrafficPolicy: policy,
      ...(policy === 'Local' && { healthCheckNodePort: 32_001 }),
    },
  });
  const status = { loadBalancer: { ingress: [{ ip: vips[policy], ipMode: 'VIP' }] } };
  await objects.patch(serviceType, name, { status }, 'status');
  await objects.create(endpointSliceType, name, {
    metadata: { ...metadata, labels: { 'kubernetes.io/service-name': name } },
    addressType: 'IPv4',
    endpoints,
    ports: [{ name: 'http', protocol: 'TCP', port: 8080 }],
  });
}

it('kube-proxy serves a Cluster and a Local Service until the directors do', async (context) => {
  const network = await layOutNetwork({ realServers: 0, directors: 2 });
  const { client, directors } = network;
  const cluster = await LabCluster.start(directors, { namespaces: ['lvs-system', 'lvs-directors'] });
  const [sockets, watch] = [new LabSockets(), new AddressWatch(network)];
  const controller = new LabController(cluster.ownKubeconfig, 'one', 'lvs-system', undefined, [
    '--services-without-class',
  ]);
  context.after(async () => {
    sockets.close();
    watch.close();
    await controller.stop();
    await cluster.close();
    await network.remove();
  });
  const endpoints = [];
  for (const [index, host] of directors.entries())
    endpoints.push(await addNode(cluster, sockets, host, index + 1));
  const [{ address }] = JSON.parse(await directors[0].check(['ip', '-json', 'link', 'show', 'eth0']));
  await client.sysctl({ 'net/ipv4/neigh/eth0/base_reachable_time_ms': 600_000 });
  const isServed = async (vip: string) =>
    (await sockets.ask(client, vip, 80, { timeoutMs: 5000 })).outcome === 'answered';
  for (const [policy, vip] of Object.entries(vips)) {
    await addService(cluster, policy, endpoints);
    // The client has learnt this from MetalLB's speaker.
    await client.ip([`neigh replace ${vip} lladdr ${address} dev eth0 nud reachable`]);
    await until(`kube-proxy serves ${vip}`, () => isServed(vip));
  }
  controller.start();
  const countLost = async (work: () => Promise<unknown>) => {
    const answers = [];
    const timer = setInterval(() => answers.push(...Object.values(vips).map(isServed)), 100);
    await work().finally(() => clearInterval(timer));
    return (await Promise.all(answers)).filter((isAnswered) => !isAnswered).length;
  };

  const untracked = `PREROUTING -t raw -d ${vips.Local} -j CT --notrack`;
  await iptables(directors[0], `-A ${untracked}`);
  assert.ok((await countLost(() => sleep(5000))) > 5, 'the control hides a VIP from kube-proxy');
  await iptables(directors[0], `-D ${untracked}`);

  const lost = await countLost(async () => {
    const spec = {
      addresses: ['192.0.2.40-192.0.2.49'],
      namespaces: ['*'],
      default: true,
      announce: { l2: {} },
    };
    await cluster.objects.create(addressPoolType, 'office', { spec });
    for (const vip of Object.values(vips)) await watch.untilOwned(vip);
    await sleep(5000);
  });
  // A connection to the Local Service can break if it is open at the moment of the move.
  assert.ok(lost <= 5, `${lost} requests were lost`);
});
