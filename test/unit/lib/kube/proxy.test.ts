import assert from 'node:assert/strict';
import { once } from 'node:events';
import http from 'node:http';
import https from 'node:https';
import net, { type AddressInfo, type Socket } from 'node:net';
import path from 'node:path';
import type { Duplex } from 'node:stream';
import { describe, it, type TestContext } from 'node:test';
import { execInPod, kubeconfigCredentials, openTransport, systemTimers } from '#kube';
import { findProxy } from '../../../../src/lib/kube/proxy.ts';
import { systemClock } from '../../../../src/cli/system-clock.ts';
import { temporaryFolder } from '../../objects/manifests/temporary-folder.ts';
import { makeCertificate } from './certificates.ts';

describe('the proxy for an API server', () => {
  const HTTPS_PROXY = 'http://bastion:3128/';
  const exempt: [server: string, NO_PROXY: string, isExempt: boolean][] = [
    ['api.example.org', '', false],
    ['api.example.org', '*', true],
    ['api.example.org', 'other, Example.org', true],
    ['example.org', 'example.org', true],
    ['example.org', '.example.org', false],
    ['api.example.org', '*.example.org', true],
    ['badexample.org', 'example.org', false],
    ['api.example.org:6443', 'example.org:443', false],
    ['api.example.org', 'example.org:443', true],
    ['192.0.2.5', '192.0.2.1/24', true],
    ['192.0.2.5', '192.0.2.0/,192.0.2.0/99,2.5,,', false],
    ['[2001:db8::5]:6443', '2001:db8:0::5', true],
    ['[2001:db8::5]:6443', '[2001:db8::5]:6443', true],
    ['localhost', '', true],
    ['127.0.0.2', '', true],
    ['[::1]', '', true],
  ];
  for (const [server, NO_PROXY, isExempt] of exempt)
    it(`${server} with NO_PROXY=${NO_PROXY}`, () => {
      const found = findProxy(`https://${server}`, undefined, { HTTPS_PROXY, NO_PROXY });
      assert.equal(found, isExempt ? undefined : HTTPS_PROXY);
    });

  it('follows the scheme, in either case, and proxy-url wins over all variables', () => {
    assert.equal(findProxy('https://api', undefined, { https_proxy: 'bastion:3128' }), HTTPS_PROXY);
    assert.equal(findProxy('http://api', undefined, { HTTPS_PROXY }), undefined);
    assert.equal(findProxy('https://api', 'socks5h://b:1', { HTTPS_PROXY, NO_PROXY: '*' }), 'socks5://b:1');
  });

  it('names an unusable variable, but not its password', () => {
    assert.throws(
      () => findProxy('https://api', undefined, { HTTPS_PROXY: 'ftp://ann:secret@b' }),
      /^Error: HTTPS_PROXY must be(?!.*secret)/,
    );
  });
});

describe('a kubeconfig for a cluster behind a bastion', () => {
  const { key, cert } = makeCertificate('api');

  async function listen(t: TestContext, server: net.Server): Promise<number> {
    server.on('connection', (socket: Socket) => t.after(() => socket.destroy()));
    t.after(() => server.close());
    await once(server.listen(0, '127.0.0.1'), 'listening');
    return (server.address() as AddressInfo).port;
  }

  /** Only the proxy knows the port of the API server. */
  function openProxy(scheme: string, apiPort: number): net.Server {
    const relay = (socket: Duplex, reply: string | Buffer): void => {
      const onward = net.connect(apiPort, '127.0.0.1', () => socket.write(reply));
      for (const end of [socket, onward]) end.on('error', () => {});
      socket.pipe(onward).pipe(socket);
    };
    if (scheme !== 'socks5') {
      const server = scheme === 'https' ? https.createServer({ key, cert }) : http.createServer();
      return server.on('connect', ({ headers }: http.IncomingMessage, socket: Duplex) =>
        headers['proxy-authorization'] === `Basic ${btoa('ann:p@ss')}`
          ? relay(socket, 'HTTP/1.1 200 OK\r\n\r\n')
          : socket.end('HTTP/1.1 407 Who\r\n\r\n'),
      );
    }
    return net.createServer((socket) =>
      socket.once('data', () => {
        socket.write(Buffer.of(5, 2));
        socket.once('data', (login: Buffer) => {
          socket.write(Buffer.of(1, login.toString() === '\x01\x03ann\x04p@ss' ? 0 : 1));
          socket.once('data', () => relay(socket, Buffer.of(5, 0, 0, 1, 0, 0, 0, 0, 0, 0)));
        });
      }),
    );
  }

  for (const [scheme, message] of [
    ['http', /proxy 127\.0\.0\.1:\d+ failed: .* status 407/],
    ['socks5', /proxy 127\.0\.0\.1:\d+ failed: .*authentication/i],
  ] as const)
    it(`names the ${scheme} proxy that rejects a request`, async (t) => {
      const port = await listen(t, openProxy(scheme, 0));
      const identity = {
        server: 'https://127.0.0.1:1',
        tls: { isUnverified: false },
        headers: {},
        proxy: `${scheme}://ann:wrong@127.0.0.1:${port}`,
      };
      const credentials = { read: () => Promise.resolve(identity) };
      const transport = openTransport({ credentials, clock: systemClock, timers: systemTimers });
      t.after(() => transport.close());
      await assert.rejects(transport.request({ method: 'GET', path: '/version' }), message);
    });

  for (const scheme of ['http', 'https', 'socks5'])
    it(`sends requests and exec through ${scheme}, with impersonation and the plugin's configuration`, async (t) => {
      const seen: unknown[] = [];
      const api = https.createServer({ key, cert }, ({ headersDistinct }, response) => {
        const names = ['user', 'group', 'uid', 'extra-acme.com%2fproject'].map(
          (name) => `impersonate-${name}`,
        );
        seen.push(['authorization', ...names].map((name) => headersDistinct[name]));
        response.end('{}');
      });
      const proxyPort = await listen(t, openProxy(scheme, await listen(t, api)));
      const cluster = {
        server: `https://127.0.0.1:${await listen(
          t,
          net.createServer((socket) => socket.destroy()),
        )}`,
        'certificate-authority-data': btoa(cert),
        'proxy-url': `${scheme}://ann:p%40ss@127.0.0.1:${proxyPort}`,
        extensions: [{ name: 'client.authentication.k8s.io/exec', extension: { audience: 'shop' } }],
      };
      const plugin = `case $KUBERNETES_EXEC_INFO in *'"config":{"audience":"shop"}'*) echo '{"status":{"token":"t"}}'; esac`;
      const user = {
        exec: { command: '/bin/sh', args: ['-c', plugin], provideClusterInfo: true },
        as: 'ann',
        'as-groups': ['one', 'two'],
        'as-uid': '7',
        'as-user-extra': { 'acme.com/project': ['a', 'b'] },
      };
      using folder = temporaryFolder({
        config: JSON.stringify({
          clusters: [{ name: 'c', cluster }],
          users: [{ name: 'u', user }],
          contexts: [{ name: 'c', context: { cluster: 'c', user: 'u' } }],
          'current-context': 'c',
        }),
      });
      const credentials = kubeconfigCredentials({
        file: path.join(folder.path, 'config'),
        parseYaml: JSON.parse,
        user: { terminal: { env: {}, isTerminal: false, err: () => {} }, clock: systemClock },
      });
      const transport = openTransport({ credentials, clock: systemClock, timers: systemTimers });
      t.after(() => transport.close());
      assert.deepEqual(await transport.request({ method: 'GET', path: '/version' }), {});
      const command = { namespace: 'a', pod: 'b', container: 'c', command: ['true'], timeoutMs: 60_000 };
      // This server speaks no WebSocket, but it sees the handshake.
      await assert.rejects(execInPod(credentials, command, systemTimers), /ended too early/);
      const headers = [['Bearer t'], ['ann'], ['one', 'two'], ['7'], ['a', 'b']];
      assert.deepEqual(seen, [headers, headers]);
    });
});
