/** What each side of an exchange sees of the other, also when that goes away: through the L7 switch and through nginx. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { OutgoingHttpHeaders } from 'node:http';
import { buffer } from 'node:stream/consumers';
import http2 from 'node:http2';
import { after, describe, it } from 'node:test';
import { http2Line } from '../../src/l7/switch/configuration/server-connections.ts';
import { sendCommand } from '../../src/l7/switch/haproxy/command-socket.ts';
import {
  ScriptedServer,
  connect,
  protocols,
  type ClientSide,
  type Protocol,
  type ServerSide,
} from './http-exchanges.ts';
import { startNginx } from './reference-proxy.ts';
import { LoopbackSwitch } from './switch-on-loopback.ts';
import { SwitchRig, route, serverRef } from './switch-rig.ts';

/** Below every timeout of either proxy, so that none of those can pass a test. */
const timeout = 50_000;
/** More than the L7 switch waits for before it chooses a server. */
const part = Buffer.alloc(40_000);
const unknownLength = {};
const lengths = { 'with a length': { 'content-length': 1_000_000 }, 'without a length': unknownLength };

type Begin = (
  method: string,
  headers: OutgoingHttpHeaders,
  write: (output: ClientSide['output']) => void,
  target?: string,
) => Promise<{ readonly client: ClientSide; readonly server: ServerSide }>;
type How = 'disconnect' | 'reset';

interface Moment {
  readonly who: 'client' | 'server';
  readonly when: string;
  /** @returns what the other side sees */
  readonly play: (begin: Begin, how: How) => Promise<string>;
  readonly right: string;
  /** The wrong result that HAProxy 2.6 may have with these protocols. The table of limits lists each. */
  readonly before3?: (client: Protocol, server: Protocol) => string | undefined;
}

async function statusAt(client: ClientSide): Promise<string> {
  const response = await client.response;
  response?.body.resume();
  return String(response?.status ?? 'no status');
}

async function post(begin: Begin) {
  const sides = await begin('POST', { 'content-length': 6 }, (output) => output.end('item=1'));
  sides.server.body.resume();
  assert.equal(await sides.server.ending, 'complete');
  return sides;
}

async function uploadPart(begin: Begin, length: OutgoingHttpHeaders) {
  const sides = await begin('POST', length, (output) => output.write(part));
  let bytes = 0;
  await new Promise<void>((resolve) =>
    sides.server.body.on('data', (data: Buffer) => (bytes += data.length) === part.length && resolve()),
  );
  return sides;
}

async function downloadPart(begin: Begin, length: OutgoingHttpHeaders) {
  const { client, server } = await begin('GET', {}, (output) => output.end());
  server.body.resume();
  server.respond(200, length);
  server.output.write('first half');
  const response = await client.response;
  assert.equal(response?.status, 200);
  await once(response.body, 'data');
  return { client, server, response };
}

const moments: readonly Moment[] = [
  {
    who: 'server',
    when: 'before its headers',
    async play(begin, how) {
      const { client, server } = await post(begin);
      server[how]();
      return statusAt(client);
    },
    right: '502',
    before3: () => 'no status',
  },
  {
    who: 'client',
    when: 'before the headers of the response',
    async play(begin, how) {
      const { client, server } = await post(begin);
      client[how]();
      return server.closed.then(() => 'closed');
    },
    right: 'closed',
  },
  ...Object.entries(lengths).flatMap(([kind, length]): Moment[] => [
    {
      who: 'server',
      when: `in a request body ${kind}`,
      async play(begin, how) {
        const { client, server } = await uploadPart(begin, length);
        server[how]();
        return statusAt(client);
      },
      right: '502',
      before3: () => 'no status',
    },
    {
      who: 'client',
      when: `in a request body ${kind}`,
      async play(begin, how) {
        const { client, server } = await uploadPart(begin, length);
        client[how]();
        return server.ending;
      },
      right: 'broken',
      before3: (_, server) => (server === 'HTTP/2' && length === unknownLength ? 'complete' : undefined),
    },
    {
      who: 'server',
      when: `in a response body ${kind}`,
      async play(begin, how) {
        const { server, response } = await downloadPart(begin, length);
        server[how]();
        return response.ending;
      },
      right: 'broken',
      before3: (client) => (client === 'HTTP/2' && length === unknownLength ? 'complete' : undefined),
    },
    {
      who: 'client',
      when: `in a response body ${kind}`,
      async play(begin, how) {
        const { client, server } = await downloadPart(begin, length);
        client[how]();
        return server.closed.then(() => 'closed');
      },
      right: 'closed',
    },
  ]),
];

const servers = { 'HTTP/1.1': new ScriptedServer('HTTP/1.1'), 'HTTP/2': new ScriptedServer('HTTP/2') };
const hosts = { 'HTTP/1.1': 'http1.test', 'HTTP/2': 'http2.test' };

async function startSwitch(protocol: Protocol): Promise<SwitchRig> {
  const rig = await SwitchRig.start(1, () => servers[protocol].server);
  await rig.apply([route('r', [{ backendRefs: [serverRef(1)] }])], {
    lines: protocol === 'HTTP/2' ? [http2Line] : [],
  });
  return rig;
}

const rigs = { 'HTTP/1.1': await startSwitch('HTTP/1.1'), 'HTTP/2': await startSwitch('HTTP/2') };
const nginx = await startNginx({
  'HTTP/1.1': rigs['HTTP/1.1'].serverPort(1),
  'HTTP/2': rigs['HTTP/2'].serverPort(1),
});
after(async () => {
  for (const protocol of protocols) servers[protocol].disconnectAll();
  await Promise.all([nginx.stop(), ...protocols.map((protocol) => rigs[protocol].stop())]);
});

/** Plays on connections that have carried a request already, because proxies treat those differently. */
async function exchange<Result>(
  port: number,
  [from, to]: readonly [Protocol, Protocol],
  play: (begin: Begin) => Promise<Result>,
): Promise<Result> {
  const connection = connect(from, port);
  const host = { [from === 'HTTP/2' ? ':authority' : 'host']: hosts[to] };
  const { count } = servers[to];
  try {
    const first = connection.send('GET', '/ready', host);
    first.output.end();
    assert.equal(await statusAt(first), '200');
    await (
      await first.response
    )?.ending;
    const result = await play(async (method, headers, write, target = '/') => {
      const server = servers[to].next();
      const client = connection.send(method, target, { ...host, ...headers });
      write(client.output);
      return { client, server: await server };
    });
    assert.equal(servers[to].count - count, 1, 'the request arrives once');
    return result;
  } finally {
    connection.close();
  }
}

const isBefore3 = /^Version: 2\./m.test(await sendCommand(rigs['HTTP/1.1'].socket, 'show info'));
const expecting = { expect: '100-continue', 'content-length': 6 };

for (const pair of protocols.flatMap((from) => protocols.map((to) => [from, to] as const)))
  describe(`from an ${pair[0]} client to an ${pair[1]} server`, () => {
    const { port } = rigs[pair[1]];
    for (const { who, when, play, right, before3 } of moments)
      for (const how of ['disconnect', 'reset'] as const)
        it(`the ${who} ${how}s ${when}`, { timeout }, async () => {
          assert.equal(await exchange(nginx.port, pair, (begin) => play(begin, how)), right, 'nginx');
          const seen = await exchange(port, pair, (begin) => play(begin, how));
          if (!isBefore3 || seen !== before3?.(...pair)) assert.equal(seen, right);
        });

    it('the server refuses a body before the client has sent it', { timeout }, () =>
      exchange(port, pair, async (begin) => {
        const { client, server } = await begin('PUT', expecting, () => {});
        let isAllowed = false;
        void client.continued.then(() => (isAllowed = true));
        server.respond(401);
        server.output.end();
        assert.deepEqual(
          [server.headers.expect, await statusAt(client), isAllowed],
          ['100-continue', '401', false],
        );
      }),
    );

    it('the server asks for a body', { timeout }, () =>
      exchange(port, pair, async (begin) => {
        const { client, server } = await begin('PUT', expecting, () => {});
        server.allowBody();
        await client.continued;
        client.output.end('item=1');
        assert.equal(String(await buffer(server.body)), 'item=1');
        server.respond(201);
        server.output.end();
        assert.equal(await statusAt(client), '201');
      }),
    );

    it('the server gets the request as the client sent it', { timeout }, async () => {
      const body = Buffer.from(Array.from({ length: 100_000 }, (_, index) => index % 251));
      const headers = {
        'content-length': String(body.length),
        authorization: 'Bearer a,b',
        cookie: 'a=1; b="2"',
        'x-empty': '',
        x_underscore: 'a  b',
        'accept-encoding': 'br;q=1.0, *;q=0',
      };
      for (const target of ['/a//b/;c=%2F%20+@?x=%7e%2f&&y=[1]+', '/a?', '//a/'])
        await exchange(port, pair, async (begin) => {
          const { client, server } = await begin('PATCH', headers, (output) => output.end(body), target);
          assert.deepEqual([server.method, server.target], ['PATCH', target]);
          assert.equal(server.headers[':authority'] ?? server.headers.host, hosts[pair[1]]);
          const own = /^(:.*|host|connection|x-forwarded-(for|proto|port))$/;
          assert.deepEqual(
            Object.fromEntries(Object.entries(server.headers).filter(([name]) => !own.test(name))),
            headers,
          );
          assert.ok(body.equals(await buffer(server.body)));
          server.respond(204);
          server.output.end();
          assert.equal(await statusAt(client), '204');
        });
    });
  });

it('an HTTP/2 client may upload a megabyte per round trip', async () => {
  const session = http2.connect(`http://127.0.0.1:${rigs['HTTP/1.1'].port}`);
  const [settings] = await once(session, 'remoteSettings');
  session.destroy();
  assert.equal(settings.initialWindowSize, 2 ** 20);
});

it('the L7 switch warns at start of an HAProxy before 3.0, and of no other', async () => {
  const lvsSwitch = await LoopbackSwitch.create();
  await lvsSwitch.start();
  await lvsSwitch.remove();
  const warnings = lvsSwitch.lines.filter(({ hint }) => String(hint).includes('HAProxy 3.0'));
  assert.equal(warnings.length, isBefore3 ? 1 : 0);
});
