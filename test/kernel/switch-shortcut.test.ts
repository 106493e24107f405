/** Ordinary requests skip the checks. A second HAProxy, which runs them all, shows that this changes nothing. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import http2 from 'node:http2';
import net from 'node:net';
import { dirname, join } from 'node:path';
import { after, before, it } from 'node:test';
import * as fc from 'fast-check';
import { findHaproxy } from '../../src/l7/switch/haproxy/haproxy-process.ts';
import { until } from '../support/until.ts';
import { SwitchRig, findPort, isOpen, route, serverRef } from './switch-rig.ts';

/** Responds with the bytes that it got. */
function mirror(server: number): net.Server {
  return net.createServer((socket) => {
    let text = '';
    socket.on('error', () => {});
    socket.setEncoding('latin1').on('data', (chunk: string) => {
      text += chunk;
      if (!text.includes('\r\n\r\n') || socket.writableEnded) return;
      // HAProxy adds a random key to a WebSocket request that has none.
      const head = text.split('\r\n\r\n')[0].replace(/(sec-websocket-key): .*/i, '$1');
      const body = `${server} ${head}`;
      socket.end(
        `HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: ${body.length}\r\n\r\n${body}`,
        'latin1',
      );
    });
  });
}

let rig: SwitchRig;
const children = [];
const ports = { strict: 0, lax: 0 };

/** @param test replaces the test for an ordinary request */
async function startVariant(name: string, test: string): Promise<number> {
  const folder = join(dirname(rig.socket), 'current');
  const port = await findPort();
  const text = readFileSync(join(folder, 'haproxy.cfg'), 'utf8')
    .replace(/ {2}stats socket .*\n/, '')
    .replace(`127.0.0.1:${rig.port}`, `127.0.0.1:${port}`)
    .replace(/if \{ req.hdrs -i -m reg .*/, `if ${test}`);
  writeFileSync(join(folder, name), text);
  children.push(spawn(findHaproxy(), ['-db', '-q', '-f', join(folder, name)], { stdio: 'ignore' }));
  await until('the port is open', () => isOpen(port));
  return port;
}

before(async () => {
  rig = await SwitchRig.start(3, mirror);
  const to = (server: number, match: object) => ({ matches: [match], backendRefs: [serverRef(server)] });
  const rules = [
    to(1, {}),
    to(2, { path: { type: 'Exact', value: '/a' } }),
    to(3, { path: { value: '/a/b' } }),
    to(2, { path: { value: '/b' }, queryParams: [{ name: 'q', value: 'a' }] }),
  ];
  await rig.apply([route('named', rules, ['a.org']), route('wild', rules.slice(1), ['*.a.org'])]);
  ports.strict = await startVariant('strict.cfg', 'FALSE');
  ports.lax = await startVariant('lax.cfg', 'TRUE');
});
after(async () => {
  for (const child of children) child.kill();
  await rig.stop();
});

const seed = Number(process.env['LVS_FUZZ_SEED'] ?? 1);
const pick = fc.constantFrom;
const mostly = (usual, unusual) =>
  fc.oneof({ weight: 3, arbitrary: usual }, { weight: 1, arbitrary: unusual });
const segment = mostly(
  pick('/a', '/b', '/', '/a.b', '%20', '%2F', '%5C', '.'),
  pick('/.', '/..', '/..;x', '/.a', '\\..', '/%61', '/%2e%2E', '/%2f', '%', '%00', '%7E', '%C3%a9', ';', '#'),
);
const header = mostly(
  pick(['accept', '*/*'], ['x-hosts', 'a'], ['cookie', 'host: b.org']),
  fc.tuple(
    pick(
      'Host',
      'X-Forwarded-For',
      'x_forwarded_proto',
      'X-Forwarded',
      'x-forwarded-a.b',
      'X_Real-IP',
      'X-Original-URL',
      'x-rewrite_url',
      'Forwarded',
      'Proxy',
      'Connection',
      'Upgrade',
      'HTTP2-Settings',
      'Transfer-Encoding',
      'x-any',
      'x-any ',
    ),
    pick('b.org', '', 'websocket', 'x-forwarded-for', 'a\0b'),
  ),
);
const requests = fc.record({
  method: mostly(pick('GET'), pick('CONNECT', 'OPTIONS', 'DELETE')),
  before: mostly(
    pick(''),
    pick('http://a.org', 'HTTP://a.org', 'ftp://a.org', 'a.org', 'http://u@a.org', 'http://b.org', '*'),
  ),
  path: fc.array(segment, { minLength: 1, maxLength: 3 }).map((parts) => parts.join('')),
  query: pick('', '', '?', '?q=a', '?q=%61', '?%zz/../', '?#'),
  version: mostly(pick('1.1'), pick('1.0', '1.10')),
  host: mostly(
    pick('a.org', 'A.org.:80', 'w.a.org'),
    pick(undefined, '', '*.a.org', 'a.org/a', 'a.org:x', 'a.org:123456', '[::1]', 'u@a.org', 'b.org'),
  ),
  headers: fc.array(header, { maxLength: 2 }),
});

function askByHttp1(port: number, { method, before, path, query, version, host, headers }): Promise<string> {
  const lines = [...(host === undefined ? [] : [['Host', host]]), ...headers].map(
    (pair) => `${pair.join(': ')}\r\n`,
  );
  const bytes = `${method} ${before}${path}${query} HTTP/${version}\r\n${lines.join('')}\r\n`;
  return new Promise((resolve) => {
    let answer = '';
    const socket = net.connect(port, '127.0.0.1', () => socket.write(bytes, 'latin1'));
    socket.on('error', () => {}).on('close', () => resolve(answer));
    socket.setEncoding('latin1').on('data', (text: string) => {
      answer += text;
      const [, length, body] = /content-length: (\d+).*?\r\n\r\n(.*)/is.exec(answer) ?? [];
      if (body?.length >= Number(length)) socket.destroy();
    });
  });
}

async function askByHttp2(port: number, { path, query, host = 'a.org', headers }): Promise<string> {
  const session = http2.connect(`http://127.0.0.1:${port}`).on('error', () => {});
  // Node.js sends none of the others.
  const sendable = headers.filter(
    ([name]) => !/^(connection|upgrade|http2-settings|transfer-encoding|x-any )$/i.test(name),
  );
  const fields = Object.fromEntries(sendable.map(([name, value]) => [name.toLowerCase(), value]));
  const stream = session.request({ ':path': path + query, ':authority': host, ...fields });
  let answer = '';
  stream.on('response', (head) => (answer += `${head[':status']} `)).on('data', (bytes) => (answer += bytes));
  await new Promise((resolve) => stream.on('error', () => {}).on('close', resolve));
  session.destroy();
  return answer;
}

for (const [protocol, ask, numRuns] of [
  ['HTTP/1.1', askByHttp1, 500],
  ['HTTP/2', askByHttp2, 150],
] as const) {
  const isSameAt = (port: () => number) =>
    fc.property(requests, async (request) => {
      assert.equal(await ask(port(), request), await ask(ports.strict, request));
    });

  it(`${protocol}: clients and servers see the same as if every request passed every check`, () =>
    fc.assert(
      isSameAt(() => rig.port),
      { numRuns: Number(process.env['LVS_FUZZ_RUNS'] ?? numRuns), seed },
    ));

  it(`${protocol}, negative control: they do not if every request counts as ordinary`, async () => {
    const run = fc.assert(
      isSameAt(() => ports.lax),
      { numRuns: 1000, seed, endOnFailure: true },
    );
    await assert.rejects(run, /Property failed/);
  });
}
