/** Each way to the application does what the documentation says. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import type { Cluster } from '../cluster.ts';
import { listPodNames } from '../pods.ts';
import { clientAddress } from '../topology.ts';
import { untilPasses } from '../until.ts';
import { sampleShop, shopPods, startTraffic, untilAllPodsRespond } from './shop.ts';

export async function serveClusterService(cluster: Cluster): Promise<void> {
  assert.equal(await readIngress(cluster, 'shop'), '192.0.2.120');
  const { pods, sources } = await sampleShop(cluster, 'cluster');
  assert.deepEqual(pods, await listPodNames(cluster, shopPods));
  // A pod sees the director's address on the way to it: that of the node, or that of the node's pod bridge.
  for (const source of sources) assert.match(source, /^(?:192\.0\.2\.1[12]|10\.244\.[12]\.1)$/);
}

export async function serveLocalService(cluster: Cluster): Promise<void> {
  assert.equal(await readIngress(cluster, 'shop-local'), '192.0.2.121');
  await untilAllPodsRespond(cluster, 'local');
  assert.deepEqual((await sampleShop(cluster, 'local')).sources, [clientAddress]);
}

function readIngress(cluster: Cluster, service: string): Promise<string> {
  return untilPasses(`the Service ${service} has an address`, () =>
    cluster
      .run(`kubectl get service/${service} --output=jsonpath={.status.loadBalancer.ingress[0].ip}`)
      .then((address) => address !== '' && address),
  );
}

export async function checkHealth(cluster: Cluster, test: TestContext): Promise<void> {
  const [sick, well] = await listPodNames(cluster, shopPods);
  const traffic = startTraffic(cluster, test, 'checked');
  await traffic.flows();
  await cluster.run(`kubectl exec ${sick} -- touch /tmp/sick`);
  await untilPasses('only the healthy pod responds', async () =>
    isDeepStrictEqual((await sampleShop(cluster, 'checked')).pods, [well]),
  );
  // The pod is still ready: a Service, which has no such check, keeps it.
  assert.deepEqual((await sampleShop(cluster, 'cluster')).pods, [sick, well]);
  await cluster.run(`kubectl exec ${sick} -- rm /tmp/sick`);
  await untilAllPodsRespond(cluster, 'checked');
  await traffic.stop();
  assert.deepEqual(traffic.failures, []);
}

export async function routeHttps(cluster: Cluster): Promise<void> {
  await cluster.wait('--for=condition=Programmed gateway/site');
  await cluster.wait(
    `'--for=jsonpath={.status.parents[0].conditions[?(@.type=="Accepted")].status}=True' httproute/shop`,
  );
  // curl verifies the certificate.
  await untilAllPodsRespond(cluster, 'gateway');
  await assert.rejects(sampleShop(cluster, 'gateway', 'other.example.org'), /returned error: 404/);
}
