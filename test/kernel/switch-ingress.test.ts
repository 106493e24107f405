/** The cases of Kubernetes' Ingress conformance suite, and the annotations of ingress-nginx, with real requests. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import http from 'node:http';
import https from 'node:https';
import { text } from 'node:stream/consumers';
import { after, before, describe, it } from 'node:test';
import { makeCertificate } from '../../src/http-server/index.ts';
import { realServerObject } from '../support/objects.ts';
import { toParsed } from '../support/parsed.ts';
import { backendOf, ingress, ingressBasics, pathTo, ruleFor } from '../switch/ingress-objects.ts';
import { echo as echoServer, SwitchRig } from './switch-rig.ts';

const exact = (path: string, server: number) => pathTo(path, `server-${server}`, 'Exact');
const prefix = (path: string, server: number) => pathTo(path, `server-${server}`);
const pattern = (path: string, server: number) => pathTo(path, `server-${server}`, 'ImplementationSpecific');
const annotated = (host: string, nginx: object, ...paths: readonly object[]) =>
  ingress(host, { rules: [ruleFor(host, ...(paths.length === 0 ? [prefix('/', 1)] : paths))] }, { nginx });
const { cert, key } = makeCertificate('foo.bar.com', Date.now(), Buffer.alloc(8, 1));
const challenge = '/.well-known/acme-challenge/a-Token_1';

const objects = [
  ...ingressBasics,
  {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name: 'foo' },
    type: 'kubernetes.io/tls',
    stringData: { 'tls.crt': cert, 'tls.key': key },
  },
  ingress('paths', {
    rules: [
      ruleFor('exact', exact('/foo', 1)),
      ruleFor('prefix', prefix('/foo', 1), prefix('/aaa/bbb', 2), prefix('/aaa', 3)),
      ruleFor('mixed', prefix('/foo', 1), exact('/foo', 2)),
      ruleFor('slash', prefix('/aaa/bbb/', 1), exact('/foo/', 2)),
    ],
  }),
  ingress('hosts', {
    tls: [{ hosts: ['foo.bar.com'], secretName: 'foo' }],
    rules: [
      ruleFor('*.foo.com', prefix('/', 1)),
      ruleFor('foo.bar.com', { ...prefix('/', 2), backend: backendOf('server-2', { name: 'http' }) }),
    ],
  }),
  realServerObject('three', { addresses: ['198.51.100.1', '198.51.100.2', '198.51.100.3'] }),
  ingress('balanced', { rules: [ruleFor('balanced', pathTo('/', 'three'))] }),
  ingress('fallback', {
    defaultBackend: backendOf('server-3'),
    rules: [ruleFor('fallback', prefix('/a', 1))],
  }),
  ingress('other-class', { ingressClassName: 'other', rules: [ruleFor('other-class', prefix('/', 1))] }),
  ingress(
    'solver',
    { rules: [ruleFor('foo.bar.com', pattern(challenge, 3))] },
    { nginx: { 'whitelist-source-range': '0.0.0.0/0,::/0' } },
  ),
  annotated(
    'strip',
    { 'rewrite-target': '/$2', 'x-forwarded-prefix': '/app', 'upstream-vhost': 'inner' },
    pattern('/app(/|$)(.*)', 1),
  ),
  annotated('regex', { 'use-regex': 'true' }, pattern('/v[0-9]+/items', 2), prefix('/', 1)),
  annotated('home.test', { 'app-root': '/start' }),
  annotated('moved', { 'permanent-redirect': 'https://new.example.org$request_uri' }),
  annotated('forced', { 'force-ssl-redirect': true }),
  annotated('cors', { 'enable-cors': 'true', 'cors-allow-origin': 'https://app.example.org' }),
  annotated('inside', { 'whitelist-source-range': '192.0.2.1, 127.0.0.9/8' }),
  annotated('outside', { 'allowlist-source-range': '192.0.2.0/24' }),
  annotated(
    'login',
    {
      'auth-url': 'http://server-4.default.svc.cluster.local/oauth2/auth?for=$host',
      'auth-signin': 'https://sso.example.org/oauth2/start',
      'auth-response-headers': 'X-User, X-Groups',
      'rewrite-target': '/$1',
    },
    pattern('/app/(.*)', 1),
  ),
  annotated('no-login', { 'auth-url': 'http://missing/auth' }),
  annotated('open', {}),
  ingress('admin', { rules: [ruleFor('open', prefix('/admin', 2))] }, { nginx: { 'auth-type': 'basic' } }),
];

const authServer = http.createServer(({ url, headers }, response) => {
  const user = `${url} ${String(headers['x-original-url'])}`;
  response.writeHead(headers.cookie === 'session=good' ? 202 : 401, { 'x-user': user }).end();
});

let rig: SwitchRig;
before(async () => {
  rig = await SwitchRig.start(4, (server) => (server === 4 ? authServer : echoServer(server)));
  await rig.apply(objects.map(toParsed));
});
after(() => rig.stop());

/** Returns the number of the server, or the status and location of the L7 switch's own response. */
async function ask(url: string, more = {}) {
  const at = url.indexOf('/');
  const { echo, status, headers } = await rig.ask({ host: url.slice(0, at), path: url.slice(at), ...more });
  return echo?.server ?? (headers.location === undefined ? status : `${status} ${headers.location}`);
}

async function askByTls(servername: string) {
  const options = { host: '127.0.0.1', port: rig.tlsPort, servername, ca: cert, agent: false };
  const [response] = await once(https.get({ ...options, headers: { host: servername } }), 'response');
  return JSON.parse(await text(response));
}

function expectAll(cases: Readonly<Record<string, number | string>>): void {
  for (const [url, expected] of Object.entries(cases))
    it(`${url} gives ${expected}`, async () => assert.equal(await ask(url), expected));
}

describe('path rules', () =>
  expectAll({
    'exact/foo': 1,
    'exact/foo/': 404,
    'exact/FOO': 404,
    'exact/bar': 404,
    'prefix/foo': 1,
    'prefix/foo/': 1,
    'prefix/FOO': 404,
    'prefix/aaa/bbb': 2,
    'prefix/aaa/bbb/ccc': 2,
    'prefix/aaa/ccc': 3,
    'prefix/aaaccc': 404,
    'mixed/foo': 2,
    'mixed/foo/bar': 1,
    'slash/aaa/bbb': 1,
    'slash/aaa/bbb/': 1,
    'slash/foo': 404,
  }));

describe('host rules', () => {
  expectAll({
    'foo.bar.com/a?b': '308 https://foo.bar.com/a?b',
    'subdomain.bar.com/': 404,
    'bar.foo.com/': 1,
    'BAR.foo.com.:80/': 1,
    'baz.bar.foo.com/': 404,
    'foo.com/': 404,
    'other-class/': 404,
    [`foo.bar.com${challenge}`]: 3,
  });

  it('presents the certificate of a Secret only for its host', async () => {
    const { server, headers } = await askByTls('foo.bar.com');
    assert.deepEqual([server, headers.host], [2, 'foo.bar.com']);
    await assert.rejects(askByTls('exact'), /alert/);
  });
});

it('balances over all servers of a backend', async () => {
  const servers = new Set();
  for (let count = 0; count < 100; count++) servers.add(await ask('balanced/'));
  assert.deepEqual(servers, new Set([1, 2, 3]));
});

describe('annotations', () => {
  expectAll({
    'regex/V12/items/3': 2,
    'regex/vx/items': 1,
    'home.test/': '302 http://home.test/start',
    'home.test/start': 1,
    'moved/a?b': '301 https://new.example.org/a?b',
    'forced/': '308 https://forced/',
    'inside/': 1,
    'outside/': 403,
    'login/app/a': '302 https://sso.example.org/oauth2/start?rd=http%3A%2F%2Flogin%2Fapp%2Fa',
    'no-login/': 500,
    'open/': 1,
    'open/admin/users': 500,
  });

  it('rewrites the prefix and the host', async () => {
    const { echo } = await rig.ask({ host: 'strip', path: '/app/a?b' });
    assert.deepEqual(
      [echo?.url, echo?.headers['host'], echo?.headers['x-forwarded-prefix']],
      ['/a?b', 'inner', '/app'],
    );
  });

  it('passes a client with a session, and replaces the headers that it has forged', async () => {
    const headers = { cookie: 'session=good', 'x-user': 'admin', 'x-groups': 'admins' };
    const { echo } = await rig.ask({ host: 'login', path: '/app/a', headers });
    assert.deepEqual(
      [echo?.url, echo?.headers['x-user'], echo?.headers['x-groups']],
      ['/a', '/oauth2/auth?for=login http://login/app/a', undefined],
    );
  });

  it('does not believe a client that claims to have used HTTPS', async () => {
    assert.equal(await ask('forced/', { headers: { 'x-forwarded-proto': 'https' } }), '308 https://forced/');
  });

  it('responds to a preflight request', async () => {
    const origin = 'https://app.example.org';
    const headers = { origin, 'access-control-request-method': 'PUT' };
    const answer = await rig.ask({ host: 'cors', path: '/', method: 'OPTIONS', headers });
    assert.deepEqual([answer.status, answer.headers['access-control-allow-origin']], [204, origin]);
  });
});

describe('default backends', () => {
  expectAll({ 'fallback/a': 1, 'fallback/b': 3 });

  it('one without rules gets every method and path of unknown hosts, and none of a known host', async () => {
    await rig.apply([...objects, ingress('all', { defaultBackend: backendOf('server-2') })].map(toParsed));
    for (const method of ['GET', 'POST', 'PUT', 'DELETE', 'PATCH']) {
      const { echo } = await rig.ask({ host: 'some-host', path: '/sub-path', method });
      assert.deepEqual([echo?.server, echo?.method, echo?.url], [2, method, '/sub-path']);
    }
    assert.equal(await ask('exact/bar'), 404);
  });
});
