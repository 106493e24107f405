import assert from 'node:assert/strict';
import http from 'node:http';
import http2 from 'node:http2';
import { after, before, it } from 'node:test';
import { sendCommand } from '../../src/l7/switch/haproxy/command-socket.ts';
import { until } from '../support/until.ts';
import { SwitchRig, route, serverRef } from './switch-rig.ts';

/** A server connection whose request is incomplete must never carry another request. */

let uploaded = '';
/** Refuses uploads before it has read them and keeps the connection, as nginx and Node.js do. */
function refuseUploads(): http.Server {
  return http.createServer({ maxHeaderSize: 65_536, keepAliveTimeout: 60_000 }, (request, response) => {
    if (request.method !== 'PUT') return void response.end(`${request.socket.remotePort}`);
    response.writeHead(401).end();
    request.on('data', (bytes: Buffer) => (uploaded += bytes.toString().replaceAll('\0', '')));
  });
}

const routes = [route('r', [{ backendRefs: [serverRef(1)] }])];
let rig: SwitchRig;
before(async () => {
  rig = await SwitchRig.start(1, refuseUploads);
  await rig.apply(routes);
});
after(() => rig.stop());

const { NGHTTP2_CANCEL, NGHTTP2_NO_ERROR } = http2.constants;
const uploads = {
  'a long body': { headers: { 'content-length': 5_000_000 }, bytes: 40_000 },
  'a body of unknown length': { headers: {}, bytes: 40_000 },
  'a short body that was announced with Expect': {
    headers: { 'content-length': 9000, expect: '100-continue' },
    bytes: 100,
  },
  'a short body behind long headers': {
    headers: { 'content-length': 9000, 'x-long': 'a'.repeat(26_000) },
    bytes: 6000,
  },
};
const endings: Record<string, (stream: http2.ClientHttp2Stream) => void> = {
  'ends its stream': (stream) => stream.end(),
  'resets its stream': (stream) => stream.close(NGHTTP2_CANCEL),
  'closes its stream without an error': (stream) => stream.close(NGHTTP2_NO_ERROR),
  'closes its connection': (stream) => stream.session?.destroy(),
};

/** Refused uploads, each followed by requests of other clients. @returns whether any request went into an upload */
async function isLeaking({ headers, bytes }, end, rounds = 3): Promise<boolean> {
  uploaded = '';
  for (let round = 0; round < rounds && uploaded === ''; round++) {
    const session = http2.connect(`http://127.0.0.1:${rig.port}`).on('error', () => {});
    const stream = session.request({ ':method': 'PUT', ':path': '/', ...headers }).on('error', () => {});
    stream.resume().write(Buffer.alloc(bytes));
    let status: number | undefined;
    stream.on('response', (response) => (status = response[':status']));
    // This upload may itself go into the previous one.
    await until('the upload has an outcome', () => status !== undefined || uploaded !== '', {
      intervalMs: 5,
    });
    if (uploaded === '') assert.equal(status, 401);
    end(stream);
    await new Promise((resolve) => setTimeout(resolve, 20));
    session.destroy();
    for (let client = 0; client < 4 && uploaded === ''; client++) {
      let isDone = false;
      const other = rig.ask({ path: '/', headers: { cookie: 'session=secret' } });
      void other.catch(() => {}).finally(() => (isDone = true));
      await until('the upload has ended', () => isDone || uploaded !== '', { intervalMs: 5 });
      if (isDone) assert.equal((await other).status, 200);
    }
  }
  return uploaded !== '';
}

for (const [what, upload] of Object.entries(uploads))
  for (const [how, end] of Object.entries(endings))
    it(`no request follows ${what} that the server has refused, when the client ${how}`, async () => {
      assert.equal(await isLeaking(upload, end), false);
    });

it('complete requests still share a server connection', async () => {
  const ports = new Set();
  for (let count = 0; count < 40; count++) ports.add((await rig.ask({ method: 'DELETE', path: '/' })).body);
  assert.ok(ports.size < 20, `${ports.size} connections`);
});

it('a filter cannot remove "Connection: close"', async () => {
  const filters = [{ type: 'RequestHeaderModifier', requestHeaderModifier: { remove: ['Connection'] } }];
  await rig.apply([route('r', [{ filters, backendRefs: [serverRef(1)] }])]);
  assert.equal(await isLeaking(uploads['a long body'], endings['ends its stream'], 10), false);
});

it('negative control: without "Connection: close", such a request goes into the upload', async () => {
  await rig.apply([]);
  // HAProxy 3.4 closes such a connection by itself.
  const version = /^Version: (\d+\.\d+)/m.exec(await sendCommand(rig.socket, 'show info'))?.[1];
  await rig.apply(routes, { lines: ['http-request unset-var(txn.alone)', 'http-request allow'] });
  assert.equal(
    await isLeaking(uploads['a long body'], endings['ends its stream'], 100),
    Number(version) < 3.4,
  );
});
