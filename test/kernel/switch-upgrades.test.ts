/** WebSockets over each pair of protocols. nginx has them only with HTTP/1.1, so it is the reference for that pair. */
import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import http from 'node:http';
import http2 from 'node:http2';
import type { Duplex } from 'node:stream';
import { after, it } from 'node:test';
import { http1WebSocketsLine, http2Line } from '../../src/l7/switch/configuration/server-connections.ts';
import { protocols, type Protocol } from './http-exchanges.ts';
import { startNginx } from './reference-proxy.ts';
import { SwitchRig, route, serverRef } from './switch-rig.ts';

const target = '/chat%7e?room=%2f';
const asked = { 'sec-websocket-version': '13', 'sec-websocket-protocol': 'chat' };
const ignore = (): void => {};

/** Both servers send the target, and then what they get. */
function echo(stream: Duplex, path: string | undefined): void {
  stream.on('error', ignore).write(`${path} `);
  stream.pipe(stream);
}

const servers = {
  'HTTP/1.1': () =>
    http.createServer().on('upgrade', ({ url, headers }, socket: Duplex) => {
      const accept = hash(
        'sha1',
        `${headers['sec-websocket-key']}258EAFA5-E914-47DA-95CA-C5AB0DC85B11`,
        'base64',
      );
      const lines = ['connection: upgrade', 'upgrade: websocket', `sec-websocket-accept: ${accept}`];
      socket.write(`HTTP/1.1 101 Switching Protocols\r\n${lines.join('\r\n')}\r\n\r\n`);
      echo(socket, url);
    }),
  'HTTP/2': () =>
    http2.createServer({ settings: { enableConnectProtocol: true } }).on('stream', (stream, headers) => {
      stream.respond({ ':status': headers[':protocol'] === 'websocket' ? 200 : 400 });
      echo(stream, headers[':path']);
    }),
};

const clients = {
  'HTTP/1.1': (port: number) =>
    new Promise<Duplex>((resolve, reject) => {
      const key = { 'sec-websocket-key': 'dGhlIHNhbXBsZSBub25jZQ==' };
      const headers = { host: 'http1.test', connection: 'Upgrade', upgrade: 'websocket', ...key, ...asked };
      http
        .get({ host: '127.0.0.1', port, path: target, headers, agent: false })
        .on('upgrade', (_, socket: Duplex, head: Buffer) => {
          socket.unshift(head);
          resolve(socket);
        })
        .on('response', ({ statusCode }) => reject(new Error(`status ${statusCode}`)))
        .on('error', reject);
    }),
  'HTTP/2': (port: number) =>
    new Promise<Duplex>((resolve, reject) => {
      const session = http2.connect(`http://127.0.0.1:${port}`).on('error', reject);
      session.once('remoteSettings', () => {
        const stream = session.request({
          ':method': 'CONNECT',
          ':protocol': 'websocket',
          ':path': target,
          ...asked,
        });
        stream.on('error', reject).on('close', () => session.destroy());
        stream.on('response', ({ ':status': status }) =>
          status === 200 ? resolve(stream) : reject(new Error(`status ${status}`)),
        );
      });
    }),
};

async function talk(from: Protocol, port: number): Promise<void> {
  const stream = await clients[from](port);
  const sent = 'GET / HTTP/1.1\r\n\r\n'.repeat(5000);
  stream.write(sent);
  let text = '';
  for await (const part of stream) if ((text += part).length >= target.length + 1 + sent.length) break;
  assert.ok(text === `${target} ${sent}`, text.slice(0, 60));
}

const rigs = {
  'HTTP/1.1': await SwitchRig.start(1, servers['HTTP/1.1']),
  'HTTP/2': await SwitchRig.start(1, servers['HTTP/2']),
};
for (const to of protocols)
  await rigs[to].apply([route('r', [{ backendRefs: [serverRef(1)] }])], {
    lines: to === 'HTTP/2' ? [http2Line] : [],
  });
after(() => Promise.all(protocols.map((protocol) => rigs[protocol].stop())));

for (const from of protocols)
  for (const to of protocols)
    it(`from an ${from} client to an ${to} server`, () => talk(from, rigs[to].port));

it('to an h2c server that takes them only by HTTP/1.1', async (test) => {
  const rig = await SwitchRig.start(1, servers['HTTP/1.1']);
  test.after(() => rig.stop());
  await rig.apply([route('r', [{ backendRefs: [serverRef(1)] }])], {
    lines: [http2Line, http1WebSocketsLine],
  });
  for (const from of protocols) await talk(from, rig.port);
});

it('through nginx', async (test) => {
  const port = rigs['HTTP/1.1'].serverPort(1);
  const nginx = await startNginx({ 'HTTP/1.1': port, 'HTTP/2': port });
  test.after(() => nginx.stop());
  await talk('HTTP/1.1', nginx.port);
});
