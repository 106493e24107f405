import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import https from 'node:https';
import { join } from 'node:path';
import tls from 'node:tls';
import { after, before, describe, it } from 'node:test';
import type { Resource } from '#api';
import { makeCertificate } from '#http-server';
import { findRejectedCertificates } from '../../src/l7/switch/haproxy/certificates.ts';
import { temporaryFolder } from '../unit/objects/manifests/temporary-folder.ts';
import { toParsed } from '../support/parsed.ts';
import { startClients } from './keep-alive-clients.ts';
import { SwitchRig, serverRef } from './switch-rig.ts';

let rig: SwitchRig;
before(async () => {
  rig = await SwitchRig.start(3);
});
after(() => rig.stop());

const certificateOf = (host: string) => makeCertificate(host, Date.now(), randomBytes(8));

/** @param certificate of a host, or a whole one */
function secret(
  name: string,
  certificate: string | { readonly cert: string; readonly key: string },
): Resource {
  const { cert, key } = typeof certificate === 'string' ? certificateOf(certificate) : certificate;
  return toParsed({
    apiVersion: 'v1',
    kind: 'Secret',
    type: 'kubernetes.io/tls',
    metadata: { name },
    stringData: { 'tls.crt': cert, 'tls.key': key },
  });
}

interface GatewayListener {
  readonly name: string;
  readonly hostname?: string;
  /** Names of Secrets; undefined: HTTP. */
  readonly secrets?: readonly string[];
}

function gateway(listeners: readonly GatewayListener[]): Resource {
  return toParsed({
    apiVersion: 'gateway.networking.k8s.io/v1',
    kind: 'Gateway',
    metadata: { name: 'web' },
    spec: {
      addresses: [{ value: '192.0.2.10' }],
      listeners: listeners.map(({ name, hostname, secrets }) => ({
        name,
        ...(hostname === undefined ? {} : { hostname }),
        ...(secrets === undefined
          ? { port: 80, protocol: 'HTTP' }
          : {
              port: 443,
              protocol: 'HTTPS',
              tls: { certificateRefs: secrets.map((secretName) => ({ name: secretName })) },
            }),
      })),
    },
  });
}

function routeTo(
  server: number,
  listener: string,
  rule: Readonly<Record<string, unknown>> = {},
  hostnames: readonly string[] = [],
): Resource {
  return toParsed({
    apiVersion: 'gateway.networking.k8s.io/v1',
    kind: 'HTTPRoute',
    metadata: { name: `${listener}-${server}` },
    spec: {
      parentRefs: [{ name: 'web', sectionName: listener }],
      hostnames,
      rules: [{ backendRefs: [serverRef(server)], ...rule }],
    },
  });
}

interface Answer {
  readonly status: number;
  readonly server: number | undefined;
  /** The host of the certificate. */
  readonly certificate: string | undefined;
  readonly headers: Readonly<Record<string, string>>;
}

/** @param name what the client asks for in TLS; empty: nothing */
function ask(host: string, name = host, port = rig.tlsPort): Promise<Answer> {
  return new Promise((resolve, reject) => {
    const request = https.request(
      {
        host: '127.0.0.1',
        port,
        servername: name,
        rejectUnauthorized: false,
        agent: false,
        headers: { host },
      },
      (answer) => {
        const { subject } = (answer.socket as tls.TLSSocket).getPeerCertificate();
        let body = '';
        answer.setEncoding('utf8').on('data', (text: string) => (body += text));
        answer.on('end', () => {
          const echo = answer.headers['x-echo'] === undefined ? undefined : JSON.parse(body);
          resolve({
            status: answer.statusCode ?? 0,
            server: echo?.server,
            certificate: String(subject.CN),
            headers: echo?.headers ?? {},
          });
        });
      },
    );
    request.on('error', reject).end();
  });
}

describe('listeners with TLS', () => {
  it('have the certificate and the routes of the name that a client asks for', async () => {
    await rig.apply([
      secret('shop', 'shop.example.org'),
      secret('cafe', '*.cafe.example.org'),
      secret('bar', 'bar.example.org'),
      gateway([
        { name: 'shop', hostname: 'shop.example.org', secrets: ['shop'] },
        { name: 'rest', hostname: '*.example.org', secrets: ['bar', 'cafe'] },
      ]),
      routeTo(1, 'shop'),
      routeTo(2, 'rest'),
    ]);
    assert.deepEqual(rig.desired?.rejections, []);
    const seen = async (host: string) => {
      const { status, server, certificate } = await ask(host);
      return [status, server, certificate];
    };
    assert.deepEqual(await seen('shop.example.org'), [200, 1, 'shop.example.org']);
    assert.deepEqual(await seen('bar.example.org'), [200, 2, 'bar.example.org']);
    assert.deepEqual(await seen('a.cafe.example.org'), [200, 2, '*.cafe.example.org']);
    // In no certificate: the client learns it from the first one.
    assert.deepEqual(await seen('other.example.org'), [200, 2, 'bar.example.org']);
    const { headers } = await ask('shop.example.org');
    assert.equal(headers['x-forwarded-proto'], 'https');
    assert.equal(headers['x-forwarded-port'], '443');
    await assert.rejects(ask('example.com'), /handshake|alert|ECONNRESET|socket/i);
    await assert.rejects(ask('shop.example.org', ''), /handshake|alert|ECONNRESET|socket/i);
  });

  it('present their own certificate with RSA, although a wider one has ECDSA, which HAProxy likes more', async (test) => {
    const request = ['req', '-x509', '-newkey', 'rsa:2048', '-nodes', '-subj', '/CN=shop.example.org'];
    using folder = temporaryFolder({});
    const keyFile = join(folder.path, 'key');
    const cert = execFileSync('openssl', [...request, '-keyout', keyFile], { stdio: 'pipe' }).toString();
    const own = await SwitchRig.start(1);
    test.after(() => own.stop());
    await own.apply([
      secret('shop', { cert, key: readFileSync(keyFile, 'utf8') }),
      secret('bar', 'bar.example.org'),
      gateway([
        { name: 'shop', hostname: 'shop.example.org', secrets: ['shop'] },
        { name: 'rest', hostname: '*.example.org', secrets: ['bar'] },
      ]),
    ]);
    for (const host of ['shop.example.org', 'bar.example.org'])
      assert.equal((await ask(host, host, own.tlsPort)).certificate, host);
  });

  it('answer 421 to a host of another one, and 404 to a host of none', async () => {
    assert.equal((await ask('bar.example.org', 'shop.example.org')).status, 421);
    assert.equal((await ask('shop.example.org', 'bar.example.org')).status, 421);
    assert.equal((await ask('example.com', 'shop.example.org')).status, 404);
    // Hosts of one listener can share a connection.
    assert.equal((await ask('bar.example.org', 'a.cafe.example.org')).status, 200);
  });

  it('harm no other when their certificate is missing or refused', async () => {
    const broken = gateway([
      { name: 'shop', hostname: 'shop.example.org', secrets: ['shop'] },
      { name: 'lost', hostname: 'lost.example.org', secrets: ['lost'] },
      { name: 'rest', secrets: ['cafe', 'lost'] },
    ]);
    await rig.apply([
      secret('shop', 'shop.example.org'),
      secret('cafe', 'cafe.example.org'),
      broken,
      routeTo(1, 'shop'),
      routeTo(2, 'lost'),
      routeTo(3, 'rest'),
    ]);
    assert.deepEqual(
      rig.desired?.rejections.map(({ path }) => path.join('.')),
      ['spec.listeners.1.tls.certificateRefs.0.name', 'spec.listeners.2.tls.certificateRefs.1.name'],
    );
    assert.equal((await ask('shop.example.org')).server, 1);
    assert.equal((await ask('cafe.example.org')).server, 3);
    assert.equal((await ask('anything.example.com')).certificate, 'cafe.example.org');
    assert.equal((await ask('anything.example.com', '')).server, 3);
    // No other listener answers for its host.
    assert.equal((await ask('lost.example.org')).status, 404);
  });

  it('speak HTTP/2', async () => {
    const socket = tls.connect({
      port: rig.tlsPort,
      host: '127.0.0.1',
      servername: 'shop.example.org',
      rejectUnauthorized: false,
      ALPNProtocols: ['h2', 'http/1.1'],
    });
    await new Promise((resolve) => socket.once('secureConnect', resolve));
    assert.equal(socket.alpnProtocol, 'h2');
    socket.destroy();
  });
});

describe('a renewed certificate', () => {
  const objects = (certificate: Resource) => [
    certificate,
    gateway([{ name: 'web', secrets: ['web'] }]),
    routeTo(1, 'web'),
  ];

  it('is in use at once, without a reload and without a lost request', async () => {
    await rig.apply(objects(secret('web', 'www.example.org')));
    const connect = () =>
      tls.connect({
        port: rig.tlsPort,
        host: '127.0.0.1',
        servername: 'www.example.org',
        rejectUnauthorized: false,
      });
    const lasting = startClients(connect);
    for (let renewal = 0; renewal < 30; renewal++) {
      const renewed = certificateOf('www.example.org');
      assert.equal(await rig.apply(objects(secret('web', renewed))), 'Live');
      const socket = connect();
      await new Promise((resolve) => socket.once('secureConnect', resolve));
      assert.equal(
        socket.getPeerCertificate().fingerprint256.replaceAll(':', '').toLowerCase(),
        renewed.sha256,
      );
      socket.destroy();
    }
    const { answered, failures } = await lasting.stop();
    console.log(`${answered} requests answered`);
    assert.deepEqual(failures, {});
    assert.ok(answered > 100);
  });

  it('needs a reload if it is too long for a command', async () => {
    const { cert, key } = certificateOf('www.example.org');
    const issuers = Array.from({ length: 25 }, (_, index) => certificateOf(`ca-${index}`).cert).join('');
    assert.equal(await rig.apply(objects(secret('web', { cert: cert + issuers, key }))), 'Reload');
    assert.equal((await ask('www.example.org')).server, 1);
  });
});

describe('what the conformance tests of the Gateway API ask of HTTPS, under their names', () => {
  const path = { matches: [{ path: { value: '/' } }] };
  before(async () => {
    const secrets = ['web'];
    await rig.apply([
      secret('web', 'example.org'),
      gateway([
        { name: 'https', secrets },
        { name: 'with-hostname', hostname: 'second-example.org', secrets },
        { name: 'with-wildcard', hostname: '*.wildcard.org', secrets },
        { name: 'matching-wildcard', hostname: 'fourth-example.wildcard.org', secrets },
      ]),
      routeTo(1, 'https', path, ['example.org']),
      routeTo(2, 'with-hostname', path),
      routeTo(3, 'with-wildcard', path),
      routeTo(1, 'matching-wildcard', path),
    ]);
  });

  it('HTTPRouteHTTPSListener', async () => {
    assert.equal((await ask('example.org')).server, 1);
    assert.equal((await ask('unknown-example.org')).status, 404);
    assert.equal((await ask('second-example.org')).server, 2);
  });

  it('HTTPRouteHTTPSListenerDetectMisdirectedRequests', async () => {
    // What the client asks for in TLS, then hosts of its requests with the server or status of the answer.
    const cases: readonly (readonly [string, Readonly<Record<string, number>>])[] = [
      ['example.org', { 'example.org': 1, 'second-example.org': 421, 'unknown-example.org': 404 }],
      ['second-example.org', { 'second-example.org': 2, 'example.org': 421, 'unknown-example.org': 421 }],
      [
        'third-example.wildcard.org',
        {
          'third-example.wildcard.org': 3,
          'fith-example.wildcard.org': 3,
          'fourth-example.wildcard.org': 421,
          'second-example.org': 421,
          'unknown-example.org': 421,
        },
      ],
      ['fourth-example.wildcard.org', { 'fourth-example.wildcard.org': 1, 'fith-example.wildcard.org': 421 }],
      ['unknown-example.org', { 'example.org': 1, 'unknown-example.org': 404 }],
    ];
    for (const [name, hosts] of cases)
      for (const [host, wanted] of Object.entries(hosts)) {
        const { status, server } = await ask(host, name);
        assert.equal(server ?? status, wanted, `${host} on a connection for ${name}`);
      }
  });
});

it('a route sends clients of HTTP to HTTPS', async () => {
  const filters = [{ type: 'RequestRedirect', requestRedirect: { scheme: 'https', statusCode: 301 } }];
  await rig.apply([
    secret('web', 'www.example.org'),
    gateway([{ name: 'plain' }, { name: 'secure', secrets: ['web'] }]),
    routeTo(1, 'plain', { backendRefs: [], filters }),
    routeTo(2, 'secure'),
  ]);
  const { status, headers } = await rig.ask({ path: '/a?b=c' });
  assert.deepEqual([status, headers.location], [301, 'https://www.example.org/a?b=c']);
  assert.equal((await ask('www.example.org')).server, 2);
});

it('certificates that HAProxy cannot use are found among others', async () => {
  const { cert, key } = certificateOf('www.example.org');
  const all = Array.from(
    { length: 40 },
    (_, index) => [`shop/c${index}`, index % 3 === 0 ? 'x\n' : cert + key] as const,
  );
  using folder = temporaryFolder({});
  assert.deepEqual(
    [...findRejectedCertificates(folder.path, new Map(all)).keys()],
    all.flatMap(([file, pem]) => (pem === 'x\n' ? [file] : [])),
  );
});

it('HTTPRouteListenerHostnameMatching', async () => {
  await rig.apply([
    gateway([
      { name: 'top', hostname: 'shop.org' },
      { name: 'cart', hostname: 'cart.shop.org' },
      { name: 'shops', hostname: '*.shop.org' },
      { name: 'blogs', hostname: '*.blog.org' },
    ]),
    routeTo(1, 'top'),
    routeTo(2, 'cart'),
    routeTo(3, 'shops'),
    routeTo(3, 'blogs'),
  ]);
  const servers = {
    'shop.org': 1,
    'cart.shop.org': 2,
    'a.shop.org': 3,
    'a.b.shop.org': 3,
    'a.b.blog.org': 3,
  };
  for (const [host, server] of Object.entries(servers))
    assert.equal((await rig.ask({ path: '/', host })).echo?.server, server, host);
  for (const host of ['blog.org', 'other.org'])
    assert.equal((await rig.ask({ path: '/', host })).status, 404, host);
});
