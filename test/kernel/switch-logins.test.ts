/** An NTLM or Negotiate login belongs to the server connection, so that connection must stay with its client. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import http from 'node:http';
import http2 from 'node:http2';
import { after, before, it, type TestContext } from 'node:test';
import { findHaproxy } from '../../src/l7/switch/haproxy/haproxy-process.ts';
import { toParsed } from '../support/parsed.ts';
import { SwitchRig, route, serverRef } from './switch-rig.ts';

const hasPools = !/version 2\./.test(execFileSync(findHaproxy(), ['-v'], { encoding: 'utf8' }));
const ticket = `Negotiate ${btoa('ticket')}`;
const loggedIn = new WeakSet<object>();
const challenged = new WeakSet<object>();

function windowsServer(): http.Server {
  return http.createServer({ keepAliveTimeout: 60_000 }, (request, response) => {
    const { socket, headers } = request;
    const [scheme = 'Negotiate', token = ''] = headers.authorization?.split(' ') ?? [];
    const step = atob(token);
    if (step.endsWith('hello')) challenged.add(socket);
    if (step === 'ticket' || (step.endsWith('proof') && challenged.has(socket))) loggedIn.add(socket);
    request.resume().on('end', () => {
      if (!loggedIn.has(socket)) response.writeHead(401, { 'www-authenticate': scheme });
      response.end();
    });
  });
}

function grpcServer(): http2.Http2Server {
  return http2.createServer().on('stream', (stream, { authorization }) => {
    const { session = {} } = stream;
    if (authorization === ticket) loggedIn.add(session);
    stream.resume().respond({ ':status': loggedIn.has(session) ? 200 : 401 }, { endStream: true });
  });
}

const own = route('own', [{ matches: [{ path: { value: '/login' } }], backendRefs: [serverRef(1)] }]);
const calls = toParsed({
  apiVersion: 'gateway.networking.k8s.io/v1',
  kind: 'GRPCRoute',
  metadata: { name: 'calls' },
  spec: {
    parentRefs: own.spec.parentRefs,
    rules: [{ matches: [{ method: { service: 'shop.Cart' } }], backendRefs: [serverRef(2)] }],
  },
});

let rig: SwitchRig;
before(async () => {
  rig = await SwitchRig.start(2, (server) => (server === 1 ? windowsServer() : grpcServer()));
  await rig.apply([own, calls]);
});
after(() => rig.stop());

/** Sends a request on one client connection, and returns its status. */
type Client = (path: string, more?: { method?: string; authorization?: string }) => Promise<number>;

function byHttp1(test: TestContext): Client {
  const agent = new http.Agent({ keepAlive: true, maxSockets: 1 });
  test.after(() => agent.destroy());
  return async (path, { method = 'GET', ...headers } = {}) => {
    const request = http.request({ host: '127.0.0.1', port: rig.port, path, method, headers, agent });
    const [response] = await once(request.end(method === 'POST' ? 'a=1' : undefined), 'response');
    await once(response.resume(), 'end');
    return response.statusCode;
  };
}

function byHttp2(test: TestContext): Client {
  const session = http2.connect(`http://127.0.0.1:${rig.port}`);
  test.after(() => session.destroy());
  return async (path, { method = 'GET', ...headers } = {}) => {
    const type = { 'content-type': 'application/grpc' };
    const stream = session.request({ ':path': path, ':method': method, ...type, ...headers });
    const closed = once(stream, 'close');
    const [response] = await once(stream.end().resume(), 'response');
    await closed;
    return response[':status'];
  };
}

/** Whether a client without credentials is served after another has sent a ticket without waiting for a 401. */
async function isShared(connect: () => Client, path: string, rounds = 10): Promise<boolean> {
  for (let round = 0; round < rounds; round++) {
    const [user, stranger] = [connect(), connect()];
    // HAProxy gives the first request of a client no idle connection.
    assert.equal(await stranger('/none'), 404);
    assert.equal(await user(path, { authorization: ticket }), 200);
    if ((await stranger(path)) !== 401) return true;
  }
  return false;
}

for (const [protocol, connect] of Object.entries({ 'HTTP/1.1': byHttp1, 'HTTP/2': byHttp2 }))
  it(`no other client gets the login of an ${protocol} client`, async (test) => {
    assert.equal(await isShared(() => connect(test), '/login'), false);
  });

it('no other client gets the login of a gRPC client, from HAProxy 3.0', async (test) => {
  if (hasPools) assert.equal(await isShared(() => byHttp2(test), '/shop.Cart/Add'), false);
  else assert.equal(await byHttp2(test)('/shop.Cart/Add', { authorization: ticket }), 200);
});

for (const scheme of ['NTLM', 'Negotiate'])
  for (const method of ['GET', 'POST'])
    it(`the steps of an NTLM login as ${scheme} share a connection for ${method}`, async (test) => {
      const [user, stranger] = [byHttp1(test), byHttp1(test)];
      const send = (step: string) =>
        user('/login', { method, authorization: `${scheme} ${btoa(`NTLMSSP\0${step}`)}` });
      assert.equal(await user('/login', { method }), 401);
      assert.deepEqual([await send('hello'), await send('proof')], [401, 200]);
      assert.equal(await user('/login', { method }), 200);
      assert.deepEqual([await stranger('/none'), await stranger('/login')], [404, 401]);
    });

it('negative control: without the rules, another client gets the login', async (test) => {
  await rig.apply([own, calls], { lines: ['http-request allow'] });
  const isAnyShared =
    (await isShared(() => byHttp1(test), '/login', 50)) ||
    (await isShared(() => byHttp2(test), '/shop.Cart/Add', 50));
  assert.equal(isAnyShared, true);
});
