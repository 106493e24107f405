import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { timeoutFlag, type Cluster } from '../cluster.ts';
import { listPods } from '../pods.ts';
import { untilPasses } from '../until.ts';
import { sampleShop, waitForChart } from './shop.ts';

const controllers = '--namespace=lvs-system --selector=app.kubernetes.io/component=controller';

/** A drain puts both controllers on one node, which then loses power. */
export async function loseControllers(cluster: Cluster, test: TestContext): Promise<void> {
  const [survivor, lost] = cluster.nodes;
  await waitForChart(cluster);
  await cluster.run(
    `kubectl drain ${survivor.name} --ignore-daemonsets --delete-emptydir-data --force ${timeoutFlag}`,
  );
  await cluster.waitForRollout('--namespace=lvs-system deployment');
  await cluster.run(`kubectl uncordon ${survivor.name}`);
  assert.deepEqual(
    (await listPods(cluster, controllers)).map(({ node }) => node),
    [lost.name, lost.name],
  );
  await lost.run('sync');
  await lost.cutPower();
  const taint = await untilPasses('Kubernetes has noticed', async () =>
    (await cluster.get(`node/${lost.name}`)).spec.taints?.find(({ effect }) => effect === 'NoExecute'),
  );
  const seconds = await untilPasses('a new controller leads', async () => {
    const { spec } = await cluster.get('--namespace=lvs-system lease/lvs-operator-controller');
    const passedMs = Date.parse(spec.acquireTime) - Date.parse(taint.timeAdded);
    return passedMs > 0 && passedMs / 1000;
  });
  test.diagnostic(`a controller leads ${seconds} s after the taint`);
  assert.ok(seconds < 300, 'Kubernetes has not waited for its default');
  await cluster.run('kubectl delete pods --selector=app=shop --force --wait=false');
  await untilPasses('new pods are served', () => sampleShop(cluster, 'cluster'));
  await lost.powerOn();
}
