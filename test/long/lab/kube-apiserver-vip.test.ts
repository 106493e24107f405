/** examples/control-plane in front of two real API servers. The third control plane node has not joined yet. */
import assert from 'node:assert/strict';
import type { ChildProcess } from 'node:child_process';
import { generateKeyPairSync } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { after, before, it } from 'node:test';
import { sleep, Eyes } from '../../kernel/director-eyes.ts';
import { AddressWatch } from '../../kernel/director-pair.ts';
import { makeCertificate } from '../../unit/lib/kube/certificates.ts';
import { LabDirector } from '../../lab/director-process.ts';
import type { LabHost } from '../../lab/host.ts';
import { expectGuideOutput } from '../../lab/guide-output.ts';
import { layOutNetwork, type DirectorHost, type LabNetwork } from '../../lab/network.ts';
import { until } from '../../support/until.ts';
import { findServerProgram } from './kubernetes-programs.ts';

const vip = '192.0.2.100';
const readExample = (name: string): string =>
  readFileSync(`examples/control-plane/lvs-operator/${name}`, 'utf8');

let network: LabNetwork;
let watch: AddressWatch;
let directors: readonly LabDirector[];
const servers = new Map<DirectorHost, ChildProcess>();
let log = '';

function spawnProgram(host: LabHost, name: 'etcd' | 'kube-apiserver', flags: object): ChildProcess {
  const argv = Object.entries(flags).map(([flag, value]) => `--${flag}=${String(value)}`);
  // They are linked without the C library, which the lab's preloaded library needs.
  const child = host.spawn([findServerProgram(name), ...argv], { env: { LD_PRELOAD: '' } });
  for (const stream of [child.stdout, child.stderr])
    stream?.on('data', (chunk: Buffer) => (log = `${log}${chunk}`.slice(-4000)));
  return child;
}

before(async () => {
  network = await layOutNetwork({ realServers: 0, directors: 2 });
  watch = new AddressWatch(network);
  // Without a pod, the director has the host's sysctls and starts keepalived itself.
  writeFileSync(
    '/tmp/director.yaml',
    readExample('director.yaml').replaceAll(/^(?:sysctlRoot|keepalived):.*/gm, ''),
  );
  const manifests = { 'api-server.yaml': readExample('manifests/api-server.yaml') };
  directors = network.directors.map(
    (host) => new LabDirector(host, manifests, ['--config', '/tmp/director.yaml']),
  );
  await Promise.all(directors.map((director) => director.start()));
  const { cert, key } = makeCertificate('kube-apiserver', undefined, [vip]);
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  writeFileSync('/tmp/server.crt', cert);
  writeFileSync('/tmp/server.key', key);
  writeFileSync('/tmp/accounts.key', privateKey.export({ type: 'sec1', format: 'pem' }));
  const url = `http://${network.client.ip4}:2379`;
  spawnProgram(network.client, 'etcd', {
    'data-dir': '/tmp/etcd',
    'listen-client-urls': url,
    'advertise-client-urls': url,
  });
});
after(async () => {
  for (const director of directors) await director.stop();
  watch.close();
  await network.remove();
});

function startServer(host: DirectorHost): void {
  const flags = {
    'etcd-servers': `http://${network.client.ip4}:2379`,
    'advertise-address': host.uplink.ip4,
    'tls-cert-file': '/tmp/server.crt',
    'tls-private-key-file': '/tmp/server.key',
    'authorization-mode': 'RBAC',
    'service-account-issuer': 'https://kubernetes.default.svc',
    'service-account-key-file': '/tmp/accounts.key',
    'service-account-signing-key-file': '/tmp/accounts.key',
    'service-cluster-ip-range': '10.96.0.0/16',
  };
  servers.set(host, spawnProgram(host, 'kube-apiserver', flags));
}

/** Waits until each director sends new connections to exactly these nodes. */
async function untilBalancedOver(...hosts: readonly DirectorHost[]): Promise<void> {
  const expected = hosts.map(({ uplink }) => uplink.ip4).join();
  for (const director of network.directors) {
    const eyes = new Eyes(director);
    const isUp = (ip: string): boolean => (eyes.weight(`TCP ${vip}:6443`, `${ip}:6443`) ?? 0) > 0;
    const isRight = (): boolean => ['192.0.2.1', '192.0.2.2', '192.0.2.3'].filter(isUp).join() === expected;
    await until(`${director.name} balances over "${expected}"`, isRight, { timeoutMs: 400_000 })
      .catch((error: unknown) => assert.fail(`${String(error)}\n${log}`))
      .finally(() => eyes.close());
  }
}

/** With round robin, four connections in a row reach each server. The certificate is verified for the VIP. */
async function assertServed(...hosts: readonly LabHost[]): Promise<void> {
  const urls = Array.from({ length: 4 }, () => `https://${vip}:6443/readyz`);
  const curl = [
    'curl',
    '-sS',
    '--http1.1',
    '-H',
    'Connection: close',
    '-m',
    '20',
    '--cacert',
    '/tmp/server.crt',
  ];
  for (const host of hosts) assert.equal(await host.check([...curl, ...urls]), 'ok'.repeat(4), host.name);
}

it('the VIP exists before any API server does', async () => {
  await watch.untilOwned(vip);
  await untilBalancedOver();
});

it('each API server gets clients once it is ready, also those on the nodes themselves', async () => {
  for (const [index, host] of network.directors.entries()) {
    startServer(host);
    await untilBalancedOver(...network.directors.slice(0, index + 1));
    await assertServed(network.client, ...network.directors);
  }
  await expectGuideOutput(directors[0], 'docs/guides/api-server-vip.md', 'Check the result');
});

it('a second director on a node refuses to start, whatever its state directory', async () => {
  const second = new LabDirector(network.director, {});
  const { code, stderr } = await second.command([
    'director',
    '--manifests',
    second.manifests,
    '--state-dir',
    second.stateDirectory,
  ]);
  assert.notEqual(code, 0);
  assert.match(stderr, /Another lvs-operator director is running/);
  await assertServed(network.client);
});

it("clients are served when the master's API server dies, and when its node is gone too", async () => {
  const master = await watch.untilOwned(vip);
  const other = network.directors.find((host) => host !== master) ?? assert.fail();
  servers.get(master)?.kill('SIGKILL');
  await untilBalancedOver(other);
  await assertServed(network.client, ...network.directors);
  await network.unplug(master);
  await until('the other node has the VIP', () => watch.owners(vip).includes(other));
  await sleep(1000);
  await assertServed(network.client, other);
});
