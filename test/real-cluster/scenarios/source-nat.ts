/** `synchronizeSourceNAT` with a pod on each director. `cutPowerOfOwner` is the control without it. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { timeoutFlag, type Cluster } from '../cluster.ts';
import { listPods } from '../pods.ts';
import { untilPasses } from '../until.ts';
import {
  findOwner,
  sampleShop,
  shop,
  shopPods,
  startTraffic,
  untilAllPodsRespond,
  waitForChart,
} from './shop.ts';

export async function keepSourceNat(cluster: Cluster, test: TestContext): Promise<void> {
  await cluster.run(
    `helm upgrade lvs-operator charts/lvs-operator --namespace=lvs-system --reset-then-reuse-values ${timeoutFlag} ` +
      '--set=director.configuration.failover.synchronizeSourceNAT=true',
  );
  await waitForChart(cluster);
  await untilAllPodsRespond(cluster, 'checked');
  assert.deepEqual((await sampleShop(cluster, 'checked')).sources, [new URL(shop.checked).hostname]);
  const flows = (['checked', 'cluster'] as const).map((way) =>
    startTraffic(cluster, test, way, { connections: 8, hasNewConnections: false }),
  );
  const assertWhole = async () => {
    await Promise.all(flows.map((traffic) => traffic.flows(40)));
    for (const traffic of flows) assert.deepEqual(traffic.broken, [], traffic.summary);
  };
  await assertWhole();

  const { owner: first, standby: second } = await findOwner(cluster);
  await cluster.run(`kubectl cordon ${first.name}`);
  await untilPasses('the VIPs have moved', async () => (await findOwner(cluster)).owner === second);
  await cluster.run(`kubectl uncordon ${first.name}`);
  await assertWhole();

  const survivor = (await listPods(cluster, shopPods)).find(({ node }) => node === first.name)?.name;
  await second.run('sync');
  await second.cutPower();
  for (const traffic of flows) {
    await traffic.flows(10, survivor);
    const errors = traffic.connections.filter(({ pod }) => pod === survivor).map(({ error }) => error);
    assert.deepEqual(new Set(errors), new Set([undefined]));
  }
  await second.powerOn();
  // The next scenario kills a pod, and needs the other one to serve.
  await waitForChart(cluster);
  for (const way of ['checked', 'cluster'] as const) await untilAllPodsRespond(cluster, way);
}
