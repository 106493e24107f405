/** Generated requests go through the L7 switch and through nginx. Server and client must see the same from both. */
import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import http from 'node:http';
import http2 from 'node:http2';
import { buffer } from 'node:stream/consumers';
import { after, it } from 'node:test';
import * as fc from 'fast-check';
import { http2Line } from '../../src/l7/switch/configuration/server-connections.ts';
import { connect, protocols, type Protocol } from './http-exchanges.ts';
import { startNginx } from './reference-proxy.ts';
import { SwitchRig, route, serverRef } from './switch-rig.ts';

const pick = fc.constantFrom;
const joined = (parts: readonly string[], maxLength: number) =>
  fc.array(pick(...parts), { maxLength }).map((some) => some.join(''));
const signs = '!$&\'()*+,;=:@[]|^~-_{}"<>`'.split('');
const escapes = ['%20', '%2f', '%2F', '%7e', '%41', '%c3%A9', '%25', '%3F', '%23', '%0a', '%FF', '%2Ea'];
/** The limits list `..`, which only the L7 switch rejects, and TRACE, which only nginx does. */
const targets = fc
  .tuple(
    joined(['/', '/', '/a', 'B', 'a.b', '/./a', '/.a', ...signs, ...escapes], 8),
    fc.option(joined(['a', '/../', '?', '%', '%zz', '%00', '\\', ...signs, ...escapes], 6)),
  )
  .map(([path, query]) => `/${path}${query === null ? '' : `?${query}`}`);
const values = fc.oneof(
  joined(['a', 'B', 'a b', 'a\tb', 'é', '%', '\\', ...signs], 6),
  pick('v'.repeat(3000)),
);
const headerLists = (names: readonly string[]) =>
  fc.dictionary(pick(...names), fc.array(values, { minLength: 1, maxLength: 2 }), { maxKeys: 3 });
const sizes = pick(0, 1, 200, 16_384, 23_041, 30_720, 40_961, 200_000);
const requests = fc.record({
  method: pick(
    'GET',
    'GET',
    'HEAD',
    'POST',
    'POST',
    'PUT',
    'PATCH',
    'DELETE',
    'OPTIONS',
    'PROPFIND',
    'PURGE',
  ),
  target: targets,
  headers: headerLists(['accept', 'x-a', 'x_b', 'x.c', "x!'~", 'cache-control', 'via', 'accept-encoding']),
  cookie: pick([], ['a=1'], ['a=1; b="2"', 'c=']),
  size: sizes,
  hasLength: fc.boolean(),
  reply: fc.record({
    status: pick(200, 200, 201, 204, 206, 301, 304, 401, 404, 418, 500, 503),
    headers: headerLists(['set-cookie', 'x-a', 'x_b', 'link', 'vary']),
    size: sizes,
    hasLength: fc.boolean(),
  }),
});
type Request = typeof requests extends fc.Arbitrary<infer Value> ? Value : never;

const bodyOf = (size: number) => Buffer.alloc(size, '0\r\n\r\nGET /\xff');
/** Each proxy chooses these for itself. */
const ofProxy =
  /^(:.*|host|connection|keep-alive|transfer-encoding|content-length|date|server|x-forwarded-.*)$/;
const describeMessage = (headers: object, body: Buffer) => ({
  headers: Object.fromEntries(Object.entries(headers).filter(([name]) => !ofProxy.test(name))),
  body: `${body.length} ${hash('sha256', body)}`,
});

let reply: Request['reply'];
let received: object[] = [];

async function answer(request: http.IncomingMessage, response: http.ServerResponse): Promise<void> {
  const { method, url, headers } = request;
  received.push({ method, url, ...describeMessage(headers, await buffer(request)) });
  const size = reply.status === 204 || reply.status === 304 ? undefined : reply.size;
  const length = size !== undefined && reply.hasLength ? { 'content-length': size } : {};
  response.writeHead(reply.status, { ...reply.headers, ...length });
  response.end(size === undefined || method === 'HEAD' ? undefined : bodyOf(size));
}

const listener: http.RequestListener = (request, response) => void answer(request, response);

async function exchange(port: number, [from, to]: readonly [Protocol, Protocol], request: Request) {
  const { method, target, cookie, size, hasLength } = request;
  [reply, received] = [request.reply, []];
  // Node.js ends an HTTP/2 stream with the headers of these.
  const hasBody = !['GET', 'HEAD', 'DELETE', 'OPTIONS'].includes(method);
  const connection = connect(from, port);
  try {
    const client = connection.send(method, target, {
      [from === 'HTTP/2' ? ':authority' : 'host']: to === 'HTTP/2' ? 'http2.test' : 'http1.test',
      ...request.headers,
      ...(cookie.length > 0 && { cookie }),
      ...(hasBody && hasLength && { 'content-length': size }),
    });
    client.output.end(hasBody ? bodyOf(size) : undefined);
    const response = await client.response;
    assert.ok(response, 'a status arrives');
    return {
      status: response.status,
      ...describeMessage(response.headers, await buffer(response.body)),
      received,
    };
  } finally {
    connection.close();
  }
}

/** Declares a test for each pair of protocols, and a negative control. */
export async function compareWithNginx(parameters: { numRuns: number; seed?: number }): Promise<void> {
  const routes = [route('r', [{ backendRefs: [serverRef(1)] }])];
  const rigs = {
    'HTTP/1.1': await SwitchRig.start(1, () => http.createServer({ maxHeaderSize: 65_536 }, listener)),
    'HTTP/2': await SwitchRig.start(1, () => http2.createServer(listener)),
  };
  await rigs['HTTP/1.1'].apply(routes);
  await rigs['HTTP/2'].apply(routes, { lines: [http2Line] });
  const nginx = await startNginx({
    'HTTP/1.1': rigs['HTTP/1.1'].serverPort(1),
    'HTTP/2': rigs['HTTP/2'].serverPort(1),
  });
  after(() => Promise.all([nginx.stop(), ...protocols.map((protocol) => rigs[protocol].stop())]));
  const isSame = (pair: readonly [Protocol, Protocol]) =>
    fc.property(requests, async (request) => {
      const ours = await exchange(rigs[pair[1]].port, pair, request);
      assert.deepEqual(ours, await exchange(nginx.port, pair, request));
      assert.equal(ours.received.length, 1, 'both have forwarded it');
    });
  for (const from of protocols)
    for (const to of protocols)
      it(`generated requests from an ${from} client to an ${to} server`, () =>
        fc.assert(isSame([from, to]), parameters));

  it('negative control: a proxy that normalizes escapes differs', async () => {
    await rigs['HTTP/1.1'].apply(routes, { lines: ['http-request normalize-uri percent-to-uppercase'] });
    const run = fc.assert(isSame(['HTTP/1.1', 'HTTP/1.1']), { seed: 1, endOnFailure: true });
    await assert.rejects(run, /Property failed/);
  });
}
