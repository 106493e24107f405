/** For a moment of each move, no director has the VIP. Hosts that forward, as nodes do, then route its packets. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Site } from '../site/site.ts';
import { sleep } from './director-eyes.ts';
import { file, labPool, realServer, virtualService } from './director-objects.ts';

/** The error about a lost SYN may fall to the rate limit of ICMP, so a client must not repeat it. */
const beforeSecondSyn = { timeoutMs: 900 };

test('clients wait for the next master, also if that has had the VIP before', async (context) => {
  const site = await Site.layOut({
    realServers: 1,
    prepare: (host) => host.sysctl({ 'net/ipv4/ip_forward': 1 }),
  });
  context.after(() => site.remove());
  const { network, sockets } = site;
  const [vip, [server]] = [network.vip4(0), network.realServers];
  await server.prepareForDirectReturn([vip]);
  await sockets.serve(server, 'TCP', 80);
  const service = virtualService('web', vip, { forwarding: { method: 'DR' } });
  await site.start(file(labPool, service, realServer('web', server.rip4)));

  for (const move of [1, 2]) {
    await sleep(15_000);
    const [master, backup] = await site.roles();
    await master.stop();
    const asked = [];
    const timer = setInterval(() => asked.push(sockets.ask(network.client, vip, 80, beforeSecondSyn)), 40);
    await sleep(200);
    master.host.killAll('SIGTERM');
    await site.watch.untilOwned(vip, backup.host).finally(() => clearInterval(timer));
    const outcomes = new Set((await Promise.all(asked)).map(({ outcome }) => outcome));
    assert.deepEqual([...outcomes], ['answered'], `move ${move}`);
    await master.start();
  }
});
