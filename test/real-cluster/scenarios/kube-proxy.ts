/** Where directors and kube-proxy both have a say: source ranges, and kube-proxy's `ipvs` mode. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import type { ClusterNode } from '../cluster-node.ts';
import type { Cluster } from '../cluster.ts';
import { listPodNames } from '../pods.ts';
import { clientAddress } from '../topology.ts';
import { sample } from '../traffic.ts';
import { untilPasses } from '../until.ts';
import { assertSurvived, openConnections } from './failover.ts';
import { deployShop, shop, shopPods, untilAllPodsRespond } from './shop.ts';

const [lan, podNetwork] = ['192.0.2.0/24', '10.244.0.0/16'];

async function changeShop(cluster: Cluster, spec: object): Promise<void> {
  await cluster.run(`kubectl patch service shop --patch='${JSON.stringify({ spec })}'`);
}

/** Waits until the Service `shop` serves these kinds of clients on both nodes, and no others. */
async function untilServed(cluster: Cluster, expected: readonly string[]): Promise<void> {
  const wget = `wget -q -T 5 -O - ${shop.cluster}`;
  const pods = await listPodNames(cluster, shopPods);
  const clients: readonly (readonly [string, () => Promise<string>])[] = [
    ['outside', () => cluster.run(`curl --silent --fail --max-time 5 ${shop.cluster}`)],
    ...cluster.nodes.map((node) => ['node', () => node.run(`busybox ${wget}`)] as const),
    ...pods.map((pod) => ['pod', () => cluster.run(`kubectl exec ${pod} -- ${wget}`)] as const),
  ];
  await untilPasses(`only these clients are served: ${expected.join(', ')}`, async () => {
    const served = await Promise.all(
      clients.map(([kind, ask]) =>
        ask().then(
          () => kind,
          () => 'refused',
        ),
      ),
    );
    assert.deepEqual(
      served,
      clients.map(([kind]) => (expected.includes(kind) ? kind : 'refused')),
    );
    return true;
  });
}

export async function applySourceRanges(cluster: Cluster, test: TestContext): Promise<void> {
  await changeShop(cluster, { loadBalancerSourceRanges: [podNetwork] });
  await untilServed(cluster, ['pod']);
  await changeShop(cluster, { loadBalancerSourceRanges: [lan] });
  await untilServed(cluster, ['outside', 'node']);

  // The real servers of the old policy drain for as long as these connections are open.
  const flows = await openConnections(cluster, test, ['cluster']);
  for (const externalTrafficPolicy of ['Local', 'Cluster']) {
    await changeShop(cluster, { externalTrafficPolicy });
    await untilPasses(`new clients are served with ${externalTrafficPolicy}`, async () => {
      const { sources } = await sample(cluster, shop.cluster);
      return sources.every((source) => (source === clientAddress) === (externalTrafficPolicy === 'Local'));
    });
    flows.push(...(await openConnections(cluster, test, ['cluster'])));
  }
  await assertSurvived(flows, Number.POSITIVE_INFINITY);
  await changeShop(cluster, { loadBalancerSourceRanges: null });
  await untilServed(cluster, ['outside', 'node', 'pod']);
}

/** Restarts kube-proxy on these nodes with more flags. It first removes the rules of its old mode, and flushes IPVS. */
export async function restartProxies(nodes: readonly ClusterNode[], flags: string): Promise<void> {
  const script = `echo '${flags}' >/run/kube-proxy.flags
    pid=$(busybox pidof kube-proxy) && kill -STOP $pid && { kube-proxy --cleanup; kill -KILL $pid; }`;
  await Promise.all(nodes.map((node) => node.run(script)));
}

/** The addresses of the shop are in the first network, and the control's address is only in the pool. */
const [excluded, forgotten] = ['192.0.2.120/29', '192.0.2.128'];

const control = `
apiVersion: networking.lvs-operator.io/v1alpha1
kind: VirtualService
metadata: { name: forgotten }
spec: { addresses: [{ ip: ${forgotten} }], ports: [{ port: 80 }] }
---
apiVersion: networking.lvs-operator.io/v1alpha1
kind: RealServer
metadata: { name: forgotten }
spec: { virtualServiceRef: { name: forgotten }, podSelector: { matchLabels: { app: shop } } }
---
apiVersion: v1
kind: Service
metadata: { name: changing }
spec: { ports: [{ port: 1 }] }
`;

/** As docs/reference/kube-proxy.md sets it up: without `Local`, and with `ip-mode: Proxy` for source ranges. */
export async function serveBesideIpvsMode(cluster: Cluster, test: TestContext): Promise<void> {
  const ways = ['cluster', 'checked', 'gateway'] as const;
  await cluster.run(`kubectl delete service shop-local --ignore-not-found
    kubectl annotate service shop --overwrite networking.lvs-operator.io/ip-mode=Proxy`);
  // The master sees its own pods by their addresses, and the others by their node's.
  await changeShop(cluster, { loadBalancerSourceRanges: [lan, podNetwork] });
  await restartProxies(cluster.nodes, `--proxy-mode=ipvs --ipvs-exclude-cidrs=${excluded} --ipvs-strict-arp`);
  const clusterIp = await cluster.run('kubectl get service shop --output=jsonpath={.spec.clusterIP}');
  const hasClusterIp = () =>
    Promise.all(cluster.nodes.map((node) => node.run(`ipvsadm -Ln -t ${clusterIp}:80`)));
  await untilPasses('kube-proxy has written its services', hasClusterIp);
  for (const way of ways) await untilAllPodsRespond(cluster, way);
  await untilServed(cluster, ['outside', 'node', 'pod']);

  // Directors report a conflict after three deletions, so the other services have outlived three syncs by then.
  const flows = await openConnections(cluster, test, ways);
  await cluster.apply(control);
  let port = 1;
  await untilPasses('both directors report the conflict', async () => {
    // kube-proxy 1.34 deletes foreign services only when a Service changes, and once an hour.
    await cluster.run(
      `kubectl patch service changing --type=merge --patch='{"spec":{"ports":[{"port":${++port}}]}}'`,
    );
    await cluster.run('kubectl wait --for=condition=ConflictingWriter lvsdir --all --timeout=4s');
    return true;
  });
  const messages = await cluster.run(
    `kubectl get lvsdir --output=jsonpath='{.items[*].status.conditions[?(@.type=="ConflictingWriter")].message}'`,
  );
  assert.deepEqual(new Set(messages.match(/192\.0\.2\.\d+/g)), new Set([forgotten]), messages);
  assert.match(messages, /kube-proxy/);
  await assertSurvived(flows, 0);
  await hasClusterIp();

  await cluster.run('kubectl delete --filename=-', { input: control });
  await restartProxies(cluster.nodes, '');
  await changeShop(cluster, { loadBalancerSourceRanges: null });
  await cluster.run('kubectl annotate service shop networking.lvs-operator.io/ip-mode-');
  await deployShop(cluster, [...ways, 'local']);
}
