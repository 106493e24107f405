import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sleep } from '../../kernel/director-eyes.ts';
import { file, labPool, realServer, virtualService } from '../../kernel/director-objects.ts';
import { Site } from '../../site/site.ts';
import { countUnanswered, echoPort, type Stream } from '../../site/streams.ts';
import { runInLab } from '../../lab/host.ts';
import { until } from '../../support/until.ts';

const batches = 15;
const perBatch = 200;

test('thousands of SNAT connections to one real server survive a power cut', async (t) => {
  const site = await Site.layOut();
  await site.serveEcho();
  // This process has both ends of each connection.
  await runInLab(['prlimit', `--pid=${process.pid}`, '--nofile=20000:20000']);
  t.after(() => site.remove());
  const { client, realServers, vip4 } = site.network;
  const spec = { ports: [{ port: echoPort }], forwarding: { method: 'NAT', sourceNAT: true } };
  const manifest = file(
    labPool,
    virtualService('echo', vip4(0), spec),
    realServer('echo', realServers[0].rip4),
  );
  await site.start(manifest, { synchronizeSourceNAT: true });
  const streams: Stream[] = [];
  for (let batch = 1; batch <= batches; batch++) {
    // Every batch uses the same client ports.
    const from = `192.0.2.${200 + batch}`;
    await client.ip([`addr add ${from}/24 dev eth0`]);
    streams.push(...(await site.open(vip4(0), perBatch, (index) => ({ from, fromPort: 20_000 + index }))));
  }
  for (const stream of streams) stream.send('wait');
  await until('the server has the requests', () => site.echo.waiting === streams.length);
  await sleep(5000);
  const [master] = await site.roles();
  await site.network.unplug(master.host);
  site.echo.respond();
  await site.cutPower(master);
  const lost = await countUnanswered(streams);
  console.log(`measured: ${lost} of ${streams.length} connections lost`);
  assert.deepEqual([lost, site.echo.strays], [0, []]);
});
