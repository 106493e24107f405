/** Debian's Prometheus with TLS and a password. It knows no tokens or tenants, so a proxy before it checks those. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer, get } from 'node:https';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import { after, it } from 'node:test';
import { PrometheusClient } from '#load-sources';
import { commandIn, provideUnpacked } from '../../tools/debian/unpack.ts';
import { bcrypt } from '../support/bcrypt.ts';
import { until } from '../support/until.ts';
import { makeCertificate } from '../unit/lib/kube/certificates.ts';
import { temporaryFolder } from '../unit/objects/manifests/temporary-folder.ts';

const root = path.resolve('build/prometheus');
await provideUnpacked(root, { suite: 'trixie', packages: ['prometheus'] }, console.log);

const password = ' pass:wörd ';
const certificate = makeCertificate('prometheus');
const folder = temporaryFolder({
  'empty.yml': '{}',
  'web.yml': JSON.stringify({ tls_server_config: certificate, basic_auth_users: { lvs: bcrypt(password) } }),
});
const [program = '', ...args] = commandIn(root, 'usr/bin/prometheus');
const flags = [
  '--config.file=empty.yml',
  '--web.config.file=web.yml',
  '--storage.tsdb.path=data',
  '--web.listen-address=127.0.0.1:0',
];
const prometheus = spawn(program, [...args, ...flags], { cwd: folder.path, timeout: 600_000 });
const ended = once(prometheus, 'exit');
after(async () => {
  prometheus.kill();
  await ended;
  folder[Symbol.dispose]();
});
let log = '';
prometheus.stderr.on('data', (text) => (log += text));
await until('Prometheus is ready', () => log.includes('Server is ready') && log.includes('TLS is enabled'), {
  seen: () => log,
});
const url = `https://${/127\.0\.0\.1:[1-9]\d+/.exec(log)?.[0]}`;

function write(name: string, content: string): string {
  writeFileSync(path.join(folder.path, name), content);
  return path.join(folder.path, name);
}

const ask = async (client: PrometheusClient) => (await client.query('vector(7)'))[0]?.value;

it('follows a rotated CA and password', async (test) => {
  const files = {
    caFile: write('ca', makeCertificate('other').cert),
    passwordFile: write('password', 'old'),
  };
  const client = new PrometheusClient({ url, username: 'lvs\n', ...files, nameOf: String });
  test.after(() => client.close());
  await assert.rejects(ask(client), /TLS failed with \w+; check the CA/);
  write('ca', certificate.cert);
  await assert.rejects(ask(client), /status 401/);
  for (const end of ['', '\n', '\r\n']) {
    write('password', password + end);
    assert.equal(await ask(client), 7);
  }
});

it('follows a rotated token and tenant', async () => {
  await using proxy = createServer(certificate, ({ headers, url: asked }, response) => {
    if (headers.authorization !== 'Bearer new') response.writeHead(401).end();
    else if (headers['x-scope-orgid'] !== 'a|b') response.writeHead(403).end();
    else get(url + asked, { ca: certificate.cert, auth: `lvs:${password}` }, (reply) => reply.pipe(response));
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  const client = new PrometheusClient({
    url: `https://127.0.0.1:${(proxy.address() as AddressInfo).port}`,
    caFile: write('ca', certificate.cert),
    tokenFile: write('token', 'old'),
    tenantFile: write('tenant', 'other'),
    nameOf: String,
  });
  await assert.rejects(ask(client), /status 401/);
  write('token', 'new\n');
  await assert.rejects(ask(client), /status 403/);
  write('tenant', 'a|b\n');
  assert.equal(await ask(client), 7);
});
