/** With `firewall: Report`, the rules that the guide lists are all that a pair of directors needs. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { LabDirector } from '../lab/director-process.ts';
import { holdConnections, startServers } from '../lab/traffic.ts';
import { LabSockets } from '../lab/sockets.ts';
import { until } from '../support/until.ts';
import { configFlags, readStatus, sleep } from './director-eyes.ts';
import { file, labPool, realServer, virtualService } from './director-objects.ts';
import { AddressWatch, layOutPair, pairGateway } from './director-pair.ts';

const [, guide] = /## Manage the firewall yourself[^]*?```text\n([^]*?)```/.exec(
  readFileSync('docs/guides/firewalls.md', 'utf8'),
);

test('a firewall that its owner manages stays closed until the rules of the guide open it', async (context) => {
  const network = await layOutPair(1);
  const {
    client,
    directors,
    realServers: [server],
  } = network;
  const [sockets, watch] = [new LabSockets(), new AddressWatch(network)];
  context.after(async () => {
    sockets.close();
    watch.close();
    await network.remove();
  });
  const forwardings = [{ method: 'NAT' }, { method: 'DR' }, { sourceNAT: true }];
  const vips = forwardings.map((_, index) => network.vip4(index));
  const outsider = '192.0.2.90';
  await client.ip([`addr add ${outsider}/24 dev eth0`]);
  await server.prepareForDirectReturn([vips[1]]);
  await startServers([server], { echo: [80] });
  const services = forwardings.flatMap((forwarding, index) => [
    virtualService(`web${index}`, vips[index], {
      forwarding,
      sourceRanges: [`${client.ip4}/32`],
      healthCheck: { tcp: {} },
    }),
    realServer(`web${index}`, server.rip4),
  ]);
  const failover = {
    directors: directors.map(({ uplink }) => uplink.ip4),
    gatewayAddresses: [pairGateway],
    synchronizeSourceNAT: true,
  };
  const flags = configFlags({ firewall: 'Report', failover });
  const pair = directors.map(
    (host) => new LabDirector(host, { 'all.yaml': file(labPool, ...services) }, flags),
  );
  const onBoth = async (script: string) => {
    for (const [index, host] of directors.entries())
      await host.check(['sh', '-ec', script.replaceAll('192.0.2.2', `192.0.2.${2 - index}`)]);
  };
  const ask = (port: number, from = client.ip4) =>
    Promise.all(
      vips.map(async (vip) => (await sockets.ask(client, vip, port, { from, text: 'echo\n' })).outcome),
    );

  await onBoth('for chain in INPUT FORWARD OUTPUT; do iptables -P $chain DROP; done');
  await Promise.all(pair.map((director) => director.start()));
  await until('both are masters, because no advert passes', () => watch.owners(vips[0]).length === 2);
  assert.deepEqual(await ask(80), Array(3).fill('timeout'));
  assert.equal(readStatus(pair[0]).problems.filter(({ reason }) => reason === 'FirewallClosed').length, 3);

  await onBoth(guide);
  const master = await watch.untilOwned(vips[0]);
  const listProblems = () =>
    pair.map(readStatus).flatMap(({ problems, failing }) => [...problems, ...failing]);
  await until('nothing is reported', () => listProblems().length === 0, {
    seen: () => JSON.stringify(listProblems()),
  });
  await sleep(20_000);
  assert.deepEqual(await ask(80), Array(3).fill('server1 echo'));
  assert.deepEqual(await ask(80, outsider), Array(3).fill('ECONNREFUSED'));
  await sockets.serve(master, 'TCP', 22);
  await onBoth('iptables -A INPUT -p tcp --dport 22 -j ACCEPT');
  assert.deepEqual(await ask(22), Array(3).fill('ECONNREFUSED'));

  const held = await Promise.all(
    vips.map((host) =>
      holdConnections(client, { host, port: 80, connections: 4, everyMs: 500, longestMs: 120_000 }),
    ),
  );
  await sleep(10_000);
  await network.unplug(await watch.untilOwned(vips[0]));
  await sleep(30_000);
  assert.deepEqual(await ask(80), Array(3).fill('server1 echo'));
  for (const connections of held) assert.equal((await connections.stop()).broken, 0);
});
