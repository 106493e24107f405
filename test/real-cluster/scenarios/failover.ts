/** The table "Which connections survive" of docs/reference/failover.md, beside a real kube-proxy. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import type { ClusterNode } from '../cluster-node.ts';
import type { Cluster } from '../cluster.ts';
import { listPods } from '../pods.ts';
import type { Traffic } from '../traffic.ts';
import { untilPasses } from '../until.ts';
import {
  directorSet,
  findDirectorPod,
  findOwner,
  hasAddress,
  sampleShop,
  shop,
  shopPods,
  startTraffic,
  untilAllPodsRespond,
  type Way,
} from './shop.ts';

/** Opens connections, and uses them until the standby director has heard of them. */
export async function openConnections(
  cluster: Cluster,
  test: TestContext,
  ways: readonly Way[],
): Promise<Traffic[]> {
  // With wrr and wlc, connections that stay open alternate between the pods.
  const flows = ways.map((way) => startTraffic(cluster, test, way, { connections: 6 }));
  await Promise.all(flows.map((traffic) => traffic.flows(6)));
  for (const traffic of flows)
    assert.deepEqual([...traffic.failures, ...traffic.broken], [], traffic.summary);
  return flows;
}

/** Opens connections of which some lead to `pod`. A health check may have taken it out while its director restarted. */
function openConnectionsTo(cluster: Cluster, test: TestContext, way: Way, pod: string): Promise<Traffic> {
  return untilPasses(`connections to ${shop[way]} lead to ${pod}`, async () => {
    await untilAllPodsRespond(cluster, way);
    const traffic = startTraffic(cluster, test, way, { connections: 6 });
    await traffic.flows(6);
    if (traffic.connections.some((connection) => connection.pod === pod)) return traffic;
    await traffic.stop();
    return false;
  });
}

/** Ends the traffic. A connection that opens while the address moves may fail, and the client opens one at a time. */
export async function assertSurvived(flows: readonly Traffic[], moves: number): Promise<void> {
  await Promise.all(flows.map((traffic) => traffic.flows()));
  await Promise.all(flows.map((traffic) => traffic.stop()));
  for (const traffic of flows) {
    assert.deepEqual(traffic.broken, [], traffic.summary);
    assert.ok(traffic.failures.length <= moves, `${traffic.summary}: ${traffic.failures.join(', ')}`);
  }
}

/** Deletes the pod of the owner, as an upgrade does, and waits until the other director has taken over. */
export async function moveAddresses(cluster: Cluster): Promise<void> {
  const { owner, standby } = await findOwner(cluster);
  const pod = await findDirectorPod(cluster, owner);
  await cluster.run(`kubectl delete pod --namespace=lvs-directors ${pod?.name} --wait=false`);
  await untilPasses(
    `${standby.name} has taken over`,
    async () => (await findOwner(cluster)).owner === standby,
  );
  await untilPasses(
    `${owner.name} has a new director`,
    async () => (await findDirectorPod(cluster, owner))?.isReady,
  );
  await cluster.waitForRollout(directorSet);
}

export async function cutPowerOfOwner(cluster: Cluster, test: TestContext): Promise<void> {
  const { owner, standby } = await findOwner(cluster);
  const survivor = (await listPods(cluster, shopPods)).find(({ node }) => node === standby.name)?.name;
  assert.ok(survivor !== undefined, `${standby.name} has a pod`);
  const [direct, translated] = await Promise.all([
    openConnectionsTo(cluster, test, 'local', survivor),
    openConnectionsTo(cluster, test, 'checked', survivor),
  ]);
  assert.deepEqual([...direct.broken, ...translated.broken], []);
  // Images that were just pulled would otherwise be lost, which is containerd's problem.
  await owner.run('sync');
  await owner.cutPower();
  await untilPasses(`${standby.name} has taken over`, () => hasAddress(standby));
  // Health checks take the dead node's pod out long before Kubernetes does.
  await Promise.all([direct.flows(10, survivor), translated.flows(10, survivor)]);

  const toSurvivor = (traffic: Traffic): (string | undefined)[] =>
    traffic.connections.filter(({ pod }) => pod === survivor).map(({ error }) => error);
  assert.deepEqual(new Set(toSurvivor(direct)), new Set([undefined]));
  // The negative control: only the dead node knew the source translation. Its clients get a reset and do not hang.
  // One that was just waiting for a response may give up before that, after ten keepalive probes.
  const errors = new Set(toSurvivor(translated));
  errors.delete('ETIMEDOUT');
  assert.deepEqual(errors, new Set(['ECONNRESET']));
}

/** Starts the node that the power cut has left off. Without one, it cuts the power of the standby director first. */
export async function reboot(cluster: Cluster, test: TestContext): Promise<void> {
  const node = await findNodeThatIsOff(cluster);
  // The node comes back without ordinary pods, and so without the bridge cni0, which its director has seen before.
  await cluster.run(`kubectl cordon ${node.name}
    for namespace in default lvs-system; do
      kubectl delete pods --namespace=$namespace --field-selector=spec.nodeName=${node.name} --force --wait=false
    done`);
  await untilPodsAreReplaced(cluster);
  for (const way of ['cluster', 'gateway'] as const) await untilRespondsAlone(cluster, way);
  const flows = await openConnections(cluster, test, ['cluster', 'local', 'checked', 'gateway']);
  const restarts = (await findDirectorPod(cluster, node))?.restarts ?? 0;

  await node.powerOn();
  await untilPasses(`the director of ${node.name} is ready again`, async () => {
    const pod = await findDirectorPod(cluster, node);
    return pod?.isReady === true && pod.restarts > restarts;
  });
  await cluster.wait(`--for=condition=Ready lvsdir/${node.name}`);
  await Promise.all(flows.map((traffic) => traffic.flows(6)));
  const hasReturned = (await findOwner(cluster)).owner === node;
  if (hasReturned) {
    // On a busy machine, the master can miss its heartbeat while this node boots, and then advertises 48 to 51.
    const pod = await findDirectorPod(cluster, node);
    const log = await cluster.run(
      `kubectl logs --namespace=lvs-directors ${pod?.name} --container=keepalived`,
    );
    assert.match(log, /lower priority \((?:48|49|50|51)\)/, 'the addresses do not return by themselves');
  } else for (const traffic of flows) assert.deepEqual(traffic.failures, [], traffic.summary);
  await assert.rejects(node.run('ip link show cni0'), /does not exist/);

  await moveAddresses(cluster);
  await assertSurvived(flows, hasReturned ? 2 : 1);
}

/** The status of a Deployment may still count the deleted pods, and the leading controller may have been one of them. */
async function untilPodsAreReplaced(cluster: Cluster): Promise<void> {
  await untilPasses('the master sends the clients of the Gateway to two ready L7 switches', async () => {
    const pods = await listPods(
      cluster,
      '--namespace=lvs-system --selector=app.kubernetes.io/component=switch',
    );
    const ready = pods.flatMap(({ ip, isReady }) => (isReady ? ip : []));
    const tables: string[] = [];
    for (const node of cluster.nodes)
      if (await node.isOn())
        tables.push(await node.run(`ipvsadm -Ln -t ${new URL(shop.gateway).hostname}:443`));
    const servers = [...tables.join('').matchAll(/-> ([\d.]+):\d+ +\w+ +[1-9]/g)].map(([, ip]) => ip);
    assert.deepEqual(new Set(servers), new Set(ready));
    return ready.length === 2;
  });
  await cluster.waitForRollout('--namespace=lvs-system deployment');
}

async function findNodeThatIsOff(cluster: Cluster): Promise<ClusterNode> {
  for (const node of cluster.nodes) if (!(await node.isOn())) return node;
  const { standby } = await findOwner(cluster);
  await standby.run('sync');
  await standby.cutPower();
  return standby;
}

function untilRespondsAlone(cluster: Cluster, way: Way): Promise<unknown> {
  return untilPasses(`only the remaining pod responds at ${shop[way]}`, () => sampleShop(cluster, way));
}
