import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import https from 'node:https';
import net from 'node:net';
import { dirname, join } from 'node:path';
import tls from 'node:tls';
import { after, before, describe, it } from 'node:test';
import type { Resource } from '#api';
import { makeCertificate } from '#http-server';
import { sendCommand } from '../../src/l7/switch/haproxy/command-socket.ts';
import { toParsed } from '../support/parsed.ts';
import { SwitchRig, echo, serverRef } from './switch-rig.ts';

/** Connections that go to servers by the name that their clients ask for in TLS. */

let rig: SwitchRig;
before(async () => {
  const makers = [greeter, greeter, echo, answerAtEnd];
  rig = await SwitchRig.start(makers.length, (server) => makers[server - 1](server));
});
after(() => rig.stop());

/** Says by which server, in TLS or not, and what it was asked for. */
function greeter(server: number): net.Server {
  const { cert, key } = makeCertificate(`server-${server}`, Date.now(), randomBytes(8));
  const secure = tls.createServer({ cert, key }, (socket) =>
    socket.on('error', () => {}).end(`${server} by TLS for ${String(socket.servername)}`),
  );
  secure.on('tlsClientError', () => {});
  return net.createServer((socket) => {
    socket
      .on('error', () => {})
      .once('data', (first: Buffer) => {
        if (first[0] !== 0x16) {
          socket.end(`${server} without TLS: ${first.toString()}`);
          return;
        }
        socket.pause();
        socket.unshift(first);
        secure.emit('connection', socket);
      });
  });
}

/** Returns what it has read, once its client has half-closed the connection. */
function answerAtEnd(): net.Server {
  return net.createServer({ allowHalfOpen: true }, (socket) => {
    let text = '';
    socket.on('error', () => {}).on('data', (bytes) => (text += String(bytes)));
    socket.on('end', () => socket.end(text));
  });
}

interface Listener {
  readonly protocol: 'TLS' | 'HTTPS';
  readonly mode?: 'Terminate' | 'Passthrough';
  readonly hostname?: string;
}

/** A Gateway with a certificate for everybody who ends TLS. */
function gateway(listeners: Readonly<Record<string, Listener>>): readonly Resource[] {
  const { cert, key } = makeCertificate('switch', Date.now(), randomBytes(8));
  return [
    toParsed({
      apiVersion: 'v1',
      kind: 'Secret',
      type: 'kubernetes.io/tls',
      metadata: { name: 'switch' },
      stringData: { 'tls.crt': cert, 'tls.key': key },
    }),
    toParsed({
      apiVersion: 'gateway.networking.k8s.io/v1',
      kind: 'Gateway',
      metadata: { name: 'web' },
      spec: {
        addresses: [{ value: '192.0.2.10' }],
        listeners: Object.entries(listeners).map(([name, { protocol, mode = 'Terminate', hostname }]) => ({
          name,
          port: 443,
          protocol,
          ...(hostname === undefined ? {} : { hostname }),
          tls: { mode, ...(mode === 'Terminate' ? { certificateRefs: [{ name: 'switch' }] } : {}) },
        })),
      },
    }),
  ];
}

function tlsRoute(hostname: string, ...backendRefs: readonly object[]): Resource {
  return toParsed({
    apiVersion: 'gateway.networking.k8s.io/v1',
    kind: 'TLSRoute',
    metadata: { name: hostname.replace('*', 'all') },
    spec: { parentRefs: [{ name: 'web' }], hostnames: [hostname], rules: [{ backendRefs }] },
  });
}

const httpRoute = toParsed({
  apiVersion: 'gateway.networking.k8s.io/v1',
  kind: 'HTTPRoute',
  metadata: { name: 'pages' },
  spec: { parentRefs: [{ name: 'web' }], rules: [{ backendRefs: [serverRef(3)] }] },
});

/** What a client sees: whose certificate, and what the server says. Rejects if the connection ends before. */
async function connect(servername: string): Promise<string> {
  const socket = tls.connect({ host: '127.0.0.1', port: rig.tlsPort, servername, rejectUnauthorized: false });
  const ended = once(socket, 'close').then(() => Promise.reject(new Error('the connection has ended')));
  await Promise.race([once(socket, 'secureConnect'), ended]);
  ended.catch(() => {});
  const { subject } = socket.getPeerCertificate();
  socket.write('hello');
  let text = '';
  for await (const chunk of socket) text += String(chunk);
  return `${String(subject.CN)}: ${text}`;
}

function ask(host: string, servername = host, localAddress = '127.0.0.1') {
  return new Promise<{ status: number; headers: Readonly<Record<string, string>> }>((resolve, reject) => {
    const to = { host: '127.0.0.1', port: rig.tlsPort, localAddress, agent: false };
    https
      .request({ ...to, servername, rejectUnauthorized: false, headers: { host } }, (answer) => {
        let body = '';
        answer.setEncoding('utf8').on('data', (text: string) => (body += text));
        answer.on('end', () => {
          const headers = answer.headers['x-echo'] === undefined ? {} : JSON.parse(body).headers;
          resolve({ status: answer.statusCode ?? 0, headers });
        });
      })
      .on('error', reject)
      .end();
  });
}

/** Clients would refuse its certificate, and those of this test do not. */
const errors = () => rig.desired?.rejections.filter(({ severity }) => severity === 'error');

const isEnded = /ended|ECONNRESET|disconnected|socket|alert/;

describe('a listener that passes TLS through', () => {
  it('sends each connection to the server of the name, which has the certificate: TLSRouteSimpleSameNamespace', async () => {
    await rig.apply([
      ...gateway({ all: { protocol: 'TLS', mode: 'Passthrough' } }),
      tlsRoute('one.example.org', serverRef(1)),
      tlsRoute('*.example.org', serverRef(2)),
    ]);
    assert.deepEqual(errors(), []);
    assert.equal(await connect('one.example.org'), 'server-1: 1 by TLS for one.example.org');
    assert.equal(await connect('ONE.example.org'), 'server-1: 1 by TLS for ONE.example.org');
    assert.equal(await connect('a.b.example.org'), 'server-2: 2 by TLS for a.b.example.org');
  });

  it('TLSRouteHostnameIntersection', async () => {
    await rig.apply([
      ...gateway({
        exact: { protocol: 'TLS', mode: 'Passthrough', hostname: 'www.shop.org' },
        wide: { protocol: 'TLS', mode: 'Passthrough', hostname: '*.blog.org' },
      }),
      tlsRoute('*.org', serverRef(2)),
      tlsRoute('one.blog.org', serverRef(1)),
    ]);
    for (const [name, server] of Object.entries({ 'www.shop.org': 2, 'one.blog.org': 1, 'two.blog.org': 2 }))
      assert.equal(await connect(name), `server-${server}: ${server} by TLS for ${name}`);
    await assert.rejects(connect('other.shop.org'), isEnded);
  });

  it('ends connections for other names, without a name, and without TLS', async () => {
    await assert.rejects(connect('example.org'), isEnded);
    await assert.rejects(connect('example.com'), isEnded);
    await assert.rejects(connect(''), isEnded);
    for (const words of ['GET / HTTP/1.1\r\nHost: one.example.org\r\n\r\n', '']) {
      const socket = net.connect(rig.tlsPort, '127.0.0.1').on('error', () => {});
      if (words !== '') socket.write(words);
      await once(socket.resume(), 'close');
    }
  });

  it('divides connections by weight, and refuses the share of a backend that does not exist', async () => {
    await rig.apply([
      ...gateway({ all: { protocol: 'TLS', mode: 'Passthrough' } }),
      tlsRoute('shared.example.org', serverRef(1, { weight: 2 }), serverRef(2), {
        ...serverRef(9),
        weight: 1,
      }),
    ]);
    const seen = { 1: 0, 2: 0, nobody: 0 };
    for (let nth = 0; nth < 200; nth++) {
      const text = await connect('shared.example.org').catch(() => 'nobody');
      seen[text.includes('server-1') ? 1 : text.includes('server-2') ? 2 : 'nobody']++;
    }
    console.log(seen);
    assert.ok(seen[1] > seen[2] && seen[1] > seen.nobody);
    assert.ok(seen[2] > 20 && seen.nobody > 20);
  });
});

it('a TLSRoute carries the response to a client that has half-closed its connection', async () => {
  await rig.apply([
    ...gateway({
      mail: { protocol: 'TLS', hostname: 'mail.example.org' },
      own: { protocol: 'TLS', mode: 'Passthrough' },
    }),
    tlsRoute('mail.example.org', serverRef(4)),
  ]);
  const socket = tls.connect({
    host: '127.0.0.1',
    port: rig.tlsPort,
    servername: 'mail.example.org',
    rejectUnauthorized: false,
  });
  await once(socket, 'secureConnect');
  let text = '';
  for await (const chunk of socket.end('hello')) text += String(chunk);
  assert.equal(text, 'hello');
});

describe('HTTPS, and connections that end here or not, on one port', () => {
  const all = gateway({
    pages: { protocol: 'HTTPS' },
    mail: { protocol: 'TLS', mode: 'Terminate', hostname: 'mail.example.org' },
    own: { protocol: 'TLS', mode: 'Passthrough', hostname: '*.own.example.org' },
  });
  const routes = [
    httpRoute,
    tlsRoute('mail.example.org', serverRef(2)),
    tlsRoute('a.own.example.org', serverRef(1)),
  ];

  it('are told apart by the name: TLSRouteMixedTerminationSameNamespace', async () => {
    await rig.apply([...all, ...routes]);
    assert.deepEqual(errors(), []);
    assert.equal(await connect('a.own.example.org'), 'server-1: 1 by TLS for a.own.example.org');
    assert.equal(await connect('mail.example.org'), 'switch: 2 without TLS: hello');
    assert.equal((await ask('www.example.org')).status, 200);
    assert.equal((await ask('www.example.org', '')).status, 200);
    await assert.rejects(connect('b.own.example.org'), isEnded);
  });

  it('leave servers the address of the client', async () => {
    const { headers } = await ask('www.example.org', 'www.example.org', '127.0.0.9');
    assert.equal(headers['x-forwarded-for'], '127.0.0.9');
    assert.equal(headers['x-forwarded-proto'], 'https');
    assert.equal(headers['x-forwarded-port'], '443');
  });

  it('answer 421 to a host that needs another connection', async () => {
    for (const host of ['a.own.example.org', 'mail.example.org'])
      assert.equal((await ask(host, 'www.example.org')).status, 421);
  });

  it('are served on after a reload that has failed, since the worker was too busy to hand its sockets over', async () => {
    const worker = Number(/^Pid: (\d+)$/m.exec(await sendCommand(rig.socket, 'show info'))?.[1]);
    // What the new worker does to the old one: it pauses it, and wakes it up when it gives up.
    for (const signal of ['SIGTTOU', 'SIGTTIN'] as const) {
      process.kill(worker, signal);
      await new Promise((resolve) => setTimeout(resolve, 200));
    }
    assert.equal((await ask('www.example.org')).status, 200);
    assert.equal(await connect('mail.example.org'), 'switch: 2 without TLS: hello');
  });

  it('trust nobody else who says whose connection it is', async () => {
    const names = rig.desired?.configuration.listeners.flatMap(({ socket }) => socket ?? []) ?? [];
    assert.equal(names.length, 2);
    for (const name of names) {
      const path = join(dirname(rig.socket), name.slice(name.indexOf('/') + 1, -1));
      const socket = net.connect({ path }).on('error', () => {});
      const claim = 'PROXY TCP4 198.51.100.66 192.0.2.10 1234 443\r\n';
      await once(socket, 'connect');
      socket.write(claim);
      const secure = tls.connect({ socket, servername: 'mail.example.org', rejectUnauthorized: false });
      secure.on('error', () => {}).write('hello');
      let text = '';
      secure.on('data', (chunk: Buffer) => (text += chunk.toString()));
      await new Promise((resolve) => secure.once('close', resolve));
      assert.equal(text, '');
    }
  });
});
