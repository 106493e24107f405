/** A login at the real oauth2-proxy, set up as the guides say, by an ExternalAuth filter and by an Ingress. */
import assert from 'node:assert/strict';
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import http from 'node:http';
import net from 'node:net';
import { pipeline } from 'node:stream';
import { after, before, it } from 'node:test';
import { echo, findPort, isOpen, SwitchRig, serverRef } from '../../kernel/switch-rig.ts';
import { toParsed } from '../../support/parsed.ts';
import { until } from '../../support/until.ts';
import { ingress, ingressBasics, pathTo, ruleFor } from '../../unit/l7/switch/ingress-objects.ts';

/** An OAuth 2.0 provider at which ann is logged in. The test plays her visit there, and gets the code `good`. */
function provider(): http.Server {
  return http.createServer((request, response) => {
    const body = request.url === '/token' ? { access_token: 'token' } : { email: 'ann@example.org' };
    request.resume();
    response.writeHead(200, { 'content-type': 'application/json' }).end(JSON.stringify(body));
  });
}

/** oauth2-proxy responds to these with 200 without a login, which the filter takes for consent. */
const ownPaths = ['/ping', '/ready', '/robots.txt'];
const externalAuth = {
  protocol: 'HTTP',
  backendRef: serverRef(2),
  http: {
    allowedHeaders: ['Accept', 'Cookie', 'X-Forwarded-For', 'X-Forwarded-Proto'],
    allowedResponseHeaders: ['X-Auth-Request-Email', 'X-Auth-Request-Groups'],
  },
};
const nginx = {
  'auth-url': 'http://server-2/oauth2/auth',
  'auth-signin': 'http://$host/oauth2/start?rd=$escaped_request_uri',
  'auth-response-headers': externalAuth.http.allowedResponseHeaders.join(),
};
const objects = [
  ...ingressBasics,
  {
    apiVersion: 'gateway.networking.k8s.io/v1',
    kind: 'HTTPRoute',
    metadata: { name: 'wiki' },
    spec: {
      parentRefs: [{ name: 'web' }],
      hostnames: ['route.example.org'],
      rules: [
        { filters: [{ type: 'ExternalAuth', externalAuth }], backendRefs: [serverRef(1)] },
        {
          matches: [
            { path: { value: '/oauth2' } },
            ...ownPaths.map((value) => ({ path: { type: 'Exact', value } })),
          ],
          backendRefs: [serverRef(2)],
        },
      ],
    },
  },
  ingress('wiki', { rules: [ruleFor('ingress.example.org', pathTo('/', 'server-1'))] }, { nginx }),
  ingress('login', { rules: [ruleFor('ingress.example.org', pathTo('/oauth2', 'server-2'))] }),
];
const hosts = ['route.example.org', 'ingress.example.org'];

let rig: SwitchRig;
let proxy: ChildProcess;
let issuer: string;
before(async () => {
  const port = await findPort();
  // The rig chooses the ports of its servers, so the second one relays to oauth2-proxy.
  const relay = () =>
    net.createServer((socket) => pipeline(socket, net.connect(port, '127.0.0.1'), socket, () => {}));
  rig = await SwitchRig.start(3, (server) => [echo, relay, provider][server - 1](server));
  issuer = `http://127.0.0.1:${rig.serverPort(3)}`;
  const flags = {
    upstream: 'static://200',
    'reverse-proxy': true,
    'set-xauthrequest': true,
    'skip-provider-button': true,
    'http-address': `127.0.0.1:${port}`,
    // This provider needs no ID token, and takes every URL from a flag.
    provider: 'keycloak',
    'login-url': `${issuer}/login`,
    'redeem-url': `${issuer}/token`,
    'profile-url': `${issuer}/user`,
    'validate-url': `${issuer}/user`,
    'client-id': 'wiki',
    'client-secret': 'test',
    'cookie-secret': 'a'.repeat(32),
    'cookie-secure': false,
    'email-domain': 'example.org',
  };
  proxy = spawn(
    process.env['LVS_OAUTH2_PROXY'] ?? assert.fail('Run: npm run test:long'),
    Object.entries(flags).map(([name, value]) => `--${name}=${value}`),
    { stdio: ['ignore', 'ignore', 'inherit'], env: {} },
  );
  await rig.apply(objects.map(toParsed));
  await until('the port is open', () => isOpen(port));
});
after(() => {
  proxy.kill();
  return rig.stop();
});

/** A browser at one host. It follows the redirects within that host, and keeps its cookies. */
function browserAt(host: string) {
  const cookies = new Map<string, string>();
  return async function visit(path: string, more = {}) {
    const cookie = [...cookies].map((pair) => pair.join('=')).join('; ');
    const answer = await rig.ask({ host, path, headers: { cookie, ...more } });
    for (const line of answer.headers['set-cookie'] ?? []) {
      const [, name, value] = /^([^=]+)=([^;]*)/.exec(line) ?? [];
      if (value === '') cookies.delete(name);
      else cookies.set(name, value);
    }
    const { location } = answer.headers;
    const next = location === undefined ? undefined : new URL(location, `http://${host}`);
    return next?.host === host ? visit(next.pathname + next.search, more) : { ...answer, next };
  };
}

async function logIn(host: string) {
  const visit = browserAt(host);
  const { next } = await visit('/page?a=1&b=2');
  assert.equal(next?.origin, issuer);
  const { redirect_uri: callback, state } = Object.fromEntries(next.searchParams);
  assert.equal(callback, `http://${host}/oauth2/callback`);
  return { visit, page: await visit(`/oauth2/callback?${new URLSearchParams({ code: 'good', state })}`) };
}

const forged = { 'x-auth-request-email': 'root@example.org', 'x-auth-request-groups': 'admins' };

for (const host of hosts) {
  it(`${host}: a login leads back to the page, with the user's own headers, until the logout`, async () => {
    const { visit, page } = await logIn(host);
    assert.equal(page.echo?.url, '/page?a=1&b=2');
    const { headers } = (await visit('/page', forged)).echo;
    assert.deepEqual(
      Object.keys(forged).map((name) => headers[name]),
      ['ann@example.org', undefined],
    );
    assert.equal((await visit('/oauth2/sign_out')).next?.origin, issuer);
  });

  it(`${host}: a forged cookie or header is no login`, async () => {
    const { next } = await browserAt(host)('/page', { ...forged, cookie: '_oauth2_proxy=ann|1|x' });
    assert.equal(next?.origin, issuer);
  });

  it(`${host}: the paths that oauth2-proxy answers itself let nobody in`, async () => {
    const paths = ownPaths.flatMap((path) => [
      path,
      `${path}/`,
      `${path}?a`,
      `/${path}`,
      path.replace(/\w/, (letter) => `%${letter.charCodeAt(0).toString(16)}`),
    ]);
    const answers = await Promise.all(paths.map((path) => browserAt(host)(path)));
    assert.deepEqual(
      paths.filter((_, index) => answers[index].echo !== undefined),
      [],
    );
  });
}

it('without oauth2-proxy, even a user with a session is refused', async () => {
  const sessions = await Promise.all(hosts.map(logIn));
  proxy.kill();
  await once(proxy, 'exit');
  for (const { visit } of sessions) assert.equal((await visit('/page')).status, 503);
});
