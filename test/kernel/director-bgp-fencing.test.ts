import assert from 'node:assert/strict';
import { after, before, suite, test, type TestContext } from 'node:test';
import { directorType } from '#cluster';
import { holdConnections } from '../lab/traffic.ts';
import { BgpRig, type BgpNode } from './bgp-rig.ts';
import { sleep } from './director-eyes.ts';

/** Which directors go on announcing addresses by BGP when one cannot serve them. */

/** Of addresses that no process renews, and a moment more. */
const lifetimeMs = 75_000;

let rig: BgpRig;
let first: BgpNode;
let second: BgpNode;
before(async () => {
  rig = await BgpRig.start({ hasElection: true });
  [first, second] = rig.nodes as [BgpNode, BgpNode];
});
after(() => rig.remove());

/** Open connections and new requests notice nothing. */
async function unnoticed(t: TestContext, happening: () => Promise<void>): Promise<void> {
  const { kept, failed, failures } = await rig.during(happening);
  t.diagnostic(JSON.stringify({ kept, failed }));
  assert.deepEqual([kept.broken, failed], [0, 0], JSON.stringify({ kept, failures }));
}

suite('addresses that directors announce by BGP', () => {
  for (const index of [0, 1])
    test(`leave director ${index + 1} when its process dies, and stay at the last one`, async (t) => {
      const dying = rig.nodes[index] ?? assert.fail();
      const last = dying === first ? second : first;
      await unnoticed(t, async () => {
        await dying.director.kill();
        await sleep(10_000);
        assert.equal((await rig.ways()).length, 2, 'a restart would move nothing: the control');
        t.diagnostic(`withdrawn after ${await rig.untilRouted([last])} ms`);
        await last.director.kill();
        await sleep(lifetimeMs);
        assert.deepEqual(await rig.ways(), [last.host]);
      });
      await dying.director.start();
      await last.director.start();
      await rig.untilRouted([first, second]);
    });

  test('leave a director that alone has lost their real servers, and the others stay', async (t) => {
    for (const node of rig.nodes) {
      const other = node === first ? second : first;
      const [server = assert.fail()] = rig.network.realServers;
      await node.host.ip([`route add blackhole ${server.rip4}`]);
      t.diagnostic(`withdrawn after ${await rig.untilRouted([other], rig.singleVip)} ms`);
      assert.equal((await rig.ways()).length, 2);
      await node.host.ip([`route del blackhole ${server.rip4}`]);
      await rig.untilRouted([first, second], rig.singleVip);
    }
  });

  test('leave a director that has lost its way to all real servers', async () => {
    await first.host.ip([`link set ${first.host.inside.device} down`]);
    await rig.untilRouted([second]);
    await first.host.ip([`link set ${first.host.inside.device} up`]);
    await rig.untilRouted([first, second]);
  });

  test('stay at a director that is drained until another one works', async () => {
    const maintain = (maintenance: unknown) =>
      rig.cluster.objects.patch(directorType, first.name, { spec: { maintenance } });
    // When this test runs alone, directors have only just met.
    await sleep(10_000);
    await second.director.kill();
    await rig.untilRouted([first]);
    const job = { host: rig.vip, port: 7, connections: 10, everyMs: 500 };
    const held = await holdConnections(rig.network.client, job);
    await sleep(2000);
    await maintain({ drain: true });
    await sleep(15_000);
    assert.deepEqual(await rig.ways(), [first.host]);
    await second.director.start();
    await rig.untilRouted([second]);
    await sleep(2000);
    const { opened, broken } = await held.stop();
    assert.deepEqual([opened, broken], [10, 0]);
    await maintain(null);
    await rig.untilRouted([first, second]);
  });
});
