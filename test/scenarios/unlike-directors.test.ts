import assert from 'node:assert/strict';
import { it } from 'node:test';
import { runHistory } from '../histories/run-history.ts';
import { conditionOf, configFlags, sleep } from '../kernel/director-eyes.ts';
import { clusterPool, file, objectText, realServer, virtualService } from '../kernel/director-objects.ts';
import { layOutPair } from '../kernel/director-pair.ts';
import { LabDirector } from '../lab/director-process.ts';

it('the VIPs stay with the directors that have their network, and return to them', () =>
  runHistory({
    setUp: { directors: 3, forwarding: 'sourceNAT', announce: 'L2', uplinks: 2, outsider: 3 },
    steps: [
      [{ begin: 'director 2 drained' }],
      [{ begin: 'director 1 drained' }],
      [{ end: 'director 2 drained' }],
      [{ pools: { isRenamed: true, hasOtherRanges: true } }],
    ],
  }));

for (const [priorities, expected] of [
  [[150, 100], 0],
  [[100, 100], 1],
] as const)
  it(`with the priorities ${priorities.join(' and ')}, the VIP of the second director's subnet is on director ${expected + 1}`, async (context) => {
    const network = await layOutPair(1);
    const vip = '198.18.0.10';
    await network.directors[1].ip(['address add 198.18.0.2/24 dev eth0']);
    await network.directors[0].ip([`route replace default via ${network.client.ip4}`]);
    const pool = objectText('AddressPool', 'lab', { ...clusterPool, addresses: [vip], announce: { l2: {} } });
    const manifest = file(
      pool,
      virtualService('web', vip, { forwarding: { sourceNAT: true } }),
      realServer('web', '198.51.100.11'),
    );
    const directors = network.directors.map((host, index) => {
      const failover = {
        directors: ['192.0.2.1', '192.0.2.2'],
        priority: priorities[index],
        preemptDelaySeconds: 5,
      };
      return new LabDirector(host, { 'all.yaml': manifest }, configFlags({ failover }));
    });
    context.after(async () => {
      await Promise.all(directors.map((one) => one.stop()));
      await network.remove();
    });
    for (const director of directors) await director.start();
    await sleep(20_000);
    const holds = () => directors.map((one) => conditionOf(one, 'Owner').startsWith('True'));
    for (let second = 0; second < 10; second++) {
      assert.deepEqual(holds(), [expected === 0, expected === 1]);
      await sleep(1000);
    }
  });
