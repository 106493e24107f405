import assert from 'node:assert/strict';
import { after, before, suite, test } from 'node:test';
import { readDirectorStatus } from '#api';
import { directorType } from '#cluster';
import { until } from '../support/until.ts';
import { BgpRig } from './bgp-rig.ts';
import { holdConnections } from '../lab/traffic.ts';
import { sleep } from './director-eyes.ts';

/** What clients notice when routers lead them to other directors, without the relay. */

let rig: BgpRig;
before(async () => {
  rig = await BgpRig.start({ hasElection: false, relay: 'Off' });
});
after(() => rig.remove());

async function drained() {
  const { status } = await rig.cluster.objects.get(directorType, 'n1');
  const { conditions } = readDirectorStatus({ status: status as Record<string, unknown> });
  return conditions.find(({ type }) => type === 'Drained');
}

const untilDrained = () =>
  until('it says that it can be turned off', async () => (await drained())?.status === 'True');

suite('addresses that directors announce by BGP', () => {
  const maintain = (maintenance: unknown) =>
    rig.cluster.objects.patch(directorType, 'n1', { spec: { maintenance } });

  test('are withdrawn by a director that is drained, and no client notices', async (t) => {
    const [, second = assert.fail()] = rig.nodes;
    const { kept, failed } = await rig.during(async () => {
      await maintain({ drain: true, reason: 'new disks' });
      t.diagnostic(`withdrawn after ${await rig.untilRouted([second])} ms`);
      await untilDrained();
    });
    t.diagnostic(JSON.stringify({ kept, failed }));
    assert.deepEqual([kept.broken, failed], [0, 0]);
  });

  test('are announced again when it comes back, and no client notices', async (t) => {
    const { kept, failed } = await rig.during(async () => {
      await maintain(null);
      await rig.untilRouted(rig.nodes);
    });
    t.diagnostic(JSON.stringify({ kept, failed }));
    assert.deepEqual([kept.broken, failed], [0, 0]);
  });

  test('do not hold up a drain although the kernel still lists connections that routers have led elsewhere', async (t) => {
    const [first = assert.fail()] = rig.nodes;
    const job = { host: rig.controlVip, port: 7, connections: 20, everyMs: 500 };
    const held = await holdConnections(rig.network.client, job);
    await sleep(2000);
    await maintain({ drain: true });
    await untilDrained();
    const listed = (await first.host.check(['ipvsadm', '-Lnc'])).match(/ESTABLISHED/g)?.length ?? 0;
    t.diagnostic(`listed: ${listed}`);
    assert.ok(listed > 0, 'the control: the kernel would list them for 15 minutes');
    await held.stop();
    await maintain(null);
    await rig.untilRouted(rig.nodes);
  });

  test('do hold up a drain while a static route leads clients there, and it says so', async () => {
    const [first = assert.fail()] = rig.nodes;
    const { client } = rig.network;
    await client.ip([`route add ${rig.controlVip} via ${first.host.uplink.ip4} metric 1`]);
    const held = await holdConnections(client, {
      host: rig.controlVip,
      port: 7,
      connections: 2,
      everyMs: 500,
    });
    await maintain({ drain: true });
    await until('it says why it waits', async () =>
      /connections are left .* Routers still send clients here/.test((await drained())?.message ?? ''),
    );
    assert.equal((await drained())?.status, 'False');
    assert.equal((await held.stop()).broken, 0);
    await client.ip([`route del ${rig.controlVip} via ${first.host.uplink.ip4} metric 1`]);
    await untilDrained();
    await maintain(null);
    await rig.untilRouted(rig.nodes);
  });

  test('lead past a director without power, and open connections go on', async (t) => {
    const [first = assert.fail(), second = assert.fail()] = rig.nodes;
    const { kept, control } = await rig.during(async () => {
      await rig.network.unplug(second.host);
      t.diagnostic(`withdrawn after ${await rig.untilRouted([first])} ms`);
    }, [rig.vip, rig.controlVip]);
    t.diagnostic(JSON.stringify({ kept, control }));
    assert.equal(kept.broken, 0);
    assert.ok(control !== undefined && control.broken > 0, 'the control: with another scheduler they end');
    await rig.network.plugIn(second.host);
    await rig.untilRouted(rig.nodes);
  });
});
