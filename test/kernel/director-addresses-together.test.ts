import assert from 'node:assert/strict';
import type { Socket } from 'node:net';
import { after, before, describe, it } from 'node:test';
import { LabDirector } from '../lab/director-process.ts';
import { layOutNetwork, type LabNetwork } from '../lab/network.ts';
import { LabSockets } from '../lab/sockets.ts';
import { until } from '../support/until.ts';
import { Eyes, sleep } from './director-eyes.ts';
import { labPool, realServer, virtualService } from './director-objects.ts';

/** One service on several addresses, and clients that change between them. */

const port = 38_412;
const rips = ['198.51.100.11', '198.51.100.12'] as const;
const clients = [201, 202, 203, 204, 205].map((last) => `192.0.2.${last}`);

let network: LabNetwork;
let sockets: LabSockets;
let director: LabDirector;
let eyes: Eyes;
/** What each server has read from its associations. */
const heard = new Map<string, string>();

before(async () => {
  network = await layOutNetwork({ realServers: 2 });
  sockets = new LabSockets();
  for (const server of network.realServers) {
    await server.prepareForDirectReturn([network.vip4(0), network.vip4(1)]);
    await sockets.serve(server, 'SCTP', port, {
      onConnection: (socket) => {
        socket.write(`${server.name} sees you\n`);
        socket.on('error', () => {});
        socket.on('data', (bytes) => heard.set(server.name, (heard.get(server.name) ?? '') + String(bytes)));
      },
    });
  }
  await network.client.ip(clients.map((address) => `addr add ${address}/24 dev eth0`));
  director = new LabDirector(network.director, { 'pool.yaml': labPool });
  await director.start();
  eyes = new Eyes(network.director);
});

after(async () => {
  await director.stop();
  sockets.close();
  eyes.close();
  await network.remove();
});

async function serve(name: string, vips: readonly string[], spec: object): Promise<void> {
  const services = eyes.table().size;
  director.write(
    `${name}.yaml`,
    virtualService(name, '', {
      addresses: vips.map((ip) => ({ ip })),
      ports: [{ port, protocol: 'SCTP' }],
      forwarding: { method: 'DR' },
      persistence: {},
      ...spec,
    }),
  );
  director.write(`${name}-servers.yaml`, realServer(name, rips));
  await until(`${name} serves`, () => {
    const table = [...eyes.table().values()];
    return table.length > services && table.every(({ realServers }) => realServers.size === 2);
  });
}

/** Clients that get different servers on two addresses. Each begins with the other address than its neighbour. */
async function listTorn(vips: readonly string[]): Promise<readonly string[]> {
  const servers = new Map<string, Set<string | undefined>>();
  for (const turn of [0, 1])
    for (const [index, from] of clients.entries()) {
      const vip = vips[(index + turn) % 2] ?? assert.fail();
      const { server, outcome } = await sockets.ask(network.client, vip, port, { protocol: 'SCTP', from });
      assert.ok(server !== undefined, outcome);
      servers.set(from, (servers.get(from) ?? new Set()).add(server));
    }
  return [...servers].flatMap(([client, used]) => (used.size === 1 ? [] : [client]));
}

describe('portGrouping Together on two addresses', () => {
  it('gives a client the same server by either address', async () => {
    const vips = [network.vip4(0), network.vip4(1)];
    await serve('together', vips, { portGrouping: 'Together' });
    assert.deepEqual(await listTorn(vips), []);
  });

  it('lets an association go on by the other address when the first one fails', async () => {
    const held = await sockets.hold(network.client, network.vip4(0), port, { protocol: 'SCTP' });
    // The server tells its own addresses, too.
    const closed = [network.vip4(0), ...rips, '192.0.2.101', '192.0.2.102'];
    await network.client.ip(closed.map((address) => `route add blackhole ${address}/32`));
    held.socket.write('still here\n');
    await until('the server has heard it', () => heard.get(held.server ?? '') === 'still here\n');
    await network.client.ip(closed.map((address) => `route del blackhole ${address}/32`));
    held.socket.destroy();
  });

  it('the control: with Separate, heartbeats reach the other server, which aborts the association', async () => {
    const vips = [network.vip4(2), network.vip4(3)];
    for (const server of network.realServers) {
      await server.ip([0, 1].map((n) => `addr del ${network.vip4(n)}/32 dev lo`));
      await server.prepareForDirectReturn(vips);
    }
    await serve('separate', vips, {});
    const [from = assert.fail('every client has one server')] = await listTorn(vips);
    const held = await sockets.hold(network.client, vips[0] ?? '', port, { protocol: 'SCTP', from });
    assert.ok(held.server !== undefined);
    await until('the association has ended', () => held.socket.destroyed);
  });
});

describe('an address of such a service', () => {
  /** Whether the server still answers on a connection. */
  const isAlive = async ({ socket }: { readonly socket: Socket }): Promise<boolean> => {
    const answer = new Promise((resolve) => socket.once('data', () => resolve(true)));
    socket.write('?');
    return Promise.race([answer, sleep(5000)]).then((alive) => alive === true);
  };
  const hasAddress = (vip: string) => eyes.addressLines().some((line) => line.startsWith(`${vip}/`));

  it('comes and goes without the end of a connection, and new clients keep their server when it comes', async () => {
    const [first, second] = [network.vip4(4), network.vip4(5)];
    const spec = {
      ports: [{ port: 80 }],
      portGrouping: 'Together',
      persistence: {},
      drain: { settleSeconds: 2 },
    };
    const write = (vips: readonly string[]) =>
      director.write(
        'web.yaml',
        virtualService('web', '', { ...spec, addresses: vips.map((ip) => ({ ip })) }),
      );
    for (const server of network.realServers)
      await sockets.serve(server, 'TCP', 80, {
        onConnection: (socket) => {
          socket.write(`${server.name} sees you\n`);
          socket.on('error', () => {}).pipe(socket);
        },
      });
    director.write('web-servers.yaml', realServer('web', rips));
    write([first]);
    await until('it serves', async () => (await sockets.ask(network.client, first, 80)).server !== undefined);
    const early = await sockets.hold(network.client, first, 80);
    write([first, second]);
    await until('the second address is there', () => hasAddress(second));
    const late = await sockets.hold(network.client, second, 80);
    assert.equal(late.server, early.server);

    write([first]);
    await sleep(3000);
    assert.deepEqual([await isAlive(early), await isAlive(late)], [true, true]);
    assert.notEqual((await sockets.ask(network.client, second, 80)).outcome, 'answered');
    assert.equal((await sockets.ask(network.client, first, 80)).outcome, 'answered');
    early.socket.destroy();
    late.socket.destroy();
    await until('the second address is free', () => !hasAddress(second));
  });
});
