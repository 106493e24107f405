import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import http from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, it } from 'node:test';
import { systemClock } from '../../src/cli/system-clock.ts';
import { systemTimers } from '#kube';
import { findRejectedCertificates } from '../../src/l7/switch/haproxy/certificates.ts';
import { readText } from '#runtime';
import { switchFolderOf } from '../../src/l7/switch/haproxy/files.ts';
import { HaproxyProcess } from '../../src/l7/switch/haproxy/haproxy-process.ts';
import { stopHaproxyGracefully, runSwitch, type RunningSwitch } from '#switch';
import { RecordingLogger } from '../unit/lib/kube/objects.ts';
import { productFile } from '../lab/director-process.ts';
import { until } from '../support/until.ts';
import { file, objectText } from './director-objects.ts';
import { httpRoute, switchedService } from './switch-objects.ts';
import { sendSettings } from '../../src/l7/switch/haproxy/run-time-changes.ts';

/** A whole switch on loopback, with its state on a small disk. Its route is a redirect, which needs no real server. */

const own = '127.0.0.1';
const port = 18_080;
const manifestFolder = mkdtempSync(join(tmpdir(), 'manifests-'));
const stateDirectory = mkdtempSync(join(tmpdir(), 'switch-'));
const folder = switchFolderOf(stateDirectory);
const pidFile = join(folder, 'haproxy.pid');
const options = {
  from: { manifestFolder },
  stateDirectory,
  settings: { uid: undefined, maxConnections: 100, maxConnectionsOfClient: 100 },
  reloadPauseMs: 0,
  clock: systemClock,
  timers: systemTimers,
  logger: new RecordingLogger(),
  listAddresses: () => [own],
};

let running: RunningSwitch;
before(async () => {
  execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=400k', 'tmpfs', stateDirectory]);
  redirectTo('first');
  running = await runSwitch(options);
});
after(async () => {
  await running.stop(true);
  execFileSync('umount', ['--lazy', stateDirectory]);
});

function redirectTo(hostname: string): void {
  const text = file(
    objectText('AddressPool', 'all', { addresses: ['192.0.2.0/24'], namespaces: ['*'] }),
    switchedService('web', ['192.0.2.10'], [own], port),
    httpRoute('site', 'web', [{ filters: [{ type: 'RequestRedirect', requestRedirect: { hostname } }] }]),
  );
  writeFileSync(join(manifestFolder, 'all.yaml'), text);
}

function leadsTo(hostname: string): Promise<boolean> {
  return new Promise((resolve) => {
    http
      .get({ host: own, port, agent: false }, (answer) =>
        resolve(answer.resume().headers.location === `http://${hostname}/`),
      )
      .on('error', () => resolve(false));
  });
}

/** The next process begins with a whole pass, so that none is under way when a test does its damage. */
async function restart(): Promise<void> {
  await running.stop(false);
  running = await runSwitch(options);
}

const readMaster = () => Number(readFileSync(pidFile, 'utf8'));
const hasEnded = (pid: number) => readText(`/proc/${pid}/stat`) === undefined;

it('a full disk ends no switch: it says so, starts HAProxy with the old routes, and catches up', async () => {
  const filler = join(stateDirectory, 'filler');
  assert.throws(() => writeFileSync(filler, Buffer.alloc(500_000)), /ENOSPC/);
  assert.throws(() => findRejectedCertificates(folder, new Map([['a/b', 'PEM']])), /cannot write its files/);
  redirectTo('second');
  await until('it reports the problem', async () =>
    /cannot write its files/.test((await running.report())?.problems.join() ?? ''),
  );
  assert.ok(await leadsTo('first'));
  const master = readMaster();
  // The whole group, so that no worker answers any more.
  process.kill(-master, 'SIGKILL');
  await until('the master has ended', () => hasEnded(master));
  await until('it leads to the first', () => leadsTo('first'));
  rmSync(filler);
  await until('it leads to the second', () => leadsTo('second'));
});

it('logs a problem that `validate` calls a warning as a warning', async () => {
  const filters = [{ type: 'RequestRedirect', requestRedirect: { hostname: 'never' } }];
  const more = join(manifestFolder, 'more.yaml');
  writeFileSync(more, file(httpRoute('twin', 'web', [{ filters }]), 'kind: Nothing\n'));
  const levelOf = (words: RegExp) => options.logger.lines.find((line) => words.test(line))?.split(' ')[0];
  await until('both are logged', () => levelOf(/twin/) && levelOf(/more\.yaml(?!.*twin)/));
  assert.deepEqual([levelOf(/twin/), levelOf(/more\.yaml(?!.*twin)/)], ['warn', 'error']);
  rmSync(more);
});

it('a switch whose files were removed does not take its own HAProxy for another program', async () => {
  await restart();
  const master = readMaster();
  for (const name of ['haproxy.pid', 'current']) rmSync(join(folder, name));
  redirectTo('third');
  await until('it leads to the third', () => leadsTo('third'));
  await restart();
  assert.equal(readMaster(), master);
});

it('a hook that was killed while HAProxy finished does not keep the next one from serving', async () => {
  await running.stop(false);
  const master = readMaster();
  // An uninstall removes the routes and the pod at once. A master that reloads ignores the signal to stop.
  new HaproxyProcess(folder, '').reload();
  void stopHaproxyGracefully(stateDirectory, { delayMs: 0, timers: systemTimers });
  await until('the master has ended', () => hasEnded(master));
  running = await runSwitch(options);
  await until('it leads to the third', () => leadsTo('third'));
});

it('a second switch with the same state directory says so and ends', () => {
  const flags = ['--manifests', manifestFolder, '--state-dir', stateDirectory];
  const { status, stderr } = spawnSync(process.execPath, [productFile, 'switch', ...flags], {
    encoding: 'utf8',
  });
  assert.match(stderr, /Another lvs-operator switch uses/);
  assert.equal(status, 1);
});

it('a denied signal is reported, and the reload follows once it is allowed', async (t) => {
  redirectTo('allowed');
  await until('it serves', () => leadsTo('allowed'));
  const denial = t.mock.method(process, 'kill', () => {
    throw Object.assign(new Error('kill EACCES'), { code: 'EACCES' });
  });
  redirectTo('denied');
  const isReported = async () =>
    (await running.report()).problems.join().includes('SIGUSR2 cannot be sent to haproxy (EACCES)');
  await until('it says so', isReported);
  await assert.rejects(
    stopHaproxyGracefully(stateDirectory, { delayMs: 0, timers: systemTimers }),
    /SIGUSR1 cannot be sent/,
  );
  assert.ok(running.isReady && (await leadsTo('allowed')));
  denial.mock.restore();
  await until('it has reloaded', async () => (await leadsTo('denied')) && !(await isReported()));
});

it('a command that HAProxy refuses is an error', () =>
  assert.rejects(
    sendSettings(join(folder, 'haproxy.sock'), ['set server b99/s1 weight 1']),
    /No such backend/,
  ));
