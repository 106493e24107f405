/** The table "What happens on a failure" of docs/reference/bgp.md, with BIRD in the chart's sidecar and FRR as the router. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import type { ClusterNode } from '../cluster-node.ts';
import { timeoutFlag, type Cluster } from '../cluster.ts';
import { readCodeBlock } from '../manual.ts';
import { listPodNames, listPods } from '../pods.ts';
import { nodeAsn, Router, routerAsn } from '../router.ts';
import { clientAddress } from '../topology.ts';
import { sample } from '../traffic.ts';
import { expectTranscript } from '../transcript.ts';
import { untilPasses } from '../until.ts';
import { assertSurvived } from './failover.ts';
import { directorSet, findDirectorPod, shopPods, startTrafficTo } from './shop.ts';

const vip = '203.0.113.1';
const url = `http://${vip}/`;
const password = 'only-for-this-test';
/** The start of a container can take a node's one processor for longer than the default of BFD allows. */
const [patientMs, defaultMs] = [5000, 300];

const service = `
apiVersion: v1
kind: Service
metadata:
  name: shop-routed
  annotations: { networking.lvs-operator.io/addresses: ${vip}, networking.lvs-operator.io/scheduler: mh }
spec:
  type: LoadBalancer
  loadBalancerClass: networking.lvs-operator.io/lvs
  externalTrafficPolicy: Local
  selector: { app: shop }
  ports: [{ port: 80 }]
`;

/** Its connections have SNAT and `wlc`, so they survive a move only by the relay. */
const relayedVip = '203.0.113.2';
const relayedService = `
apiVersion: v1
kind: Service
metadata:
  name: shop-relayed
  annotations: { networking.lvs-operator.io/addresses: ${relayedVip} }
spec:
  type: LoadBalancer
  loadBalancerClass: networking.lvs-operator.io/lvs
  selector: { app: shop }
  ports: [{ port: 80 }]
`;

/** The chart creates the pool, the peer, the sidecar and the right to read the Secret. */
async function upgradeChart(cluster: Cluster, bfdMs: number): Promise<void> {
  const router = {
    address: clientAddress,
    asn: routerAsn,
    localASN: nodeAsn,
    bfd: { receiveMilliseconds: bfdMs, transmitMilliseconds: bfdMs },
    passwordSecretRef: { namespace: 'lvs-directors', name: 'bgp' },
  };
  const routed = { addresses: ['203.0.113.0/24'], namespaces: ['default'], announce: { routed: {} } };
  await cluster.run(
    `helm upgrade lvs-operator charts/lvs-operator --namespace=lvs-system --reset-then-reuse-values --values=- ${timeoutFlag}`,
    { input: JSON.stringify({ bgpPeers: { router }, addressPools: { routed } }) },
  );
}

export async function announceByBgp(cluster: Cluster, test: TestContext): Promise<void> {
  const [first = assert.fail(), second = assert.fail()] = cluster.nodes;
  await cluster.run(
    `kubectl create secret generic bgp --namespace=lvs-directors --from-literal=password=${password} ` +
      '--dry-run=client --output=yaml | kubectl apply --filename=-',
  );
  await upgradeChart(cluster, patientMs);
  await cluster.apply(service);
  const router = await Router.start(cluster, test, password);
  await cluster.waitForRollout(directorSet);
  await untilBothServe(cluster, router);
  await router.untilBfd(patientMs);
  await untilPasses('status lists both sessions', async () => {
    const status = await cluster.run('lvs-operator status || true');
    for (const { name } of cluster.nodes)
      assert.match(status, new RegExp(`^${name} +router +${clientAddress} +Established +${vip}/32$`, 'm'));
    return true;
  });

  const traffic = startTrafficTo(cluster, test, { url, connections: 12 });
  await traffic.flows();
  const drops = async () => (await router.neighbour(first))?.connectionsDropped;
  const before = await drops();
  await crashDirector(cluster, first);
  await router.untilRouted(vip, cluster.nodes);
  await cluster.run(`lvs-operator drain director ${first.name}`);
  await router.untilRouted(vip, [second]);
  await traffic.flows();
  await cluster.run(`lvs-operator undrain director ${first.name}`);
  await router.untilRouted(vip, cluster.nodes);
  await assertSurvived([traffic], 0);
  assert.equal(await drops(), before, 'neither the restart nor the drain ends the session');

  await rollOut(cluster, test, router);
  await cutPower(cluster, test, router, [first, second]);
  await upgradeChart(cluster, patientMs);
  await second.powerOn();
  await untilBothServe(cluster, router);
}

/** Replaces both pods under traffic. The router refuses the first new one, and the rollout has to wait for it. */
async function rollOut(cluster: Cluster, test: TestContext, router: Router): Promise<void> {
  const untilPeerHas = (count: string) =>
    cluster.run(`kubectl wait lvspeer/router --for=jsonpath={.status.established}=${count} ${timeoutFlag}`);
  const findPods = () => Promise.all(cluster.nodes.map((node) => findDirectorPod(cluster, node)));
  const transcript = readCodeBlock('docs/guides/bgp.md', '$ kubectl get lvspeer');
  await expectTranscript(cluster, transcript.replace('192.0.2.254', clientAddress));
  await cluster.apply(relayedService);
  await router.untilRouted(relayedVip, cluster.nodes);
  for (const node of cluster.nodes)
    await untilPasses(`${node.name} serves and relays`, async () =>
      /Masq +[1-9][^]*--ttl-set 20/.test(
        await node.run(`ipvsadm -Ln -t ${relayedVip}:80; iptables-save -t mangle`),
      ),
    );
  const relayed = startTrafficTo(cluster, test, { url: `http://${relayedVip}/`, connections: 12 });
  await relayed.flows();
  const old = (await findPods()).map((pod) => pod?.name);
  const traffic = startTrafficTo(cluster, test, { url, connections: 12 });
  await traffic.flows();
  const refusal = `OUTPUT -d ${clientAddress} -p tcp --syn --dport 179 -j REJECT`;
  for (const node of cluster.nodes) await node.run(`iptables -w -I ${refusal}`);
  await cluster.run(`kubectl rollout restart ${directorSet}`);
  await untilPasses('a new pod lacks only its session', async () => {
    const index = (await findPods()).findIndex((pod) => !old.includes(pod?.name));
    const page = await cluster.run(`curl -sk -m 5 https://${cluster.nodes[index].address}:9441/readyz`);
    return page.includes('no established session') && page.includes('[+]first-pass');
  });
  await untilPeerHas('1/2');
  await traffic.flows(100);
  const pods = await findPods();
  assert.deepEqual(
    pods.map((pod) => `${old.includes(pod?.name) ? 'old' : 'new'} ${pod?.isReady}`).toSorted(),
    ['new false', 'old true'],
  );
  for (const node of cluster.nodes) await node.run(`iptables -w -D ${refusal}`);
  await cluster.waitForRollout(directorSet);
  await router.untilRouted(vip, cluster.nodes);
  await untilPeerHas('2/2');
  await assertSurvived([traffic, relayed], 0);
}

/** Each director schedules new connections, and all pods see the client's address. */
async function untilBothServe(cluster: Cluster, router: Router): Promise<void> {
  await router.untilRouted(vip, cluster.nodes);
  const countConnections = async (node: ClusterNode): Promise<number> =>
    Number(/^TCP +\S+ +(\d+)/m.exec(await node.run(`ipvsadm -Ln --stats --exact -t ${vip}:80`))?.[1]);
  // The kernel sums its counters up every two seconds, so they need not grow within one sample.
  const before = await Promise.all(cluster.nodes.map(countConnections));
  await untilPasses('both directors lead clients to all pods', async () => {
    const { pods, sources } = await sample(cluster, url);
    const after = await Promise.all(cluster.nodes.map(countConnections));
    assert.deepEqual(sources, [clientAddress]);
    assert.deepEqual(pods, await listPodNames(cluster, shopPods));
    return after.every((count, index) => count > (before[index] ?? count));
  });
}

/** Kills the director's process, and waits until the kubelet has restarted its container and no other. */
async function crashDirector(cluster: Cluster, node: ClusterNode): Promise<void> {
  const { restarts = 0 } = (await findDirectorPod(cluster, node)) ?? {};
  await node.run(`kill -KILL $(grep -l -e '--node-name=[n]ode' /proc/[0-9]*/cmdline | cut -d/ -f3)`);
  await untilPasses(`the director of ${node.name} runs again`, async () => {
    const pod = await findDirectorPod(cluster, node);
    return pod?.isReady === true && pod.restarts === restarts + 1;
  });
}

/** test/long/lab/bgp-peers-cluster.test.ts asserts the time, on a clock that the host's load does not affect. */
async function cutPower(
  cluster: Cluster,
  test: TestContext,
  router: Router,
  [survivor, victim]: readonly [ClusterNode, ClusterNode],
): Promise<void> {
  const pod = (await listPods(cluster, shopPods)).find(({ node }) => node === survivor.name)?.name;
  const traffic = startTrafficTo(cluster, test, { url, connections: 24, hasNewConnections: false });
  await upgradeChart(cluster, defaultMs);
  await traffic.flows();
  await victim.run('sync');
  await router.untilBfd(defaultMs);
  await router.untilRouted(vip, cluster.nodes);
  const startMs = performance.now();
  await Promise.all([
    victim.cutPower(),
    cluster
      .run(
        `timeout 200 sh -c 'while ip route show ${vip}/32 | grep -q "via ${victim.address} "; do sleep 0.02; done'`,
      )
      .then(() =>
        test.diagnostic(
          `the route was gone ${Math.round(performance.now() - startMs)} ms after the power cut`,
        ),
      ),
  ]);
  assert.match((await router.neighbour(victim))?.lastNotificationReason ?? '', /BFD/);
  await traffic.flows(10, pod);
  const errors = traffic.connections.filter((one) => one.pod === pod).map(({ error }) => error);
  assert.deepEqual(new Set(errors), new Set([undefined]));
  await traffic.abort();
  await untilPasses('the remaining pod gets all new clients', async () =>
    isDeepStrictEqual((await sample(cluster, url)).pods, [pod]),
  );
}
