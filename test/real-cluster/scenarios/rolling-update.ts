import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { timeoutFlag, type Cluster } from '../cluster.ts';
import { listPodNames } from '../pods.ts';
import { Traffic, sample } from '../traffic.ts';
import { untilPasses } from '../until.ts';
import { shopPods, startTraffic, untilAllPodsRespond } from './shop.ts';

/** The acceptance run does this for the other ways. */
export async function updateApplication(cluster: Cluster, test: TestContext): Promise<void> {
  const oldPods = await listPodNames(cluster, shopPods);
  const traffic = startTraffic(cluster, test, 'gateway');
  await traffic.flows();
  await cluster.run('kubectl rollout restart deployment/shop');
  await cluster.waitForRollout('deployment/shop');
  await cluster.wait(`--for=delete pods ${oldPods.join(' ')}`);
  await untilAllPodsRespond(cluster, 'gateway');
  await traffic.stop();
  assert.deepEqual(traffic.failures, [], traffic.summary);
}

/** The negative control: the same client does see a loss when the only pod ends before the next one starts. */
export async function recreateApplication(cluster: Cluster, test: TestContext): Promise<void> {
  const url = 'http://192.0.2.129/';
  await cluster.run(`kubectl create deployment brittle --image=nginx
    kubectl patch deployment/brittle --patch='{"spec": {"strategy": {"type": "Recreate", "rollingUpdate": null}}}'`);
  await cluster.apply(`
    apiVersion: v1
    kind: Service
    metadata: { name: brittle, annotations: { networking.lvs-operator.io/addresses: ${new URL(url).hostname} } }
    spec:
      type: LoadBalancer
      loadBalancerClass: networking.lvs-operator.io/lvs
      selector: { app: brittle }
      ports: [{ port: 80 }]`);
  await untilPasses('the pod responds', () => sample(cluster, url));
  const traffic = new Traffic(cluster, { url });
  test.after(() => traffic.abort());
  await traffic.flows();
  await cluster.run('kubectl rollout restart deployment/brittle');
  await untilPasses('a request fails', () => traffic.failures.length > 0);
  await traffic.flows();
  await cluster.run(`kubectl delete service/brittle deployment/brittle ${timeoutFlag}`);
}
