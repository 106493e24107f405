import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, suite, test } from 'node:test';
import { until } from '../support/until.ts';
import { sleep, syncWarning } from './director-eyes.ts';
import { file, labPool, realServer, virtualService } from './director-objects.ts';
import { iptables } from './planned-move.ts';
import { addFirewall } from '../site/set-ups.ts';
import { Site } from '../site/site.ts';
import { countLost, countUnanswered, echoPort, type Stream } from '../site/streams.ts';

/** `failover.synchronizeSourceNAT`, on hosts with a firewall. The tests build on each other. */

const secondClient = '192.0.2.201';
let site: Site;
let vips: readonly string[];
let streams: readonly Stream[];

before(async () => {
  site = await Site.layOut({ prepare: addFirewall });
  await site.serveEcho();
  const { network } = site;
  await network.client.ip([`addr add ${secondClient}/24 dev eth0`]);
  const [server] = network.realServers;
  const spec = { ports: [{ name: 'echo', port: echoPort }], forwarding: { method: 'NAT', sourceNAT: true } };
  vips = [network.vip4(0), network.vip6(0), network.vip4(1)];
  const manifest = file(
    labPool,
    virtualService('four', vips[0], spec),
    realServer('four', server.rip4),
    virtualService('six', vips[1], spec),
    realServer('six', server.rip6),
    virtualService('marked', vips[2], { ...spec, portGrouping: 'Together' }),
    realServer('marked', server.rip4),
  );
  await site.start(manifest, { synchronizeSourceNAT: true });
});
after(() => site.remove());

suite('connections with SNAT', () => {
  test('survive a power cut, with requests in flight and with equal client ports', async () => {
    const { client } = site.network;
    const colliding = (index: number) => ({
      from: index % 2 === 0 ? client.ip4 : secondClient,
      fromPort: 20_000 + Math.floor(index / 2),
    });
    streams = [
      ...(await site.open(vips[0], 160, colliding)),
      ...(await site.open(vips[1], 20)),
      ...(await site.open(vips[2], 20)),
    ];
    assert.deepEqual(site.echo.sources, new Set(vips));
    const [waiting, sending] = [0, 1].map((kind) => streams.filter((_, index) => index % 3 === kind));
    for (const stream of waiting) stream.send('wait');
    await until('the server has the requests', () => site.echo.waiting === waiting.length);
    await sleep(5000);
    const [master] = await site.roles();
    await site.network.unplug(master.host);
    site.echo.respond();
    for (const stream of sending) stream.send();
    await site.cutPower(master);
    // The clients that wait send nothing more, so only the server's retransmissions can reach them.
    const lost = [await countUnanswered(streams), await countLost(streams)];
    assert.deepEqual([lost, site.echo.strays], [[0, 0], []]);
  });

  test('survive the next power cut too, although they were idle while the first director booted', async () => {
    const [master, backup] = await site.roles();
    await site.boot(backup);
    await site.untilKnown(backup, streams);
    await sleep(5000);
    await site.cutPower(master);
    assert.deepEqual([await countLost(streams), site.echo.strays], [0, []]);
    await site.boot(master);
    await site.untilKnown(master, streams);
    await sleep(5000);
  });

  test('survive a planned move, however young they are', async () => {
    const [master, backup] = await site.roles();
    const young = await site.open(vips[0], 10);
    process.kill(Number(readFileSync(join(master.stateDirectory, 'keepalived.pid'), 'utf8')), 'SIGTERM');
    await until('the VIPs have moved', () => site.holds(backup) && !site.holds(master));
    assert.deepEqual([await countLost([...young, ...streams]), site.echo.strays], [0, []]);
    assert.deepEqual(site.directors.map(syncWarning), [undefined, undefined]);
  });

  test('go on after the pod of the master is replaced, although its director has never seen them', async () => {
    const [master, backup] = await site.roles();
    await master.stop();
    const unseen = await site.open(vips[0], 10);
    master.host.killAll('SIGTERM');
    await until('the VIPs have moved', () => site.holds(backup) && !site.holds(master));
    const lost = countLost(unseen);
    await site.restart(master);
    assert.deepEqual([await lost, site.echo.strays], [0, []]);
    await sleep(15_000);
  });

  test('are reset if their SNAT state is blocked, which the backup reports: the control', async () => {
    const [master, backup] = await site.roles();
    await iptables(backup.host, '-I INPUT -p udp --dport 8847 -j DROP');
    const unknown = await site.open(vips[0], 20);
    await until('the backup warns', () => syncWarning(backup)?.includes('UDP port 8847') === true);
    await site.cutPower(master);
    assert.equal(await countLost(unknown), unknown.length);
    assert.deepEqual(new Set(unknown.map(({ error }) => error)), new Set(['ECONNRESET']));
    assert.deepEqual(site.echo.strays, []);
  });
});
