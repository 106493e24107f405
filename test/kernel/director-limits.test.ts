import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, renameSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { writeFileAtomically } from '#runtime';
import { LabDirector, productFile } from '../lab/director-process.ts';
import { runInLab } from '../lab/host.ts';
import { layOutNetwork, type LabNetwork } from '../lab/network.ts';
import { until } from '../support/until.ts';
import { Eyes, conditionOf, configFlags, hasStatus, readStatus, sleep } from './director-eyes.ts';
import { file, labPool, realServer, virtualService } from './director-objects.ts';

/**
 * Hosts that lack something: it is said in one line with what to do, without a stack, and what can be served is.
 */

let network: LabNetwork;
let eyes: Eyes;

before(async () => {
  network = await layOutNetwork({ realServers: 0 });
  eyes = new Eyes(network.director);
});

after(async () => {
  eyes.close();
  await network.remove();
});

const web = (): string => file(virtualService('web', network.vip4(0)), realServer('web', '198.51.100.11'));
const key = (): string => `TCP ${network.vip4(0)}:80`;

function assertOneLine(text: string, pattern: RegExp): void {
  assert.match(text, pattern);
  assert.doesNotMatch(text, /^\s+at /m, 'no stack');
  assert.equal(text.trim().split('\n').length, 1, `one line: ${text}`);
}

const lastLine = (text: string): string => text.trim().split('\n').at(-1) ?? '';

/** Runs a director that is not expected to stay. */
async function startAndFail(prefix: readonly string[], flags: readonly string[] = []) {
  const director = new LabDirector(network.director, { 'pool.yaml': labPool, 'web.yaml': web() });
  return network.director.run([
    ...prefix,
    process.execPath,
    productFile,
    'director',
    '--manifests',
    director.manifests,
    '--state-dir',
    director.stateDirectory,
    '--log-level',
    'error',
    ...flags,
  ]);
}

describe('a director that may not', () => {
  for (const command of ['director', 'plan', 'cleanup']) {
    it(`administer the network says so (${command})`, async () => {
      const director = new LabDirector(network.director, { 'pool.yaml': labPool, 'web.yaml': web() });
      const manifests = command === 'cleanup' ? [] : ['--manifests', director.manifests];
      const result = await network.director.run([
        'setpriv',
        '--bounding-set=-all',
        '--inh-caps=-all',
        process.execPath,
        productFile,
        command,
        ...manifests,
        '--state-dir',
        join(director.stateDirectory, 'x'),
      ]);
      assert.equal(result.code, 1, result.stderr);
      const error = result.stderr.split('\n').filter((line) => !line.startsWith('{'));
      assertOneLine(error.join('\n'), /CAP_NET_ADMIN.*\[LVS_KERNEL_PERMISSION\]/);
    });
  }

  it('write its state directory says so', async () => {
    const result = await startAndFail([], ['--state-dir', '/proc/lvs']);
    assert.equal(result.code, 1);
    assertOneLine(result.stderr, /state directory \/proc\/lvs cannot be written.*--state-dir/);
  });
});

describe('a director starts although', () => {
  const files = () => ({ 'pool.yaml': labPool, 'web.yaml': web() });

  it('an unprivileged program holds the name of its lock', async () => {
    const squatter = network.director.spawn([
      'setpriv',
      '--reuid=65534',
      '--clear-groups',
      process.execPath,
      '-e',
      `require('net').createServer().listen('\\0lvs-operator/director', () => console.log('listening'))`,
    ]);
    assert.ok(squatter.stdout !== null);
    await once(squatter.stdout, 'data');
    const director = new LabDirector(network.director, files());
    try {
      await director.start();
      assert.ok(eyes.table().has(key()));
      assert.match(director.log, /another user holds the name/);
    } finally {
      await director.stop();
      squatter.kill('SIGKILL');
    }
  });

  it('its disk is read-only after a reboot, and serves', async () => {
    const director = new LabDirector(network.director, files(), ['--on-stop', 'withdraw']);
    await director.start();
    await director.stop();
    await runInLab(['mount', '--bind', director.stateDirectory, director.stateDirectory]);
    await runInLab(['mount', '-o', 'remount,ro,bind', director.stateDirectory]);
    try {
      assert.ok(!eyes.table().has(key()), 'the reboot has emptied the table');
      await director.start();
      assert.ok(eyes.table().has(key()));
    } finally {
      await director.stop();
      await runInLab(['umount', director.stateDirectory]);
    }
  });
});

it('a write that does not fit on the disk fails, and the file before stays whole', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'small-'));
  await runInLab(['mount', '-t', 'tmpfs', '-o', 'size=16k', 'small', folder]);
  try {
    const path = join(folder, 'ledger.json');
    writeFileAtomically(path, 'good');
    assert.throws(() => writeFileAtomically(path, 'x'.repeat(20_000)), /ENOSPC/);
    assert.equal(readFileSync(path, 'utf8'), 'good');
    writeFileAtomically(path, 'y'.repeat(8000));
  } finally {
    await runInLab(['umount', folder]);
  }
});

it('one state directory serves one network namespace: the ledger tells of one table only', async () => {
  const director = new LabDirector(network.director, { 'pool.yaml': labPool, 'web.yaml': web() });
  await director.start();
  try {
    const elsewhere = await network.client.run([
      process.execPath,
      productFile,
      'director',
      '--manifests',
      director.manifests,
      '--state-dir',
      director.stateDirectory,
    ]);
    assert.equal(elsewhere.code, 1);
    assertOneLine(lastLine(elsewhere.stderr), /uses the state directory .*--state-dir.*LVS_LEDGER_LOCKED/);
  } finally {
    await director.stop();
  }
});

describe('a host that lacks', () => {
  it('a scheduler module serves everything else, and takes the module when it comes', async () => {
    const folder = '/run/modules/lib/modules';
    const director = new LabDirector(
      network.director,
      {
        'pool.yaml': labPool,
        'web.yaml': web(),
        'ovf.yaml': file(
          virtualService('ovf', network.vip4(1), { scheduler: 'ovf' }),
          realServer('ovf', '198.51.100.11'),
        ),
      },
      configFlags({ fullCheckSeconds: 2 }),
    );
    await runInLab(['modprobe', 'ip_vs_rr']);
    // No other module can be loaded while modprobe finds none.
    renameSync(folder, `${folder}.away`);
    try {
      await director.start();
      assert.ok(eyes.table().has(key()), 'the other is served');
      assert.ok(!eyes.table().has(`TCP ${network.vip4(1)}:80`));
      await until('there is a status', () => hasStatus(director));
      await until('status says it', () =>
        readStatus(director).problems.some(({ reason }) => /Scheduler/.test(reason)),
      );
      const { stdout, code } = await director.status();
      assert.equal(code, 1);
      assert.match(stdout, /ovf\.yaml:\d+:\d+: .*ovf/);
      console.log(stdout.split('\n').find((line) => line.includes('ovf.yaml')));
    } finally {
      renameSync(`${folder}.away`, folder);
    }
    try {
      await until('the module is asked for again', () => eyes.table().has(`TCP ${network.vip4(1)}:80`));
    } finally {
      await director.stop();
    }
    await director.command(['cleanup', '--state-dir', director.stateDirectory]);
  });

  it('a writable /proc/sys serves all the same, and names the values', async () => {
    const root = mkdtempSync(join(process.env['LAB_SCRATCH'] ?? tmpdir(), 'sys-'));
    mkdirSync(join(root, 'sys'));
    await runInLab(['mount', '--bind', '/proc/sys', join(root, 'sys')]);
    await runInLab(['mount', '-o', 'remount,ro,bind', join(root, 'sys')]);
    const director = new LabDirector(
      network.director,
      { 'pool.yaml': labPool, 'web.yaml': web() },
      configFlags({ sysctlRoot: join(root, 'sys') }),
    );
    await network.director.sysctl({ 'net/ipv4/vs/conn_reuse_mode': 1 });
    try {
      await director.start();
      assert.ok(eyes.table().has(key()), 'it serves');
      await until('status says it', () => conditionOf(director, 'SysctlsApplied').startsWith('False'));
      const condition = readStatus(director).conditions.find(({ type }) => type === 'SysctlsApplied');
      console.log(condition?.message);
      assert.match(condition?.message ?? '', /could not be set: net\.ipv4\.vs\.conn_reuse_mode = 2 \(is 1\)/);
      assert.match((await director.status()).stdout, /net\.ipv4\.vs\.\w+/);
      assert.doesNotMatch(director.log, /^\s+at /m);
    } finally {
      await director.stop();
      await director.command(['cleanup', '--state-dir', director.stateDirectory]);
      await runInLab(['umount', join(root, 'sys')]);
    }
  });

  it('iptables serves what needs no packet rules, and names the package', async () => {
    const director = new LabDirector(network.director, { 'pool.yaml': labPool, 'web.yaml': web() });
    await runInLab(['mount', '-t', 'tmpfs', 'none', '/usr/sbin']);
    try {
      await director.start();
      assert.ok(eyes.table().has(key()), 'it serves');
      await until('status says it', () => conditionOf(director, 'PacketRulesApplied').startsWith('False'));
      const condition = readStatus(director).conditions.find(({ type }) => type === 'PacketRulesApplied');
      console.log(condition?.message);
      assert.match(condition?.message ?? '', /iptables/);
      await sleep(3000);
      assert.doesNotMatch(director.log, /^\s+at /m);
      assert.equal(director.log.match(/refused a change/g)?.length, 1, `told once: ${director.log}`);
    } finally {
      await runInLab(['umount', '/usr/sbin']);
      await director.stop();
    }
  });
});
