import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, it } from 'node:test';
import tls from 'node:tls';
import { runCommand } from '../unit/cli/run-command.ts';
import { until } from '../support/until.ts';
import { LoopbackSwitch } from './switch-on-loopback.ts';
import { gatewayText, secret } from './switch-objects.ts';

/** A bad renewal leaves the last good certificate in use. HAProxy rejects some of them, depending on its OpenSSL. */

const folder = mkdtempSync(join(tmpdir(), 'certificates-'));

function issue(name, issuer, ...flags) {
  const key = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256'];
  const signer = issuer === undefined ? [] : ['-CA', `${issuer}.crt`, '-CAkey', `${issuer}.key`];
  const args = `req -x509 -nodes -days 90 -keyout ${name}.key -out ${name}.crt -subj /CN=${name}`.split(' ');
  execFileSync('openssl', [...args, ...key, ...signer, ...flags], { cwd: folder, stdio: 'ignore' });
  const read = (end) => readFileSync(join(folder, `${name}.${end}`), 'utf8');
  return { cert: read('crt'), key: read('key') };
}

const root = issue('root');
const other = issue('other');
const good = issue('good', 'root');
const renewed = issue('renewed', 'root');

let lvsSwitch: LoopbackSwitch;
const store = ({ cert, key }) =>
  lvsSwitch.write('secret.yaml', secret('web', { 'tls.crt': cert, 'tls.key': key }));
const problems = async () => (await lvsSwitch.running.report()).problems.join('\n');

function listenFor(hostname?: string) {
  const listener = {
    name: 'https',
    port: 80,
    protocol: 'HTTPS',
    hostname,
    tls: { certificateRefs: [{ name: 'web' }] },
  };
  lvsSwitch.write('gateway.yaml', gatewayText('web', ['192.0.2.10'], [listener]));
}

before(async () => {
  lvsSwitch = await LoopbackSwitch.create();
  listenFor();
  store(good);
  await lvsSwitch.start();
});
after(async () => {
  await lvsSwitch.remove();
  rmSync(folder, { recursive: true });
});

function presents({ cert }, servername?: string) {
  return new Promise((resolve) => {
    const socket = tls.connect(
      { host: '127.0.0.1', port: lvsSwitch.port, servername, rejectUnauthorized: false },
      () => {
        resolve(socket.getPeerCertificate().fingerprint256 === new X509Certificate(cert).fingerprint256);
        socket.destroy();
      },
    );
    socket.on('error', () => resolve(false));
  });
}

for (const [name, renewal, cause] of [
  ['is signed with SHA-1', issue('weak', 'root', '-sha1'), /has the weak signature/],
  [
    'is only for clients',
    issue('client', 'root', '-addext', 'extendedKeyUsage=clientAuth'),
    /lacks the extended key usage/,
  ],
  ['has a truncated chain', { ...renewed, cert: renewed.cert + root.cert.slice(0, 200) }, /truncated chain/],
  ['has the chain of another CA', { ...renewed, cert: renewed.cert + other.cert }, /without its issuer/],
] as const)
  it(`a renewal that ${name} is not served, also after a restart, and the cause is named`, async () => {
    store(renewal);
    await until('the cause is reported', async () => cause.test(await problems()));
    assert.match(await problems(), /Its last good certificate is in use\./);
    assert.ok(await presents(good));
    await lvsSwitch.running.stop(false);
    await lvsSwitch.start();
    assert.ok(await presents(good));
    assert.match((await runCommand(['validate', lvsSwitch.manifestFolder])).stdout, cause);
  });

it('an expired renewal is not served, and the next good one is', async () => {
  const startAt = async (wallMs) => {
    await lvsSwitch.running.stop(false);
    await lvsSwitch.start({ clock: { monotonicMs: () => performance.now(), wallMs: () => wallMs } });
  };
  await startAt(Date.now() + 10 * 86_400_000);
  store(issue('short', 'root', '-days', '1'));
  await until('the expiry is reported', async () =>
    /has expired at .* Its last good certificate is in use/.test(await problems()),
  );
  assert.ok(await presents(good));
  store({ ...renewed, cert: renewed.cert + root.cert });
  await until('the certificate is renewed', () => presents(renewed));
});

it('a renewal for another hostname is served only once the listener has that hostname', async () => {
  const issueFor = (name) => issue(name, 'root', '-addext', `subjectAltName=DNS:${name}`);
  const [shop, blog] = [issueFor('shop.example.org'), issueFor('blog.example.org')];
  store(shop);
  listenFor('shop.example.org');
  await until('the shop has its certificate', () => presents(shop, 'shop.example.org'));
  // The listener has its hostname once it refuses other names.
  await until(
    'the blog lacks the certificate of the shop',
    async () => !(await presents(shop, 'blog.example.org')),
  );
  store(blog);
  await until('the wrong hostname is reported', async () =>
    /is not for the hostname .* Its last good certificate is in use/.test(await problems()),
  );
  await until('the shop has its certificate', () => presents(shop, 'shop.example.org'));
  listenFor('blog.example.org');
  await until('the blog has its certificate', () => presents(blog, 'blog.example.org'));
});
