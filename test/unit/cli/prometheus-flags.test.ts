/** test/long/protected-prometheus.test.ts has TLS and the real Prometheus. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { it } from 'node:test';
import { apiVersion, parseDirectorConfiguration } from '#api';
import { PrometheusClient } from '#load-sources';
import { readPrometheus } from '../../../src/cli/flags/prometheus-flags.ts';
import { temporaryFolder } from '../objects/manifests/temporary-folder.ts';

function read(flags: Readonly<Record<string, string>>) {
  const strings = Object.fromEntries(
    Object.entries(flags).map(([name, value]) => [`prometheus-${name}`, value]),
  );
  return readPrometheus({ strings, booleans: {}, positionals: [] }) ?? assert.fail();
}

const url = 'https://127.0.0.1';
const login = { username: 'lvs', 'password-file': '/p' };

for (const [flags, told] of [
  [login, /--prometheus-username needs --prometheus-url/],
  [{ url: 'http://127.0.0.1', ...login }, /must use https with --prometheus-password-file/],
  [{ url, username: 'lvs' }, /needs --prometheus-password-file/],
  [{ url, 'password-file': '/p' }, /needs --prometheus-username/],
  [{ url, ...login, 'token-file': '/t' }, /cannot be combined/],
  [{ url, ...login, username: 'a:b' }, /no colon/],
  [{ url, 'tenant-header': 'A' }, /needs --prometheus-tenant-file/],
  [{ url, 'tenant-header': 'A: b', 'tenant-file': '/t' }, /only the name of a header/],
  [{ url, 'ca-file': '/nonexistent' }, /cannot be read/],
] as const)
  it(`the flags of Prometheus are refused with ${told}`, () => assert.throws(() => read(flags), told));

it('no message about a wrong URL of Prometheus quotes its credential', () => {
  for (const wrong of [
    'https://a:planted@host',
    'https://a:planted#/@host',
    'a:planted@host',
    `${url}?key=planted`,
  ]) {
    assert.throws(() => read({ url: wrong }), /^UsageError(?!.*planted)/);
    const parsed = parseDirectorConfiguration({
      apiVersion,
      kind: 'DirectorConfiguration',
      prometheus: { url: wrong },
    });
    assert.match(JSON.stringify(parsed), /^(?!.*planted).*must be a URL/);
  }
});

it('each query has the current tenant, and no error quotes it', async () => {
  const seen: unknown[] = [];
  await using server = createServer(({ headers }, response) => {
    seen.push(headers['thanos-tenant']);
    response.writeHead(400).end(JSON.stringify({ errorType: 'bad_data', error: `no tenant ${seen.at(-1)}` }));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  using folder = temporaryFolder();
  const file = `${folder.path}/tenant`;
  const { port } = server.address() as AddressInfo;
  const client = new PrometheusClient(
    read({ url: `http://127.0.0.1:${port}`, 'tenant-file': file, 'tenant-header': 'THANOS-TENANT' }),
  );
  await assert.rejects(client.query('up'), /--prometheus-tenant-file cannot be read \(ENOENT\)/);
  for (const [content, told] of [
    ['first\n', /no tenant REDACTED/],
    ['\uFEFFsecond\r\n', /no tenant REDACTED/],
    ['\n', /is empty/],
    ['a\nb', /one line/],
  ] as const) {
    writeFileSync(file, content);
    await assert.rejects(client.query('up'), told);
  }
  assert.deepEqual(seen, ['first', 'second']);
});
