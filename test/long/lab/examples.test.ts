import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import type { Socket } from 'node:net';
import { after, before, describe, it } from 'node:test';
import { connect } from 'node:tls';
import { hasStatus, readStatus, sleep } from '../../kernel/director-eyes.ts';
import { LabDirector } from '../../lab/director-process.ts';
import type { LabHost } from '../../lab/host.ts';
import { request } from '../../lab/http-client.ts';
import { layOutNetwork, type LabNetwork, type RealServerHost } from '../../lab/network.ts';
import { LabSockets } from '../../lab/sockets.ts';
import { until } from '../../support/until.ts';
import * as programs from './example-programs.ts';

/**
 * The Web, Cache, Mail and Media examples as they are, in front of Debian's servers. Two hosts have all their real server
 * addresses, and a third is a client in the same network.
 */

const examples = ['address-pool.yaml', 'web.yaml', 'cache.yaml', 'mail.yaml', 'media.yaml'];
const manifests = Object.fromEntries(
  examples.map((name) => [name, readFileSync(`examples/standalone/${name}`, 'utf8')]),
);
const rips = [
  ...new Set(
    Object.values(manifests)
      .join('')
      .match(/198\.51\.100\.\d+$/gm),
  ),
];
const vips = {
  web: '192.0.2.128',
  memcached: '192.0.2.20',
  redis: '192.0.2.21',
  pages: '192.0.2.22',
  mail: '192.0.2.30',
  video: '192.0.2.40',
  voice: '192.0.2.41',
  logs: '192.0.2.42',
};
const both = ['server1', 'server2'];
/** Addresses of the client, for schedulers that remember or hash them. */
const sources = Array.from({ length: 6 }, (_, index) => `192.0.2.${201 + index}`);
const nearSources = Array.from({ length: 8 }, (_, index) => `198.51.100.${201 + index}`);

const sockets = new LabSockets();
let network: LabNetwork;
let director: LabDirector;
let servers: readonly RealServerHost[];
let neighbour: LabHost;
let messageFiles: string[];

const ripsOf = ({ number }: RealServerHost): string[] =>
  rips.filter((rip) => Number(rip.at(-1)) % 2 === number % 2);
const distinct = (names: readonly (string | undefined)[]): string[] =>
  [...new Set(names.map(String))].toSorted();
const serverIn = (text: string): string | undefined => /server\d/.exec(text)?.[0];

before(async () => {
  await programs.mountPrograms();
  network = await layOutNetwork({ realServers: 3 });
  servers = network.realServers.slice(0, 2);
  neighbour = network.realServers[2] ?? assert.fail();
  await network.client.ip(sources.map((ip) => `addr add ${ip}/24 dev eth0`));
  await neighbour.ip(nearSources.map((ip) => `addr add ${ip}/24 dev eth0`));
  programs.startNginx(neighbour, '127.0.0.1');
  for (const server of servers) {
    await server.ip(ripsOf(server).map((rip) => `addr add ${rip}/24 dev eth0`));
    await server.prepareForDirectReturn([vips.memcached, vips.video, vips.voice]);
    await server.ip(['route add 198.51.100.0/24 dev eth0 table 100']);
    programs.startNginx(server, '198.51.100.13');
    programs.startMemcached(server);
    programs.startRedis(server);
    programs.startPostfix(server);
    programs.startDovecot(server);
    programs.startKamailio(server, [vips.voice, `198.51.100.7${server.number}`]);
  }
  messageFiles = servers.map(programs.startRsyslog);
  director = new LabDirector(network.director, manifests);
  director.spawn({ NODE_EXTRA_CA_CERTS: programs.certificate });
  await untilFailing([]);
});

after(async () => {
  sockets.close();
  await network.remove();
});

/** Waits until every service is ready, and exactly these real servers fail the checks of all their services. */
async function untilFailing(expected: readonly string[]): Promise<void> {
  const isSo = (): boolean => {
    if (!hasStatus(director)) return false;
    const { virtualServices, failing } = readStatus(director);
    const found = distinct(failing.map(({ realServer }) => realServer.split(':')[0]));
    return (
      virtualServices.every(
        ({ ready, realServers }) => ready && realServers.failing > 0 === expected.length > 0,
      ) && found.join() === distinct(expected).join()
    );
  };
  await until('the health checks agree', isSo, { timeoutMs: 90_000 }).catch(() =>
    assert.fail(`${JSON.stringify(readStatus(director).failing)}\n${[...programs.logs.values()].join('\n')}`),
  );
}

/** Sends each text once the server's output matches the pattern before it. @returns all output */
async function talk(socket: Socket, ...steps: readonly (string | RegExp)[]): Promise<string> {
  let heard = '';
  socket.on('data', (chunk) => (heard += chunk.toString())).on('error', (error) => (heard += error.message));
  for (const step of steps) {
    if (typeof step === 'string') socket.write(step);
    else
      await until(String(step), () => step.test(heard), { timeoutMs: 20_000 }).catch(() =>
        assert.fail(`no ${step} in: ${heard}`),
      );
  }
  socket.destroy();
  return heard;
}

function secure(socket: Socket, servername: string): Socket {
  return connect({ socket, servername, ca: readFileSync(programs.certificate) });
}

const outside = (vip: string, port: number, from = network.client.ip4): Socket =>
  sockets.connect(network.client, vip, port, { from });
const near = (vip: string, port: number, from = '198.51.100.13'): Socket =>
  sockets.connect(neighbour, vip, port, { from });

async function each<T>(list: readonly T[], ask: (item: T) => Promise<string>): Promise<string[]> {
  const names = [];
  for (const item of list) names.push(serverIn(await ask(item)));
  return distinct(names);
}

function deliver(socket: Socket): Promise<string> {
  const envelope =
    'EHLO client.example.net\r\nMAIL FROM:<a@example.net>\r\nRCPT TO:<b@example.org>\r\nDATA\r\n';
  return talk(socket, /^220 /, envelope, /^354 /m, 'Subject: lab\r\n\r\nHello\r\n.\r\n', /queued as/);
}

async function call(from: string): Promise<string> {
  const options = [
    `OPTIONS sip:b@${vips.voice} SIP/2.0`,
    `Via: SIP/2.0/UDP ${from};rport;branch=z9hG4bK${from}`,
    'From: <sip:a@example.net>;tag=1',
    'To: <sip:b@example.org>',
    `Call-ID: ${from}`,
    'CSeq: 1 OPTIONS',
    'Content-Length: 0\r\n\r\n',
  ].join('\r\n');
  return (await sockets.ask(network.client, vips.voice, 5060, { protocol: 'UDP', from, text: options }))
    .outcome;
}

/** Has several clients use a service in its own protocol. Each function returns the servers that responded. */
const clients: Record<string, () => Promise<string[]>> = {
  'nginx serves a client from one server over HTTP and HTTPS': () =>
    each(sources, async (from) => {
      const plain = await talk(outside(vips.web, 80, from), request('/'), /page$/);
      const tls = await talk(secure(outside(vips.web, 443, from), 'www.example.org'), request('/'), /page$/);
      assert.equal(serverIn(tls), serverIn(plain));
      return plain;
    }),
  'memcached gives a client in its network back what it has stored': () =>
    each(nearSources, async (from) => {
      await talk(near(vips.memcached, 11_211, from), `set ${from} 0 0 4\r\nmine\r\n`, /STORED/);
      return talk(near(vips.memcached, 11_211, from), `get ${from} name\r\n`, /mine[^]*END/);
    }),
  'Redis spreads the connections of one client in its network': () =>
    each(Array.from({ length: 40 }), () =>
      talk(near(vips.redis, 6379), 'CONFIG GET dbfilename\r\n', /server\d/),
    ),
  'Postfix accepts mail from anyone': () => each(both, () => deliver(outside(vips.mail, 25))),
  'Postfix accepts submissions from its network': () =>
    each([465, 587], (port) =>
      deliver(port === 465 ? secure(near(vips.mail, port), 'mx.example.org') : near(vips.mail, port)),
    ),
  'Dovecot opens a mailbox by IMAP': () =>
    each(both, () =>
      talk(near(vips.mail, 143), /^\* OK/, 'a LOGIN b lab\r\n', /^a OK/m, 'b SELECT INBOX\r\n', /^b OK/m),
    ),
  'Dovecot opens a mailbox by POP3': () =>
    each(both, () =>
      talk(near(vips.mail, 110), /^\+OK/, 'USER b\r\nPASS lab\r\n', /Logged in/, 'STAT\r\n', /^\+OK 0 0/m),
    ),
  'nginx streams a part of a film': () =>
    each(sources, () =>
      talk(
        secure(outside(vips.video, 443), 'video.example.org'),
        request('/film.mp4', 'video.example.org', 'Range: bytes=100000-'),
        /^HTTP\/1.1 206[^]*\r\n\r\n[a-z]{100000}$/,
      ),
    ),
  'Kamailio responds to callers': () => each(sources, call),
  'rsyslog gets the datagrams of one sender, spread over both': async () => {
    const text = `mark ${performance.now()}`;
    const sender = await sockets.openDatagramClient(network.client, vips.logs, {
      text: `<13>lab: ${text}`,
      timeoutMs: 1,
    });
    for (let sent = 0; sent < 4; sent++) await sender.ask(514);
    const counts = (): number[] =>
      messageFiles.map((file) => readFileSync(file, 'utf8').split(text).length - 1);
    await until('all datagrams are logged', () => counts().reduce((a, b) => a + b) === 4);
    return both.filter((_, index) => counts()[index] !== 0);
  },
};

const askCache = async (path: string, from: string): Promise<string | undefined> =>
  /X-Served: (.*)\r/.exec(await talk(outside(vips.pages, 80, from), request(path), /page/))?.[1];

describe('the examples', () => {
  before(async () => {
    for (const server of servers)
      await talk(
        sockets.connect(neighbour, server.rip4, 11_211),
        `set name 0 0 7\r\n${server.name}\r\n`,
        /STORED/,
      );
  });

  it('have no warning, and a health check for every real server', () => {
    const { problems, counts } = readStatus(director);
    assert.deepEqual(problems, []);
    assert.equal(counts.checked, counts.realServers);
  });

  // Schedulers that count connections may send all of these clients, which come one by one, to the same server.
  for (const [name, ask] of Object.entries(clients))
    it(name, async () =>
      assert.match((await ask()).join(), /spread/.test(name) ? /^server1,server2$/ : /^(server\d,?)+$/),
    );

  it('the page cache uses both proxies, and each fetches a page once', async () => {
    const served = [];
    for (const from of sources) served.push(await askCache('/news', from));
    assert.deepEqual(distinct(served.slice(0, 2)), ['server1 MISS', 'server2 MISS']);
    assert.deepEqual(distinct(served.slice(2)), ['server1 HIT', 'server2 HIT']);
  });

  it('refuse other networks where they say so', async () => {
    for (const [vip, port] of [
      [vips.memcached, 11_211],
      [vips.redis, 6379],
      [vips.mail, 587],
      [vips.mail, 143],
    ] as const)
      assert.equal((await sockets.ask(network.client, vip, port)).outcome, 'ECONNREFUSED');
  });

  it('serve every client from the other host when the programs of one have ended', async () => {
    const [ended, left] = servers;
    assert.ok(ended && left);
    ended.killAll();
    await untilFailing(ripsOf(ended));
    await sleep(1000);
    for (const [name, ask] of Object.entries(clients)) assert.deepEqual(await ask(), [left.name], name);
    assert.equal(await askCache('/news', network.client.ip4), `${left.name} HIT`);
  });
});
