import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import type { Cluster } from '../cluster.ts';
import { listPods } from '../pods.ts';
import { untilPasses } from '../until.ts';
import { findOwner, shopPods, startTraffic, untilAllPodsRespond } from './shop.ts';

/** The workers can end with their master before their own signal. */
const killNginx = 'kill -9 $(grep -lx nginx /proc/[0-9]*/comm | cut -d/ -f3) || true';

/** The second kill of a pod leaves it in CrashLoopBackOff. `Local` has no NAT, so it is the negative control. */
export async function crashPods(cluster: Cluster, test: TestContext): Promise<void> {
  const { owner, standby } = await findOwner(cluster);
  const [plain, checked, local] = (['cluster', 'checked', 'local'] as const).map((way) =>
    startTraffic(cluster, test, way, { perSecond: 4 }),
  );
  await Promise.all([plain, checked, local].map((traffic) => traffic.flows()));
  for (const node of [owner, owner, standby, standby]) {
    const findPod = async () => (await listPods(cluster, shopPods)).find((pod) => pod.node === node.name);
    const { name, restarts } = await findPod();
    await node.run(killNginx);
    await untilPasses(`${name} is back`, async () => {
      const pod = await findPod();
      return pod.isReady && pod.restarts > restarts;
    });
    const firsts = [plain, checked].map((traffic) => [traffic, traffic.requests.length] as const);
    await untilPasses(`${name} serves`, () =>
      firsts.every(([{ requests }, first]) => requests.slice(first).some(({ pod }) => pod === name)),
    );
  }
  await Promise.all([plain, checked, local].map((traffic) => traffic.stop()));
  for (const { failures, summary } of [plain, checked])
    assert.ok(!failures.includes('ECONNREFUSED'), summary);
  assert.ok(local.failures.includes('ECONNREFUSED'), local.summary);
  await untilAllPodsRespond(cluster, 'local');
}
