import assert from 'node:assert/strict';
import { once } from 'node:events';
import { chmodSync } from 'node:fs';
import { dirname } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { askStats } from '../../src/cli/process/ask-stats.ts';
import type { Overview } from '#overview';
import { runCommand } from '../unit/cli/run-command.ts';
import { LabDirector, productFile } from '../lab/director-process.ts';
import { layOutNetwork, type LabNetwork } from '../lab/network.ts';
import { LabSwitch } from '../lab/switch-process.ts';
import { holdConnections, startServer, startServers, type RunningServer } from '../lab/traffic.ts';
import { until } from '../support/until.ts';
import { Eyes, readStatus } from './director-eyes.ts';
import { labPool, realServer, virtualService } from './director-objects.ts';
import { backend, backendRef, httpRoute, switchedService } from './switch-objects.ts';

/** `inspect` says what the kernel does, while a real server fails, drains and returns. */

let network: LabNetwork;
let director: LabDirector;
let eyes: Eyes;
let servers: RunningServer[];
let service: string;
let held: Awaited<ReturnType<typeof holdConnections>>;
const rips = ['198.51.100.11', '198.51.100.12', '198.51.100.13'];
const healthCheck = { tcp: {}, intervalSeconds: 2, timeoutSeconds: 2, failureThreshold: 3 };

before(async () => {
  network = await layOutNetwork({ realServers: 3 });
  servers = await startServers(network.realServers, { http: [80] });
  service = `TCP ${network.vip4(0)}:80`;
  director = new LabDirector(network.director, {
    'pool.yaml': labPool,
    'web.yaml': virtualService('web', network.vip4(0), { healthCheck }),
    ...Object.fromEntries(rips.map((rip, index) => [`server${index}.yaml`, realServer('web', rip)])),
  });
  await director.start();
  eyes = new Eyes(network.director);
  await until('all serve', () => rips.every((rip) => weightOf(rip) === 100));
  const job = {
    host: network.vip4(0),
    port: 80,
    connections: 6,
    everyMs: 500,
    http: true,
    longestMs: 600_000,
  };
  held = await holdConnections(network.client, job);
});

after(async () => {
  await held.stop();
  await director.stop();
  eyes.close();
  await network.remove();
});

function weightOf(rip: string): number | undefined {
  return eyes.weight(service, `${rip}:80`);
}

function inspect(...words: readonly string[]): ReturnType<typeof runCommand> {
  return runCommand(['inspect', ...words, '--state-dir', director.stateDirectory]);
}

/** Compares weights and open connections with the kernel's. @returns the state and reason of each server */
async function compareWithKernel(): Promise<readonly string[]> {
  const readKernel = () =>
    [...(eyes.table().get(service)?.realServers ?? [])]
      .map(([address, { config, connections }]) => `${address} ${config.weight} ${connections.active}`)
      .toSorted();
  for (;;) {
    const kernel = readKernel();
    const { services } = JSON.parse((await inspect('lvsvs/web', '-o', 'json')).stdout) as Overview;
    // Only a table that stood still meanwhile can be compared.
    if (readKernel().join() !== kernel.join()) continue;
    const rows = (services[0]?.realServers ?? []).toSorted((a, b) => a.address.localeCompare(b.address));
    assert.deepEqual(
      rows.flatMap(({ address, weight, traffic }) =>
        weight === undefined ? [] : [`${address} ${weight} ${traffic?.activeConnections}`],
      ),
      kernel,
    );
    return rows.map(({ state, reason }) => `${state} ${reason}`);
  }
}

/** The director reports a change a moment after the kernel has it. */
async function expectServers(expected: readonly string[]): Promise<void> {
  let last: readonly string[] = [];
  await until(
    'inspect agrees',
    async () => (last = await compareWithKernel()).join() === expected.join(),
  ).catch((error: unknown) => {
    assert.deepEqual(last, expected, String(error));
    throw error;
  });
}

const serving = 'Serving Configured';

describe('inspect on a host', () => {
  it('shows a service that is well', async () => {
    await expectServers([serving, serving, serving]);
    const { code, stdout } = await inspect('virtualservice', 'web');
    assert.equal(code, 0);
    assert.match(stdout, /^VirtualService default\/web: Ready\n/);
    assert.match(stdout, /^Granted +192\.0\.2\.\d+ \(pool lab\); 80\/TCP$/m);
    assert.match(stdout, /^198\.51\.100\.11:80 +Serving +100 +\d .* ok \d+ms, \d+s ago$/m);
  });

  it('shows a failing server with cause and remedy, and a draining one with its deadline', async () => {
    servers[0]?.kill();
    director.remove('server1.yaml');
    await until(
      'both are out',
      () => (weightOf('198.51.100.11') ?? 0) === 0 && weightOf('198.51.100.12') === 0,
    );
    await expectServers(['Failing ConnectionRefused', 'Draining Removed', serving]);
    const { code, stdout } = await inspect('lvsvs/web');
    assert.equal(code, 0);
    assert.match(
      stdout,
      /Cause +198\.51\.100\.11:80 fails the health check: TCP connect: the port is\s+closed\.\n +Fix +Start/,
    );
    assert.match(
      stdout,
      /^198\.51\.100\.12:80 +Draining +0 +[1-6] .*\n +Removed: .* drain ends within \dm$/m,
    );
    assert.match(stdout, /ServerDown: 198\.51\.100\.11:80 is down/);
    assert.match(stdout, /DrainStarted: 198\.51\.100\.12:80/);
  });

  it('gives another user what the status file holds, and names the rest', async () => {
    await until('the status has it', () => readStatus(director).failing.length === 1);
    for (const folder of [director.stateDirectory, dirname(director.stateDirectory)])
      chmodSync(folder, 0o755);
    const asNobody = [
      'setpriv',
      '--reuid=65534',
      '--regid=65534',
      '--clear-groups',
      process.execPath,
      productFile,
    ];
    const text = await director.host.check([
      ...asNobody,
      'inspect',
      'vs/web',
      '--state-dir',
      director.stateDirectory,
    ]);
    assert.match(text, /^198\.51\.100\.11:80 +Failing/m);
    assert.match(text, /^198\.51\.100\.12:80 +Draining/m);
    assert.match(text, /^Missing +The director gives no live figures.*only\s+root\s+may\s+use/ms);
  });

  it('shows their return', async () => {
    const [host] = network.realServers;
    assert.ok(host);
    servers[0] = await startServer(host, { http: [80] });
    director.write('server1.yaml', realServer('web', '198.51.100.12', { weight: 7 }));
    await until('both are back', () => weightOf('198.51.100.11') === 100 && weightOf('198.51.100.12') === 7);
    await expectServers([serving, serving, serving]);
    const { stdout } = await inspect('director');
    assert.match(stdout, /^Director \S+: Ready\n/);
    assert.match(stdout, /^default\/web +Ready +192\.0\.2\.\d+ +[1-6] /m);
    assert.match(stdout, /ServerUp: 198\.51\.100\.11:80 is up/);
  });

  it('names the file and line of a rejected service', async () => {
    director.write('lost.yaml', virtualService('lost', '10.9.9.9'));
    await director.waitForLog(/default\/lost/);
    const { code, stdout } = await inspect('vs/lost');
    assert.equal(code, 1);
    assert.match(stdout, /^ERROR +AddressNotInPool.*^ +Where +\S+lost\.yaml:4:\d+\n +Fix /ms);
    assert.match(stdout, /^Requested +10\.9\.9\.9; 80\/TCP\nGranted +no address$/m);
    director.remove('lost.yaml');
  });

  it('shows the routes of the L7 switch, and the servers behind it', async () => {
    director.write(
      'shop.yaml',
      switchedService('shop', [network.vip4(1)], [network.director.inside.ip4], 8080),
    );
    director.write('pages.yaml', backend('pages', ['198.51.100.13', '198.51.100.77'], 80, { healthCheck }));
    director.write('route.yaml', httpRoute('site', 'shop', [{ backendRefs: [backendRef('pages')] }]));
    const lvsSwitch = new LabSwitch(network.director, director.manifests, [
      '--state-dir',
      director.stateDirectory,
    ]);
    await lvsSwitch.start();
    try {
      await until('it has both servers', async () => {
        const answer = await askStats(`${director.stateDirectory}/switch`, {
          detail: 'RealServers',
          focus: [],
        });
        return /Serving.*(HostUnreachable|ConnectTimeout)/.test('line' in answer ? answer.line : '');
      });
      await until('its status has the listener', async () =>
        /^port 80 /m.test((await inspect('gateway/shop')).stdout),
      );
      const { stdout } = await inspect('vs/shop');
      assert.match(stdout, /^HTTPRoute default\/site +Ready\n +\* -> RealServer default\/pages:80$/m);
      assert.match(stdout, /^RealServer default\/pages:80\n +198\.51\.100\.77:80 +Failing/m);
      assert.match(stdout, /^HTTP +no responses in \d+s$/m);
      assert.match(
        (await inspect('httproute/site')).stdout,
        /^HTTPRoute default\/site: Ready.*^VirtualService default\/shop .*^198\.51\.100\.77:80 +Failing/ms,
      );
    } finally {
      await lvsSwitch.stop();
    }
  });

  for (const [end, flags] of [
    ['stdout', []],
    ['stdin', ['--until-stdin-ends']],
  ] as const)
    it(`ends a stream of figures when its ${end} is closed`, async () => {
      const stream = [
        'stats',
        '--interval=0.2',
        '--count=100000',
        ...flags,
        '--state-dir',
        director.stateDirectory,
      ];
      const child = director.host.spawn([process.execPath, productFile, ...stream]);
      assert.ok(child.stdout && child.stdin);
      await once(child.stdout, 'data');
      child[end]?.destroy();
      assert.deepEqual(await once(child, 'exit'), [0, null]);
    });

  it('shows the last status of a frozen or dead director, and says so', async () => {
    assert.ok(director.pid);
    process.kill(director.pid, 'SIGSTOP');
    const frozen = await inspect('vs/web');
    await director.kill();
    assert.match(frozen.stdout, /^ERROR +NotResponding.*^Granted +192.*^Missing .*no\s+response\s+within/ms);
    const dead = await inspect('vs/web');
    assert.equal(dead.code, 1);
    assert.match(dead.stdout, /^VirtualService default\/web: UNKNOWN \(NotRunning\)/);
  });
});
