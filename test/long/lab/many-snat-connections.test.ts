import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sleep } from '../../kernel/director-eyes.ts';
import { file, labPool, realServer, virtualService } from '../../kernel/director-objects.ts';
import { countUnanswered, echoPort, SyncRig, type Stream } from '../../kernel/sync-rig.ts';
import { runInLab } from '../../lab/host.ts';
import { until } from '../../support/until.ts';

const batches = 15;
const perBatch = 200;

test('thousands of SNAT connections to one real server survive a power cut', async (t) => {
  const rig = await SyncRig.layOut(async () => {});
  // This process has both ends of each connection.
  await runInLab(['prlimit', `--pid=${process.pid}`, '--nofile=20000:20000']);
  t.after(() => rig.remove());
  const { client, realServers, vip4 } = rig.network;
  const spec = { ports: [{ port: echoPort }], forwarding: { method: 'NAT', sourceNAT: true } };
  const manifest = file(
    labPool,
    virtualService('echo', vip4(0), spec),
    realServer('echo', realServers[0].rip4),
  );
  await rig.start(manifest, { synchronizeSourceNAT: true });
  const streams: Stream[] = [];
  for (let batch = 1; batch <= batches; batch++) {
    // Every batch uses the same client ports.
    const from = `192.0.2.${200 + batch}`;
    await client.ip([`addr add ${from}/24 dev eth0`]);
    streams.push(...(await rig.open(vip4(0), perBatch, (index) => ({ from, fromPort: 20_000 + index }))));
  }
  for (const stream of streams) stream.send('wait');
  await until('the server has the requests', () => rig.waiting === streams.length);
  await sleep(5000);
  const [master] = await rig.roles();
  await rig.network.unplug(master.host);
  rig.respond();
  await rig.cutPower(master);
  const lost = await countUnanswered(streams);
  console.log(`measured: ${lost} of ${streams.length} connections lost`);
  assert.deepEqual([lost, rig.strays], [0, []]);
});
