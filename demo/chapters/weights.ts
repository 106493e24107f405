import { setTimeout as sleep } from 'node:timers/promises';
import { LabLoad, type LoadCounts } from '../../test/lab/load.ts';
import { chapter, observe, say, showRow } from '../screen.ts';
import { serviceMs, type Stage } from '../stage.ts';
import type { Web } from '../web.ts';

const slowMs = 120;
const perSecond = 30;
const rowSeconds = 8;
const widths = [18, 14, 10, 10, 10];

export async function slowDown({ network, pods }: Stage, web: Web): Promise<void> {
  const [fast, , slow] = pods;
  chapter('A pod is slow, and its weight follows');
  say(`${slow.name} now needs ${slowMs} ms for a request, and the others ${serviceMs} ms. Clients send`);
  say(`${perSecond} requests a second. For comparison, the weight policy is off at first.`);
  say(`Each row has the kernel's weights, and what the clients measured in ${rowSeconds} s.\n`);
  slow.worker.setServiceMs(slowMs);
  await web.setWeightPolicy('Static');
  const load = await LabLoad.start(network.client, { host: web.vip, port: 80, perSecond });
  const measure = async (policy: string, rows: number): Promise<LoadCounts> => {
    await sleep(rowSeconds * 1000);
    const counts = await load.take();
    const share = Math.round((100 * (counts.byServer[slow.host.name] ?? 0)) / counts.answered);
    const weights = pods.map((pod) => web.weightOf(pod)).join(' ');
    showRow(
      widths,
      policy,
      weights,
      `${share} %`,
      `${counts.meanMs} ms`,
      `${counts.p99Ms} ms`,
      counts.failed,
    );
    return rows > 1 ? measure(policy, rows - 1) : counts;
  };

  showRow(widths, 'POLICY', 'WEIGHTS', `TO ${slow.name}`, 'MEAN', 'P99', 'FAILED');
  const before = await measure('Static', 2);
  await web.setWeightPolicy('CapacityEstimate');
  const after = await measure('CapacityEstimate', 5);
  say();
  observe(
    `${slow.name} has the weight ${web.weightOf(slow)}. The mean latency went from ${before.meanMs} ms to ${after.meanMs} ms.`,
    web.weightOf(slow) < web.weightOf(fast),
  );
  if (after.meanMs >= before.meanMs)
    say('The latency has not fallen. Other load on this machine can cause that.');
  say('wlc counts the connections of the last two minutes, so for that long the pod');
  say('may get less than its weight suggests.');
  await load.stop();
  slow.worker.setServiceMs(serviceMs);
}
