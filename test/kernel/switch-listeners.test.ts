/** Listeners come and go, and the clients of the others notice nothing. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import net from 'node:net';
import { dirname, join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { it } from 'node:test';
import { connect } from 'node:tls';
import { makeCertificate } from '#http-server';
import { toParsed } from '../support/parsed.ts';
import { until } from '../support/until.ts';
import { SwitchRig, serverRef } from './switch-rig.ts';

const { cert, key } = makeCertificate('*.example.org', Date.now(), randomBytes(8));
const tls = { certificateRefs: [{ name: 'site' }] };
const stays = { name: 'stays', port: 443, protocol: 'HTTPS', hostname: 'www.example.org', tls };
const others = {
  port: { name: 'port', port: 80, protocol: 'HTTP' },
  host: { ...stays, name: 'host', hostname: 'a.example.org' },
  passthrough: {
    name: 'raw',
    port: 443,
    protocol: 'TLS',
    hostname: 'b.example.org',
    tls: { mode: 'Passthrough' },
  },
};

function objectsWith(listeners: readonly object[]) {
  const object = (kind: string, spec: object) =>
    toParsed({ apiVersion: 'gateway.networking.k8s.io/v1', kind, metadata: { name: 'site' }, spec });
  const stringData = { 'tls.crt': cert, 'tls.key': key };
  return [
    toParsed({
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: { name: 'site' },
      type: 'kubernetes.io/tls',
      stringData,
    }),
    object('Gateway', { addresses: [{ value: '192.0.2.10' }], listeners: [...listeners, stays] }),
    object('HTTPRoute', { parentRefs: [{ name: 'site' }], rules: [{ backendRefs: [serverRef(1)] }] }),
  ];
}

it('new, idle and busy connections of a listener survive the others', async (test) => {
  const downloads: http.ServerResponse[] = [];
  const rig = await SwitchRig.start(1, () =>
    http.createServer(({ url }, response) => {
      if (url === '/download') downloads.push(response.writeHead(200));
      response[url === '/download' ? 'write' : 'end']('ok');
    }),
  );
  const agent = new https.Agent({ keepAlive: true, maxSockets: 1 });
  let isDone = false;
  test.after(() => {
    isDone = true;
    agent.destroy();
    return rig.stop();
  });
  const get = (client: typeof http | typeof https, options: https.RequestOptions) =>
    new Promise<string>((resolve, reject) => {
      const site = { host: '127.0.0.1', headers: { host: 'www.example.org' }, ca: cert, agent: false };
      client.get({ ...site, ...options }, (response) => resolve(text(response))).on('error', reject);
    }).catch((error: Error) => error.message);
  const repeat = async (ask: () => Promise<string>) => {
    const seen = new Set<string>();
    for (; !isDone; await sleep(10)) seen.add(await ask());
    return [...seen];
  };
  const port = rig.tlsPort;
  await rig.apply(objectsWith([]));
  const download = get(https, { port, path: '/download' });
  await until('the download has begun', () => downloads.length === 1);
  const clients = [
    repeat(() => get(https, { port })),
    repeat(() => get(https, { port, agent })),
    repeat(() => get(http, { port: rig.port })),
  ];
  const { port: plain, host, passthrough } = others;
  for (const listeners of [
    [plain],
    [plain, host],
    [],
    [passthrough],
    [plain, passthrough, host],
    [passthrough],
    [],
  ]) {
    assert.equal(await rig.apply(objectsWith(listeners)), 'Reload');
    assert.equal(await get(https, { port }), 'ok');
  }
  isDone = true;
  downloads[0]?.end(' to the end');
  const [fresh, kept, control] = await Promise.all(clients);
  assert.deepEqual([fresh, kept, await download], [['ok'], ['ok'], 'ok to the end']);
  assert.match(
    String(control),
    /ECONNREFUSED/,
    'negative control: the clients of a listener that goes notice it',
  );
});

it('an old worker can hand a connection over after the last passthrough listener has gone', async (test) => {
  const rig = await SwitchRig.start(1);
  test.after(() => rig.stop());
  await rig.apply(objectsWith([others.passthrough]));
  const folder = dirname(rig.socket);
  const configuration = readFileSync(join(folder, 'current/haproxy.cfg'), 'utf8');
  const [, name] = /server own \S+\/(\w+\.sock)/.exec(configuration);
  const [, secret] = /unique-id-format (\S+)/.exec(configuration);
  // A real client must send its ClientHello within 5 s, so the test takes the part of the old worker.
  const handOver = async (id: string) => {
    const socket = net.connect(join(folder, name));
    await once(socket, 'connect');
    const body = [127, 0, 0, 1, 127, 0, 0, 1, 4, 0, 1, 187, 5, 0, id.length, ...Buffer.from(id)];
    socket.write(Buffer.from([...Buffer.from('\r\n\r\n\0\r\nQUIT\n'), 0x21, 0x11, 0, body.length, ...body]));
    const client = connect({ socket, servername: stays.hostname, ca: cert });
    client.write(`GET / HTTP/1.1\r\nHost: ${stays.hostname}\r\nConnection: close\r\n\r\n`);
    return text(client).catch(() => '');
  };
  await rig.apply(objectsWith([]));
  await until('the old worker has ended', async () => (await rig.countOldWorkers()) === 0);
  assert.match(await handOver(secret), /^HTTP\/1.1 200/);
  assert.equal(await handOver('wrong'), '');
});
