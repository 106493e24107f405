import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, suite, test } from 'node:test';
import type { LabDirector } from '../lab/director-process.ts';
import type { DirectorHost, LabNetwork } from '../lab/network.ts';
import { LabSockets } from '../lab/sockets.ts';
import { holdConnections, startServers } from '../lab/traffic.ts';
import { until } from '../support/until.ts';
import { readStatus, sleep } from './director-eyes.ts';
import { clusterPool, file, labPool, objectText, realServer, virtualService } from './director-objects.ts';
import { AddressWatch, countKnownConnections, layOutPair, startPair } from './director-pair.ts';

/** Which open connections survive that the addresses move: the table of docs/reference/failover.md. */

const connections = 5;
const ways = [
  { name: 'nat', family: 'vip4', forwarding: { method: 'NAT' } },
  { name: 'source-nat', family: 'vip4', forwarding: { method: 'NAT', sourceNAT: true } },
  { name: 'source-nat6', family: 'vip6', forwarding: { method: 'NAT', sourceNAT: true } },
  { name: 'dr', family: 'vip4', forwarding: { method: 'DR' } },
  { name: 'tun', family: 'vip4', forwarding: { method: 'TUN' } },
  {
    name: 'source-nat-together',
    family: 'vip4',
    forwarding: { method: 'NAT', sourceNAT: true },
    portGrouping: 'Together',
  },
] as const;
/** Of each service: one that says who answers, and ends a connection when its client does. */
const greetingPort = 8;
const datagramVip = (): string => network.vip4(20);
/** On another interface than where directors speak to each other. The second real server is its client. */
const inside = { name: 'source-nat-inside', vip: '198.51.100.200' } as const;

const vipOf = (index: number): string => network[ways[index]?.family ?? 'vip4'](index);

let network: LabNetwork;
let directors: readonly LabDirector[];
let watch: AddressWatch;
const sockets = new LabSockets();

before(async () => {
  // A connection can be two moves away from the director that knows it.
  network = await layOutPair(2, 3);
  watch = new AddressWatch(network);
  // Servers of DR and TUN have their address themselves.
  for (const server of network.realServers)
    await server.prepareForTunnel([vipOf(3), vipOf(4)], { type: 'IPIP' });
  await startServers(network.realServers, { echo: [7] });
  for (const server of network.realServers) {
    await sockets.serve(server, 'TCP', greetingPort);
    await sockets.serve(server, 'UDP', greetingPort);
  }
  const ports = [
    { name: 'echo', port: 7 },
    { name: 'greeting', port: greetingPort },
  ];
  const objects = ways.flatMap(({ name, family, ...way }, index) => [
    virtualService(name, vipOf(index), { ports, ...way }),
    objectText('RealServer', name, {
      virtualServiceRef: { name },
      addresses: network.realServers.map(({ rip4, rip6 }) => (family === 'vip4' ? rip4 : rip6)),
    }),
  ]);
  const datagrams = [
    virtualService('datagrams', datagramVip(), {
      ports: [{ port: greetingPort, protocol: 'UDP' }],
      forwarding: { method: 'NAT', sourceNAT: true },
    }),
    ...network.realServers.map(({ rip4 }) => realServer('datagrams', rip4)),
  ];
  const ofInside = [
    objectText('AddressPool', 'inside', { ...clusterPool, addresses: [inside.vip] }),
    virtualService(inside.name, inside.vip, { ports, forwarding: { method: 'NAT', sourceNAT: true } }),
    realServer(inside.name, network.realServers[0]?.rip4 ?? ''),
  ];
  const manifest = file(labPool, ...objects, ...datagrams, ...ofInside);
  directors = await startPair(network, { 'all.yaml': manifest });
});
after(async () => {
  watch.close();
  sockets.close();
  await network.remove();
});

/** Broken connections by the name of their service. */
async function brokenDuring(
  happening: (owner: DirectorHost) => Promise<void>,
): Promise<Record<string, number>> {
  const owner = await watch.untilOwned(network.vip4(0));
  const job = { port: 7, connections, everyMs: 500 };
  const held = await Promise.all([
    ...ways.map((_, index) => holdConnections(network.client, { ...job, host: vipOf(index) })),
    holdConnections(network.realServers[1] ?? assert.fail(), { ...job, host: inside.vip }),
  ]);
  await sleep(6000);
  await happening(owner);
  await sleep(6000);
  const counts = await Promise.all(held.map((one) => one.stop()));
  assert.ok(counts.every(({ opened }) => opened === connections));
  return Object.fromEntries([...ways, inside].map(({ name }, index) => [name, counts[index]?.broken ?? -1]));
}

/** Waits until another director has the addresses, and this one has not. */
async function untilMoved(owner: DirectorHost): Promise<DirectorHost> {
  await until('another director has the addresses', () => {
    const owners = watch.owners(vipOf(0));
    return owners.length === 1 && owners[0] !== owner;
  });
  return watch.untilOwned(vipOf(0));
}

/** As the replacement of the owner's pod does. */
async function move(): Promise<void> {
  const owner = await watch.untilOwned(vipOf(0));
  const { stateDirectory } = directorOn(owner);
  process.kill(Number(readFileSync(join(stateDirectory, 'keepalived.pid'), 'utf8')), 'SIGTERM');
  await untilMoved(owner);
}

const directorOn = (host: DirectorHost): LabDirector =>
  directors.find((director) => director.host === host) ?? assert.fail();

suite('open connections', () => {
  test('are known to each director, which says how many', async () => {
    await watch.untilOwned(vipOf(0));
    assert.deepEqual(await countKnownConnections(network), [0, 0, 0]);
    const job = { host: vipOf(0), port: 7, connections: 20, everyMs: 500 };
    const held = await holdConnections(network.client, job);
    await sleep(6000);
    assert.deepEqual(await countKnownConnections(network), [20, 20, 20]);
    await until('their statuses say so', () =>
      directors.every((director) => readStatus(director).sharedConnections === 20),
    );
    await held.stop();
  });

  test('survive that the process of the owner dies, and then a planned move', async (t) => {
    const broken = await brokenDuring(async (owner) => {
      await directorOn(owner).kill();
      const next = await untilMoved(owner);
      await sleep(5000);
      await move();
      await directorOn(owner).start();
      assert.notEqual(await watch.untilOwned(vipOf(0)), next);
    });
    t.diagnostic(JSON.stringify(broken));
    for (const { name } of [...ways, inside]) assert.equal(broken[name], 0, name);
  });

  test('end in peace when the first that a client says after a planned move is that it ends', async (t) => {
    await watch.untilOwned(vipOf(0));
    await sleep(2000);
    const held = await Promise.all(
      ways.flatMap((way, index) =>
        Array.from({ length: connections }, async () => ({
          name: way.name,
          ...(await sockets.hold(network.client, vipOf(index), greetingPort)),
        })),
      ),
    );
    assert.ok(held.every(({ outcome }) => outcome === 'answered'));
    await sleep(6000);
    await move();
    await sleep(2000);
    const ends = await Promise.all(
      held.map(async ({ name, socket }) => {
        const end = Promise.race([
          once(socket, 'end').then(() => 'ended'),
          once(socket, 'close').then(() => 'reset'),
          sleep(20_000).then(() => 'no answer'),
        ]).catch((error: NodeJS.ErrnoException) => error.code ?? error.message);
        socket.resume().end();
        return `${name}: ${await end}`;
      }),
    );
    t.diagnostic([...new Set(ends)].join(', '));
    assert.deepEqual(new Set(ends), new Set(ways.map(({ name }) => `${name}: ended`)));
  });

  test('by UDP with sourceNAT go on at the same real server, which sees another address of the client', async () => {
    const clients = await Promise.all(
      Array.from({ length: 10 }, () => sockets.openDatagramClient(network.client, datagramVip())),
    );
    const ask = () => Promise.all(clients.map((client) => client.ask(greetingPort)));
    for (let round = 0; round < 5; round++) await ask();
    const before = await ask();
    assert.equal(new Set(before.map(({ server }) => server)).size, 2);
    await sleep(6000);
    await move();
    const after = await ask();
    assert.deepEqual(
      after.map(({ server }) => server),
      before.map(({ server }) => server),
    );
    assert.notEqual(after[0]?.seen, before[0]?.seen);
    for (const client of clients) client.close();
  });

  test('survive a power cut, except connections of pods (sourceNAT), whose clients are told: the control', async (t) => {
    let cut: DirectorHost | undefined;
    const broken = await brokenDuring(async (owner) => {
      cut = owner;
      await network.unplug(owner);
      // Until each director has missed it, and the client has tried again.
      await sleep(20_000);
    });
    if (cut !== undefined) await network.plugIn(cut);
    t.diagnostic(JSON.stringify(broken));
    for (const { name } of [...ways, inside])
      assert.equal(broken[name], name.startsWith('source-nat') ? connections : 0, name);
  });

  test('leave no policy rule on a host after cleanup', async () => {
    const [director] = directors;
    assert.ok(director);
    const rules = async (family: string) =>
      (await director.host.check(['ip', family, 'rule'])).split('\n')[0];
    await until('there are some: the control', async () => (await rules('-4'))?.includes('fwmark') === true);
    await director.kill();
    const { code, stderr } = await director.command(['cleanup', '--state-dir', director.stateDirectory]);
    assert.equal(code, 0, stderr);
    for (const family of ['-4', '-6'])
      assert.match((await rules(family)) ?? '', /^0:\s+from all lookup local/);
  });
});
