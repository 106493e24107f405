import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { LabDirector } from '../lab/director-process.ts';
import { layOutNetwork, type LabNetwork } from '../lab/network.ts';
import { LabSockets } from '../lab/sockets.ts';
import { until } from '../support/until.ts';
import { Eyes, readStatus, sleep } from './director-eyes.ts';
import { labPool, realServer, virtualService } from './director-objects.ts';

/** Sessions live in the memory of their server: clients of a persistent service return to it while it is drained. */

const rips = ['198.51.100.11', '198.51.100.12', '198.51.100.13'] as const;
/** A closed connection counts for two minutes, and only then the persistence timeout begins. */
const patienceMs = 600_000;
const sysctl = 'net/ipv4/vs/expire_quiescent_template';
const clientOf = (last: number) => `192.0.2.${last}`;

let network: LabNetwork;
let sockets: LabSockets;
/** One for each server, so that each can end alone. */
let servers: ReadonlyMap<string, LabSockets>;
let director: LabDirector;
let eyes: Eyes;

before(async () => {
  network = await layOutNetwork({ realServers: 3 });
  sockets = new LabSockets();
  servers = new Map(rips.map((rip) => [rip, new LabSockets()]));
  for (const rip of rips) await listen(rip);
  await network.client.ip(
    Array.from({ length: 20 }, (_, index) => `addr add ${clientOf(201 + index)}/24 dev eth0`),
  );
  eyes = new Eyes(network.director);
  director = new LabDirector(network.director, { 'pool.yaml': labPool });
  for (const name of ['shop', 'other'])
    director.write(
      `${name}.yaml`,
      virtualService(name, vipOf(name), {
        persistence: { timeoutSeconds: 60 },
        drain: { timeoutSeconds: 3600, settleSeconds: 5 },
        healthCheck: { tcp: {}, intervalSeconds: 1, failureThreshold: 2 },
      }),
    );
  for (const name of ['shop', 'other']) for (const rip of rips) write(name, rip);
  await director.start();
  await until('all serve', () =>
    ['shop', 'other'].every((name) => rips.every((rip) => weight(name, rip) === 100)),
  );
});

after(async () => {
  await director.stop();
  for (const each of [sockets, ...servers.values()]) each.close();
  eyes.close();
  await network.remove();
});

async function listen(rip: string): Promise<void> {
  const host = network.realServers.find(({ rip4 }) => rip4 === rip) ?? assert.fail();
  await servers.get(rip)?.serve(host, 'TCP', 80);
}

function vipOf(name: string): string {
  return network.vip4(name === 'shop' ? 0 : 1);
}

function write(name: string, rip: string, spec: object = {}): void {
  director.write(`${name}-${rip}.yaml`, realServer(name, rip, { ...spec }));
}

const weight = (name: string, rip: string) => eyes.weight(`TCP ${vipOf(name)}:80`, `${rip}:80`);
const valueOf = () => eyes.link.sysctls.read([sysctl]).get(sysctl);

/** The server of a client, by its address. */
async function serverOf(name: string, client: number): Promise<string | undefined> {
  const { server, outcome } = await sockets.ask(network.client, vipOf(name), 80, { from: clientOf(client) });
  return server === undefined ? outcome : rips[Number(server.slice(-1)) - 1];
}

describe('a server that a user drains', () => {
  it('keeps the clients that persistence has promised to it, and gets no others', async () => {
    const home = await serverOf('shop', 201);
    assert.ok(home !== undefined);
    write('shop', home, { state: 'Drained' });
    await until('it is drained', () => weight('shop', home) === 0);
    for (let time = 0; time < 3; time++) {
      assert.equal(await serverOf('shop', 201), home);
      // Longer than it would wait for connections without a client.
      await sleep(20_000);
    }
    const others = new Set<string | undefined>();
    for (const client of [202, 203, 204, 205]) others.add(await serverOf('shop', client));
    assert.equal(others.has(home), false);
    assert.equal(valueOf(), '0');

    await until(
      'its last client has stayed away for the persistence timeout',
      () => weight('shop', home) === undefined,
      { timeoutMs: patienceMs },
    );
    await until('the kernel has its old setting', () => valueOf() === '1');
    assert.notEqual(await serverOf('shop', 201), home);
    write('shop', home);
    await until('it is back', () => weight('shop', home) === 100);
  });

  it('loses them at once when it dies', async () => {
    const home = (await serverOf('shop', 206)) ?? '';
    write('shop', home, { state: 'Drained' });
    await until('it is drained', () => weight('shop', home) === 0);
    assert.equal(await serverOf('shop', 206), home);
    servers.get(home)?.close();
    await until('the director knows', () => valueOf() === '1' || weight('shop', home) === undefined);
    const next = await serverOf('shop', 206);
    assert.ok(next !== home && rips.some((rip) => rip === next), String(next));
    await listen(home);
    write('shop', home);
    await until('it is back', () => weight('shop', home) === 100 && weight('other', home) === 100);
  });

  it('yields to a failing server of another service, which loses its clients but not its connections', async () => {
    const home = (await serverOf('shop', 207)) ?? '';
    write('shop', home, { state: 'Drained' });
    await until('it is drained', () => weight('shop', home) === 0);
    const { socket } = await sockets.hold(network.client, vipOf('other'), 80, { from: clientOf(208) });
    const failing = (await serverOf('other', 208)) ?? '';
    write('other', failing, { healthCheck: { tcp: {}, port: 81, intervalSeconds: 1 } });
    await until('it is out', () => weight('other', failing) === 0);
    const next = await serverOf('other', 208);
    assert.ok(next !== failing && rips.some((rip) => rip === next), String(next));
    const warned = () =>
      readStatus(director).problems.filter(({ reason }) => reason === 'PersistenceSuspended');
    await until(
      'the drained service has a warning',
      () => warned()[0]?.object === 'VirtualService default/shop',
    );
    socket.write('still here');
    await sleep(3000);
    assert.equal(socket.destroyed, false);
    write('other', failing);
    await until('the conflict has ended', () => warned().length === 0);
    assert.equal(await serverOf('shop', 207), home, 'a client that was away meanwhile keeps its server');
  });

  it('the control: weight 0 sends them to other servers', async () => {
    for (const rip of rips) write('shop', rip);
    await until('all serve', () => rips.every((rip) => weight('shop', rip) === 100) && valueOf() === '1');
    const home = (await serverOf('shop', 215)) ?? '';
    write('shop', home, { weight: 0 });
    await until('it has weight 0', () => weight('shop', home) === 0);
    assert.notEqual(await serverOf('shop', 215), home);
  });
});
