import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readFileSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import tls from 'node:tls';
import { makeCertificate } from '#http-server';
import { findRejectedCertificates } from '../../src/l7/switch/haproxy/certificates.ts';
import { LabDirector } from '../lab/director-process.ts';
import { request } from '../lab/http-client.ts';
import { layOutNetwork, type LabNetwork } from '../lab/network.ts';
import { LabSockets } from '../lab/sockets.ts';
import { LabSwitch } from '../lab/switch-process.ts';
import { startServers } from '../lab/traffic.ts';
import { file, labPool, realServer, virtualService } from './director-objects.ts';
import { backend, backendRef, gatewayRoute, gatewayText, secret } from './switch-objects.ts';

const make = (host: string) => makeCertificate(host, Date.now(), randomBytes(8));
const textOf = ({ cert, key }: ReturnType<typeof make>) => secret('web', { 'tls.crt': cert, 'tls.key': key });

const first = make('www.example.org');
let network: LabNetwork;
let director: LabDirector;
let lvsSwitch: LabSwitch;
const sockets = new LabSockets();

before(async () => {
  network = await layOutNetwork();
  await startServers(network.realServers, { http: [80] });
  const { ip4 } = network.director.inside;
  const vip = network.vip4(0);
  director = new LabDirector(network.director, {
    'pool.yaml': labPool,
    'web.yaml': file(
      virtualService('web', vip, {
        ports: [{ name: 'https', port: 443 }],
        healthCheck: { tcp: {}, intervalSeconds: 1, timeoutSeconds: 1 },
      }),
      realServer('web', ip4, { ports: [{ name: 'https', port: 8443 }] }),
    ),
    'one.yaml': backend('one', ['198.51.100.11']),
    'certificate.yaml': textOf(first),
    'gateway.yaml': gatewayText(
      'web',
      [vip],
      [{ name: 'https', port: 443, protocol: 'HTTPS', tls: { certificateRefs: [{ name: 'web' }] } }],
    ),
    'route.yaml': gatewayRoute('site', 'web', [{ backendRefs: [backendRef('one')] }]),
  });
  lvsSwitch = new LabSwitch(network.director, director.manifests);
  await Promise.all([director.start(), lvsSwitch.start()]);
  await director.waitForTable('the switch listens', (lines) =>
    lines.some((line) => line.includes(`${ip4}:8443`) && line.endsWith('-w 100')),
  );
});

after(async () => {
  sockets.close();
  await lvsSwitch.stop();
  await director.stop();
  await network.remove();
});

/** Asks the virtual address. */
function ask(): Promise<{ readonly body: string; readonly sha256: string }> {
  return new Promise((resolve, reject) => {
    const socket = tls.connect({
      socket: sockets.connect(network.client, network.vip4(0), 443),
      servername: 'www.example.org',
      rejectUnauthorized: false,
    });
    let text = '';
    let sha256 = '';
    socket.on('secureConnect', () => {
      sha256 = socket.getPeerCertificate().fingerprint256.replaceAll(':', '').toLowerCase();
      socket.write(request('/'));
    });
    socket.setEncoding('latin1').on('data', (chunk: string) => (text += chunk));
    socket.on('error', reject);
    socket.on('close', () => resolve({ body: text, sha256 }));
  });
}

describe('a certificate in a file', () => {
  it('is what clients of the virtual address see', async () => {
    const { body, sha256 } = await ask();
    assert.match(body, /server1/);
    assert.equal(sha256, first.sha256);
  });

  it('is exchanged when the file changes, and stays when the new one is broken', async () => {
    const second = make('www.example.org');
    const from = lvsSwitch.log.length;
    director.write('certificate.yaml', textOf(second));
    await lvsSwitch.waitForLog(/HAProxy has the routes +change=Live/, from);
    assert.equal((await ask()).sha256, second.sha256);
    director.write('certificate.yaml', textOf({ ...make('www.example.org'), key: first.key }));
    await lvsSwitch.waitForLog(/is not the key of the first certificate in tls\.crt/, from);
    // Also after a restart.
    await lvsSwitch.stop();
    await lvsSwitch.start();
    assert.equal((await ask()).sha256, second.sha256);
  });

  it('has a key that other users cannot read, and that is in no log', () => {
    const folder = join(lvsSwitch.stateDirectory, 'switch');
    assert.equal(statSync(folder).mode & 0o777, 0o700);
    const files = readdirSync(folder, { recursive: true, withFileTypes: true })
      .filter((one) => one.isFile() && one.name !== 'haproxy.pid')
      .map(({ parentPath, name }) => join(parentPath, name));
    assert.ok(files.some((path) => readFileSync(path, 'utf8').includes('PRIVATE KEY')));
    for (const path of files) assert.equal(statSync(path).mode & 0o077, 0, path);
    for (const text of [lvsSwitch.log, director.log]) assert.ok(!text.includes(first.key.slice(40, 80)));
  });

  it('is tried before HAProxy gets it, because it would refuse all others, too', () => {
    const good = `${first.cert}${first.key}`;
    const all = ['a', 'b', 'c', 'd', 'e'].map(
      (name) => [`default/${name}`, name === 'd' ? 'x\n' : good] as const,
    );
    assert.deepEqual(
      [...findRejectedCertificates(lvsSwitch.stateDirectory, new Map(all)).keys()],
      ['default/d'],
    );
  });
});
