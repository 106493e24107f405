import assert from 'node:assert/strict';
import { createServer } from 'node:http2';
import { it } from 'node:test';
import { describeCheck, describeCheckFailure, firstCheckState } from '#health/pure';
import { nextCheckState } from '../../../../src/balancing/health/policy/check-state.ts';
import { specOf } from './checks.ts';
import { probeOnce, serve } from './servers.ts';
import type { Socket } from 'node:net';

type Handler = (socket: Socket) => void;
const answer =
  (text: string): Handler =>
  (socket) =>
    socket.once('data', () => socket.end(text));
const grpc =
  (headers: Record<string, string | number>): Handler =>
  (socket) =>
    createServer()
      .on('stream', (stream) => stream.on('error', () => {}).respond(headers, { endStream: true }))
      .emit('connection', socket);
const nxdomain: Handler = (socket) =>
  socket.once('data', (query: Buffer) => {
    query.writeUInt16BE(0x8183, 4);
    socket.end(query);
  });

const cases: readonly [check: Parameters<typeof specOf>[0], server: Handler, text: string][] = [
  [
    { http: { path: '/healthz' } },
    answer('HTTP/1.1 404 Private\r\n\r\n'),
    'GET /healthz: 404, expected 200-399',
  ],
  [
    { http: { method: 'HEAD', path: '/?token=private', statuses: ['200', '204'] } },
    answer('HTTP/1.1 301 Moved\r\n\r\n'),
    'HEAD /?…: 301, expected 200 or 204',
  ],
  [
    { http: { body: { contains: 'ok\n' } } },
    answer('HTTP/1.1 200 OK\r\n\r\nprivate'),
    'GET /: the body does not match, expected "ok\\n"',
  ],
  [
    { tcp: { send: { text: 'PING\r\n' }, expect: { text: '+PONG' } } },
    answer('-private'),
    'TCP request: the response is not the expected one, expected "+PONG"',
  ],
  [{ smtp: {} }, (socket) => socket.write('554 private\r\n'), 'SMTP EHLO: 554, expected 220'],
  [{ grpc: { service: 'shop' } }, grpc({ ':status': 503 }), 'gRPC Check(shop): HTTP 503, expected SERVING'],
  [
    { grpc: {} },
    grpc({ ':status': 200, 'grpc-status': '12' }),
    'gRPC Check(): grpc-status 12, expected SERVING',
  ],
  [
    { dns: { name: 'example.org', transport: 'TCP' } },
    nxdomain,
    'DNS A example.org: NXDOMAIN, expected NOERROR',
  ],
];

for (const [check, handler, text] of cases) {
  it(`a failed check reads: ${text}`, async (context) => {
    const server = await serve(handler);
    context.after(() => server.stop());
    const spec = specOf(check);
    const { full } = await probeOnce(spec, server.port, 30_000);
    assert.ok(full.kind === 'failed');
    assert.equal(`${describeCheck(spec)}: ${describeCheckFailure(spec, full.reason, full.status)}`, text);
  });
}

it('a verdict has the status of the last failure', () => {
  const policy = { successThreshold: 1, failureThreshold: 1 };
  const after = (checkState = firstCheckState({ kind: 'kept', isUp: true }, 0), status = '404') =>
    nextCheckState(checkState, { kind: 'failed', reason: 'StatusUnexpected', status }, policy, 1);
  const down = after();
  assert.equal(down.status, '404');
  assert.equal(after(down), down);
  assert.equal(after(down, '503').status, '503');
  assert.equal(nextCheckState(down, { kind: 'failed', reason: 'NoRoute' }, policy, 2).status, undefined);
  assert.equal(nextCheckState(down, { kind: 'passed' }, policy, 2).status, undefined);
});
