/** A server that never responds harms only its own clients. The rig's HAProxy takes 1,000 connections. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import http from 'node:http';
import http2 from 'node:http2';
import net from 'node:net';
import { it, type TestContext } from 'node:test';
import { sendCommand } from '../../src/l7/switch/haproxy/command-socket.ts';
import { until } from '../support/until.ts';
import { SwitchRig, echo, route, serverRef } from './switch-rig.ts';
import { clients, startSite } from './tunnel-site.ts';

const hung = route('hung', [{ backendRefs: [serverRef(1)], timeouts: { backendRequest: '1h' } }]);
const neighbour = route('neighbour', [{ backendRefs: [serverRef(2)] }], ['www.example.org']);

async function start(test: TestContext) {
  const seen = { held: 0, refused: 0 };
  const open: { destroy(): void }[] = [];
  const hold = (socket: net.Socket) =>
    open.push(socket.on('error', () => {}).once('data', () => seen.held++));
  const rig = await SwitchRig.start(2, (server) => (server === 1 ? net.createServer(hold) : echo(server)));
  test.after(() => {
    for (const one of open) one.destroy();
    return rig.stop();
  });
  const count = (status: unknown) => (seen.refused += Number(status === 503));
  let sent = 0;
  /** Sends hundreds of requests, and waits until each has been refused or has reached the server. */
  const send = async (version: 1 | 2, hundreds: number) => {
    const url = `http://127.0.0.1:${rig.port}`;
    for (let round = 0; round < hundreds; round++) {
      const session = version === 2 ? http2.connect(url).on('error', () => {}) : undefined;
      const options = { agent: false, localAddress: `127.0.0.${2 + round}` };
      for (let index = 0; index < 100; index++, sent++) {
        const request =
          session?.request().on('response', (headers) => count(headers[':status'])) ??
          http.get(url, options, (response) => count(response.resume().statusCode));
        request.on('error', () => {});
        open.push(session ?? request);
      }
      await until('all requests have arrived', () => seen.held + seen.refused >= sent);
    }
  };
  return { rig, seen, send };
}

for (const [version, most] of [
  [1, 920],
  [2, 1020],
] as const)
  it(`leaves room beside the HTTP/${version} clients of a hung server`, async (test) => {
    const { rig, seen, send } = await start(test);
    await rig.apply([hung, neighbour]);
    await send(version, 11);
    assert.ok(seen.held > most - 30 && seen.held <= most, JSON.stringify(seen));
    assert.equal((await rig.ask({ path: '/' })).status, 200);
  });

it('limits a backend only once there is another one', async (test) => {
  const { rig, seen, send } = await start(test);
  await rig.apply([hung]);
  await send(2, 11);
  assert.equal(seen.refused, 0, 'negative control');
  assert.equal(await rig.apply([hung, neighbour]), 'Live');
  await send(2, 10);
  assert.ok(seen.refused > 500, JSON.stringify(seen));
  assert.equal((await rig.ask({ path: '/' })).status, 200);
});

it('gives a hung authorization server a quarter of the connections', async (test) => {
  const { rig, send } = await start(test);
  const filters = [
    { type: 'ExternalAuth', externalAuth: { protocol: 'HTTP', backendRef: serverRef(1), http: {} } },
  ];
  await rig.apply([route('login', [{ filters, backendRefs: [serverRef(2)] }]), neighbour]);
  await send(2, 8);
  assert.equal((await rig.ask({ path: '/' })).status, 200);
  const rows = (await sendCommand(rig.socket, 'show stat')).split('\n').map((line) => line.split(','));
  const mostAtServer = Math.max(...rows.filter(([, name]) => name === 's1').map((row) => Number(row[5])));
  assert.ok(mostAtServer > 0 && mostAtServer <= 270, `${mostAtServer} requests`);
});

/** Sends clients in bursts, and waits until each has been refused or has reached the server. */
async function crowd(
  { connect, countHeld }: Awaited<ReturnType<typeof startSite>>,
  kind: string,
  bursts: readonly number[],
) {
  let open = await countHeld();
  for (const count of bursts) {
    open += count;
    for (let index = 0; index < count; index++) clients[kind](connect).on('close', () => open--);
    await until('all clients have arrived', async () => (await countHeld()) === open);
  }
  return open;
}

for (const kind of Object.keys(clients))
  it(`leaves room beside the waiting clients of a hung server: ${kind}`, async (test) => {
    const site = await startSite(test);
    const weight = /terminated|beside/.test(kind) ? 2 : 1;
    const taken = weight * (await crowd(site, kind, Array(11).fill(100 / weight)));
    assert.ok(taken > 850 && taken < 940, `${taken} connections`);
    assert.deepEqual(await site.askNeighbour(), [200, 200]);
  });

it('leaves room beside three hung backends of different kinds', async (test) => {
  const site = await startSite(test);
  await crowd(site, 'WebSockets', Array(10).fill(100));
  await crowd(site, 'a passed TLSRoute', [100]);
  await crowd(site, 'gRPC with one call each', [100]);
  assert.deepEqual(await site.askNeighbour(), [200, 200]);
});

it('does not lock up when a burst takes the connections that its handovers need', async (test) => {
  const site = await startSite(test);
  await crowd(site, 'a terminated TLSRoute', [200, 200, 400]);
  assert.deepEqual(await site.askNeighbour(), [200, 200]);
});

it('leaves room beside WebSockets whose clients have left', async (test) => {
  const site = await startSite(test);
  const visit = async () => {
    const socket = clients.WebSockets(site.connect);
    await once(socket, 'data');
    socket.destroy();
  };
  for (let round = 0; round < 22; round++) await Promise.all(Array.from({ length: 50 }, visit));
  assert.deepEqual(await site.askNeighbour(), [200, 200]);
});
