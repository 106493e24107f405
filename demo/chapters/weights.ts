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
  const [, , slow] = pods;
  chapter('A pod is slow, and its weight follows');
  say(`${slow.name} now needs ${slowMs} ms for a request, and the others ${serviceMs} ms. Clients send`);
  say(`${perSecond} requests a second. For comparison, the weight policy is off at first.`);
  say(`Each row has the pods' weights, and what the clients measured in ${rowSeconds} s.\n`);
  slow.worker.setServiceMs(slowMs);
  await web.setWeightPolicy('Static');
  const load = await LabLoad.start(network.client, { host: web.vip, port: 80, perSecond });
  const measure = async (policy: string, rows: number): Promise<LoadCounts> => {
    await sleep(rowSeconds * 1000);
    const counts = await load.take();
    const share = Math.round((100 * (counts.byServer[slow.host.name] ?? 0)) / counts.answered);
    const weights = (await web.readWeights()).join(' ');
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
  const [ofFast = 0, , ofSlow = 0] = await web.readWeights();
  say();
  observe(
    `${slow.name} has the weight ${ofSlow}. The mean latency went from ${before.meanMs} ms to ${after.meanMs} ms.`,
    ofSlow < ofFast,
  );
  if (after.meanMs >= before.meanMs)
    say('The latency has not fallen. Other load on this machine can cause that.');
  await load.stop();
  slow.worker.setServiceMs(serviceMs);
}
