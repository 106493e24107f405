/** The repair of a DR server's route cuts its connections, so it must not mistake a takeover for a broken route. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { clusterPool, file, objectText, realServer, virtualService } from '../kernel/director-objects.ts';
import { Site } from '../site/site.ts';
import { countLost, echoPort } from '../site/streams.ts';

test('a restarted backup keeps the DR connections if its probe for the VIP outlasts the takeover', async (context) => {
  const site = await Site.layOut({ directors: 2, realServers: 2 });
  context.after(async () => {
    await Promise.all(site.directors.map((director) => director.stop()));
    await site.remove();
  });
  const { realServers, vip4 } = site.network;
  const vip = vip4(0);
  for (const server of realServers) await server.prepareForDirectReturn([vip]);
  await site.serveEcho();
  const rips = realServers.map(({ rip4 }) => rip4);
  await site.start(
    file(
      objectText('AddressPool', 'lab', { ...clusterPool, addresses: [vip], announce: { l2: {} } }),
      virtualService('echo', vip, { ports: [{ port: echoPort }], forwarding: { method: 'DR' } }),
      realServer('echo', rips),
    ),
    { gatewayAddresses: [] },
  );
  await sleep(20_000);
  const [master, backup] = await site.roles();
  await site.restart(backup);
  await sleep(20_000);
  const streams = await site.open(vip, 4);
  await site.untilKnown(backup, streams);

  // A resolution ends within milliseconds of a drift check. This one lasts beyond the next, so that chance has no part.
  await backup.host.sysctl({ 'net/ipv4/neigh/eth0/retrans_time_ms': 1400 });
  const from = backup.log.length;
  await site.cutPower(master);
  await backup.waitForLog(/has the virtual addresses now/, { from });
  // The backup's own last probe begins now in only some failovers.
  await backup.host.run(['ip', 'neighbour', 'delete', vip, 'dev', 'eth0']);
  await backup.host.ip([`neighbour replace ${vip} dev eth0 use`]);
  await sleep(10_000);
  assert.equal(await countLost(streams), 0);
});
