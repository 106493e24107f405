import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import http from 'node:http';
import https from 'node:https';
import net from 'node:net';
import { after, before, describe, it } from 'node:test';
import tls from 'node:tls';
import { createLogger } from '../../src/cli/process/logger.ts';
import { makeCertificate } from '#http-server';
import { readCounters } from '../../src/l7/switch/haproxy/counters.ts';
import { toParsed } from '../support/parsed.ts';
import { until } from '../support/until.ts';
import { SwitchRig, echo, route, serverRef } from './switch-rig.ts';

/** The log names the rule of each request, and the reason for each response that the switch makes itself. */

const certificate = makeCertificate('www.example.org', Date.now(), randomBytes(8));
const closed = net.createServer();
const servers = [
  echo(1),
  closed,
  https.createServer(certificate),
  net.createServer((socket) =>
    socket.on('error', () => {}).once('data', () => socket.end('nonsense\r\n\r\n')),
  ),
  net.createServer((socket) => socket.on('error', () => {}).once('data', () => socket.end())),
  http.createServer((_, response) => response.writeHead(500).end()),
  http.createServer(() => {}),
];

const gatewayApi = 'gateway.networking.k8s.io/v1';
const object = (apiVersion, kind, name, fields) =>
  toParsed({ apiVersion, kind, metadata: { name }, ...fields });
const to = (value, server, more = {}) => ({
  matches: [{ path: { value } }],
  backendRefs: [serverRef(server)],
  ...more,
});
const objects = [
  route(
    'site',
    [
      to('/ok', 1),
      { matches: [{ path: { value: '/ok' }, method: 'PUT' }], backendRefs: [serverRef(1)] },
      to('/closed', 2),
      to('/tls', 3),
      to('/nonsense', 4),
      to('/ends', 5),
      to('/500', 6),
      to('/slow', 7, { timeouts: { request: '100ms' } }),
      to('/missing', 99),
      to('/drained', 0, { backendRefs: [{ ...serverRef(0), name: 'drained' }] }),
      to('/split', 0, { backendRefs: [serverRef(6), serverRef(99)] }),
      to('/silent', 7),
    ],
    ['www.example.org'],
  ),
  object('networking.lvs-operator.io/v1alpha1', 'RealServer', 'drained', {
    spec: { addresses: ['198.51.100.1'], ports: [{ port: 80 }], state: 'Drained' },
  }),
  object('v1', 'ConfigMap', 'ca', { data: { 'ca.crt': certificate.cert } }),
  object(gatewayApi, 'BackendTLSPolicy', 'tls', {
    spec: {
      targetRefs: [serverRef(3)],
      validation: {
        hostname: 'other.example.org',
        caCertificateRefs: [{ group: '', kind: 'ConfigMap', name: 'ca' }],
      },
    },
  }),
  object('v1', 'Secret', 'web', {
    type: 'kubernetes.io/tls',
    stringData: { 'tls.crt': certificate.cert, 'tls.key': certificate.key },
  }),
];
const secure = { name: 'https', port: 443, protocol: 'HTTPS', tls: { certificateRefs: [{ name: 'web' }] } };
const gateway = (...listeners) =>
  object(gatewayApi, 'Gateway', 'web', { spec: { addresses: [{ value: '192.0.2.10' }], listeners } });

let base: SwitchRig;
const started = [];
before(async () => {
  base = await SwitchRig.start(servers.length, (server) => servers[server - 1]);
});
after(async () => {
  for (const { rig, log } of started) {
    await rig.stop();
    log.close();
  }
  await base.stop();
});

async function start({ hasAll }, more) {
  const lines = [];
  const logger = createLogger({ level: 'info' }, 'json', (line) => lines.push(JSON.parse(line)));
  const { rig, log } = await base.startLogging({ logger, accessLogger: hasAll ? logger : undefined });
  started.push({ rig, log });
  await rig.apply([...objects, ...more]);
  log.setNames(rig.desired);
  /** Returns the first line since `act` that fits. */
  const lineOf = async (act, fits = () => true) => {
    const from = lines.length;
    await act();
    await until('the line is logged', () => lines.slice(from).some(fits));
    return lines.slice(from).find(fits);
  };
  return { rig, log, lines, lineOf };
}

async function send(port, text) {
  const socket = net.connect(port, '127.0.0.1').on('error', () => {});
  socket.resume().write(text, 'latin1');
  await new Promise((resolve) => socket.on('close', resolve));
}

function shakeHands(port, options) {
  const socket = tls.connect({ port, host: '127.0.0.1', rejectUnauthorized: false, ...options });
  return new Promise((resolve) =>
    socket
      .on('secureConnect', () => socket.end())
      .on('error', () => {})
      .on('close', resolve)
      .resume(),
  );
}

describe('by default', () => {
  let one;
  before(async () => {
    one = await start({ hasAll: false }, [gateway(secure)]);
    // Its port stays in the configuration.
    const { port } = closed.address();
    closed.close();
    closed.address = () => ({ port });
  });

  for (const [path, status, reason, rule] of [
    ['/nothing', 404, 'NoRoute', undefined],
    ['/ok/../a', 400, 'InvalidRequest', undefined],
    ['/closed', 503, 'ConnectionRefused', 2],
    ['/tls', 503, 'ServerTLSFailed', 3],
    ['/nonsense', 502, 'InvalidResponse', 4],
    ['/ends', 502, 'ServerClosed', 5],
    ['/500', 500, 'ServerError', 6],
    ['/slow', 504, 'ServerTimeout', 7],
    ['/missing', 500, 'InvalidBackend', 8],
    ['/drained', 503, 'NoReadyServer', 9],
  ])
    it(`${path} is logged as ${reason}`, async () => {
      const line = await one.lineOf(() =>
        send(one.rig.port, `POST ${path} HTTP/1.1\r\nHost: www.example.org\r\nConnection: close\r\n\r\n`),
      );
      assert.deepEqual(
        [line.level, line.client, line.host, line.path, line.status, line.reason, line.rule],
        ['warn', '127.0.0.1', 'www.example.org', path, status, reason, rule],
      );
    });

  it('a failed handshake of a client is logged', async () => {
    const line = await one.lineOf(() =>
      shakeHands(one.rig.tlsPort, { maxVersion: 'TLSv1.2', ciphers: 'AES128-SHA' }),
    );
    assert.deepEqual(
      [line.reason, line.detail],
      ['ClientTLSFailed', 'SSL handshake failure: no shared cipher'],
    );
  });

  it('good requests, health checks and lines of other programs are not logged, nor counted as 4xx', async () => {
    const { rig, log, lineOf } = one;
    const count = async () =>
      [...(await readCounters(rig.socket)).listeners.values()].map(({ answers }) => answers['4xx']);
    const before4xx = await count();
    const line = await lineOf(async () => {
      for (const port of [rig.port, rig.tlsPort])
        for (const end of ['resetAndDestroy', 'end'])
          for (let round = 0; round < 10; round++) {
            const socket = net.connect(port, '127.0.0.1').on('error', () => {});
            await once(socket, 'connect');
            if (round % 2 === 1) await rig.ask({ path: '/ok' });
            await new Promise((resolve) => socket.resume()[end]().on('close', resolve));
          }
      for (const ALPNProtocols of [undefined, ['http/1.1']]) {
        const socket = net.connect(rig.tlsPort, '127.0.0.1');
        const secured = tls
          .connect({ socket, ALPNProtocols, rejectUnauthorized: false })
          .on('error', () => {});
        await once(secured.resume(), 'session');
        await once(socket.resetAndDestroy(), 'close');
      }
      const stranger = createSocket('udp4');
      stranger.send('0000000000000000 192.0.2.1', log.settings.port, '127.0.0.1', () => stranger.close());
      await once(stranger, 'close');
      await rig.ask({ path: '/500' });
    });
    assert.equal(line.path, '/500', JSON.stringify(line));
    assert.deepEqual(await count(), before4xx);
  });

  it('a flood of one error is counted, and hides no other', async () => {
    const { rig, lines, lineOf } = one;
    const summary = () => lines.find(({ NoRoute }) => NoRoute > 0);
    const flood = () => Promise.all(Array.from({ length: 50 }, () => rig.ask({ path: '/flood' })));
    // Twice the limit, because a window may end in between.
    await flood();
    await lineOf(
      () => rig.ask({ path: '/missing' }),
      ({ path }) => path === '/missing',
    );
    await until('a summary is logged', async () => summary() !== undefined || flood().then(() => false), {
      intervalMs: 100,
    });
    assert.equal(summary().message, 'more requests failed than were logged');
  });

  it('floods on many routes do not hide the first error of another route', async () => {
    const names = Array.from({ length: 12 }, (_, index) => `failing-${index}`);
    const routes = names.map((name) => route(name, [to(`/${name}`, 99)], ['www.example.org']));
    const { rig, lineOf } = await start({ hasAll: false }, routes);
    for (const name of names.slice(1))
      for (let sent = 0; sent < 20; sent++) await rig.ask({ path: `/${name}` });
    const line = await lineOf(
      () => rig.ask({ path: '/failing-0' }),
      ({ path }) => path === '/failing-0',
    );
    assert.equal(line.message, 'a request failed');
  });
});

describe('the access log', () => {
  let one;
  before(async () => {
    const passthrough = {
      name: 'tls',
      port: 443,
      protocol: 'TLS',
      hostname: 'raw.example.org',
      tls: { mode: 'Passthrough' },
    };
    const raw = object(gatewayApi, 'TLSRoute', 'raw', {
      spec: {
        parentRefs: [{ name: 'web' }],
        hostnames: ['raw.example.org'],
        rules: [{ backendRefs: [serverRef(3)] }],
      },
    });
    one = await start({ hasAll: true }, [
      gateway({ ...secure, hostname: 'www.example.org' }, passthrough),
      raw,
    ]);
  });

  it('tells rules apart that share a backend', async () => {
    for (const [method, rule] of [
      ['GET', 0],
      ['PUT', 1],
    ]) {
      const {
        time: _,
        bytes,
        connectMs,
        responseMs,
        totalMs,
        ...line
      } = await one.lineOf(() => one.rig.ask({ path: '/ok/a', method }));
      assert.ok([bytes, connectMs, responseMs, totalMs].every((number) => number >= 0));
      assert.deepEqual(line, {
        level: 'info',
        message: 'request',
        client: '127.0.0.1',
        method,
        host: 'www.example.org',
        path: '/ok/a',
        protocol: 'HTTP/1.1',
        status: 200,
        listener: 'VirtualService default/web port 80',
        route: 'HTTPRoute default/site',
        rule,
        backend: 'RealServer default/server-1:80',
        server: `127.0.0.1:${one.rig.serverPort(1)}`,
      });
    }
    assert.equal((await one.lineOf(() => one.rig.ask({ path: '/split' }))).rule, 10);
  });

  it('has no status for a client that has left before any response', async () => {
    const leave = async () => {
      const socket = net.connect(one.rig.port, '127.0.0.1');
      socket.write('GET /silent HTTP/1.1\r\nHost: www.example.org\r\n\r\n');
      await once(servers[6], 'request');
      socket.resetAndDestroy();
    };
    const line = await one.lineOf(leave, ({ path }) => path === '/silent');
    assert.deepEqual([line.reason, line.status], ['ClientClosed', undefined]);
  });

  it('has no credentials, and only printable text', async () => {
    const headers = 'Cookie: a=secret\r\nAuthorization: secret\r\nConnection: close\r\n\r\n';
    for (const [target, host, path] of [
      ['/ok/"\\\xff?token=secret', 'www.example.org', '/ok/"\\%FF'],
      ['http://me:secret@www.example.org/ok?secret', 'www.example.org', '/ok'],
      ['/ok/a;jsessionid=secret/b', 'www.example.org', '/ok/a;/b'],
      ['/ok//a@b', 'a \x1b[2J', '/ok//a@b'],
    ]) {
      const line = await one.lineOf(() =>
        send(one.rig.port, `GET ${target} HTTP/1.1\r\nHost: ${host}\r\n${headers}`),
      );
      assert.doesNotMatch(JSON.stringify(line), /secret|[^ -~]|\\u/);
      // HAProxy has no path of a request that it cannot parse.
      assert.equal(line.path ?? (line.status === 400 && path), path);
    }
  });

  it('has the connections of TLSRoutes', async () => {
    const { rig, lineOf } = one;
    const line = await lineOf(() => shakeHands(rig.tlsPort, { servername: 'raw.example.org' }));
    assert.deepEqual([line.host, line.route], ['raw.example.org', 'TLSRoute default/raw']);
    const unknown = await lineOf(() => shakeHands(rig.tlsPort, { servername: 'typo.example.org' }));
    assert.deepEqual([unknown.host, unknown.reason], ['typo.example.org', 'NoRoute']);
  });
});
