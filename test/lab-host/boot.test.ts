import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, existsSync, mkdirSync, mkdtempSync, readFileSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { after, suite, test } from 'node:test';
import { bootLab, describeLabResult, type LabOptions, type LabResult } from '../lab/kernel.ts';
import { describeProcessor } from '../lab/early-death.ts';
import { labCommand, labRoot } from '../lab/root.ts';
import { until } from '../support/until.ts';

const repository = path.resolve(import.meta.dirname, '../..');
const nobody = 65534;

// Every lab of this file keeps its files here, so that what a boot leaves behind can be told from other labs.
const temporary = mkdtempSync(path.join(tmpdir(), 'lvs-lab-host-'));
chmodSync(temporary, 0o777);
process.env['TMPDIR'] = temporary;

interface Boot {
  result: LabResult;
  stdout: string;
  stderr: string;
}

async function boot(script: string, options: LabOptions = {}): Promise<Boot> {
  let stdout = '';
  let stderr = '';
  const result = await bootLab(
    { argv: ['sh', '-c', script] },
    { onStdout: (chunk) => (stdout += chunk), onStderr: (chunk) => (stderr += chunk), ...options },
  );
  return { result, stdout, stderr };
}

/** Runs a program on this machine to its end. */
function run(program: string, args: readonly string[], cwd = repository) {
  const child = spawn(program, args, { cwd, stdio: ['ignore', 'pipe', 'pipe'] });
  let stdout = '';
  let stderr = '';
  child.stdout.setEncoding('utf8').on('data', (chunk: string) => (stdout += chunk));
  child.stderr.setEncoding('utf8').on('data', (chunk: string) => (stderr += chunk));
  return new Promise<{ code: number | null; stdout: string; stderr: string }>((resolve, reject) => {
    child.once('error', reject);
    child.once('close', (code) => resolve({ code, stdout, stderr }));
  });
}

/** Command lines of the processes that belong to labs of this file. */
function labProcesses(): string[] {
  return readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name) && name !== String(process.pid))
    .map((pid) => {
      try {
        return readFileSync(`/proc/${pid}/cmdline`, 'utf8').replaceAll('\0', ' ');
      } catch {
        return '';
      }
    })
    .filter((line) => line.includes('linux.uml') && line.includes(temporary));
}

function assertNothingLeft(): void {
  assert.deepEqual(labProcesses(), []);
  assert.deepEqual(
    readdirSync(temporary).filter((name) => name.startsWith('lvs-lab-')),
    [],
  );
}

suite('booting the lab', () => {
  after(() => rmSync(temporary, { recursive: true, force: true }));

  test('exit status and both streams come out apart, and the scratch folder is seen once', async () => {
    let scratch = '';
    const { result, stdout, stderr } = await boot(
      'echo out; echo err >&2; echo kept >$LAB_SCRATCH/file; echo private >/tmp/lab-was-here; cat; exit 7',
      { onScratch: (folder) => (scratch = readFileSync(path.join(folder, 'file'), 'utf8')) },
    );
    assert.deepEqual(result, { outcome: 'exited', code: 7 });
    assert.deepEqual([stdout, stderr, scratch], ['out\n', 'err\n', 'kept\n']);
    assert.equal(existsSync('/tmp/lab-was-here'), false);
    assertNothingLeft();
  });

  test('a program that leaves others behind ends at once, a large output is whole', async () => {
    const { result, stdout } = await boot('sleep 86400 & seq 1 20000; exit 0');
    assert.deepEqual(result, { outcome: 'exited', code: 0 });
    assert.equal(stdout, Array.from({ length: 20_000 }, (_, i) => `${i + 1}\n`).join(''));
    assertNothingLeft();
  });

  test('a crash of the kernel is told from any exit of the program', async () => {
    const { result } = await boot('echo 1 >/proc/sys/kernel/sysrq; echo c >/proc/sysrq-trigger; sleep 60');
    assert.equal(result.outcome, 'crashed');
    assert.match(describeLabResult(result), /crashed before the program ended[^]*panic/i);
    assertNothingLeft();
  });

  test('a kernel that dies before it runs anything is explained in one line with the name of the processor', async () => {
    const { hasAmx, name } = describeProcessor(readFileSync('/proc/cpuinfo', 'utf8'));
    const { result } = await boot('echo alive', { hasWholeState: false });
    const text = describeLabResult(result);
    // Where there is no AMX, the kernel needs no help, and nothing is to be seen.
    if (!hasAmx) return assert.deepEqual(result, { outcome: 'exited', code: 0 });
    assert.equal(result.outcome, 'never began');
    assert.match(text, /^[^\n]*Kernel panic[^\n]*It has AMX[^\n]*whole-state\.c[^\n]*$/);
    assert.ok(text.includes(name), text);
    assertNothingLeft();
  });

  test('a lab that tells nothing any more is stopped', async () => {
    const { result } = await boot('echo begun; sleep 600', { longestSilenceMs: 3000 });
    assert.equal(result.outcome, 'silent');
    assertNothingLeft();
  });

  test('a lab with a time of its own waits for nothing, and its clock shows that it waited', async () => {
    const script = 'date +%s; sleep 3600; date +%s; cut -d. -f1 /proc/uptime';
    const { result, stdout } = await boot(script, { hasOwnTime: true, longestSilenceMs: 600_000 });
    assert.deepEqual(result, { outcome: 'exited', code: 0 });
    const [before = 0, after = 0, uptime = 0] = stdout.trim().split('\n').map(Number);
    assert.ok(after - before >= 3600 && after - before < 3700, stdout);
    assert.ok(uptime >= 3600 && uptime < 3700, stdout);
    assertNothingLeft();
  });

  test('an abort ends every process of the lab', async () => {
    const abort = new AbortController();
    const { result } = await boot('echo begun; sleep 600', {
      signal: abort.signal,
      onStdout: () => {
        assert.notDeepEqual(labProcesses(), []);
        abort.abort();
      },
    });
    assert.deepEqual(result, { outcome: 'aborted' });
    assertNothingLeft();
  });

  test('an abort before the start boots nothing that lasts', async () => {
    const { result } = await boot('sleep 600', { signal: AbortSignal.abort() });
    assert.deepEqual(result, { outcome: 'aborted' });
    assertNothingLeft();
  });

  test('a lab whose parent is killed without warning ends too', async () => {
    const parent = spawn(process.execPath, ['test/lab/main.ts', 'sh', '-c', 'echo begun; sleep 600'], {
      cwd: repository,
      stdio: ['ignore', 'pipe', 'ignore'],
    });
    await once(parent.stdout, 'data');
    assert.notDeepEqual(labProcesses(), []);
    parent.kill('SIGKILL');
    await until('nothing is left', () => labProcesses().length + readdirSync(temporary).length === 0);
  });

  test('npm run lab passes output and exit status through', async () => {
    const { code, stdout } = await run('npm', [
      'run',
      '--silent',
      'lab',
      '--',
      'sh',
      '-c',
      'echo "$1 $#"; exit 7',
      'sh',
      "it's one",
      'two',
    ]);
    assert.equal(stdout, "it's one 2\n");
    assert.equal(code, 7);
  });

  test('npm run lab without a command and without a terminal says what to do', async () => {
    const { code, stderr } = await run(process.execPath, ['test/lab/main.ts']);
    assert.equal(code, 125);
    assert.match(stderr, /^Nothing to run\. [^\n]*\n$/);
  });

  test('a program that does not exist is the program’s own failure', async () => {
    const { code, stderr } = await run(process.execPath, ['test/lab/main.ts', 'no-such-program']);
    assert.equal(code, 127);
    assert.match(stderr, /no-such-program/);
  });

  test('without ptrace, the refusal names it, and a test run leaves the lab out unless CI is set', async () => {
    const filter = path.join(temporary, 'without-ptrace');
    const [tcc, ...flags] = [...labCommand('tcc'), '-nostdlib', '-static', '-o', filter];
    assert.equal((await run(tcc, [...flags, 'test/lab-host/without-ptrace.c'])).stderr, '');
    const lab = await run(filter, [process.execPath, 'test/lab/main.ts', 'true']);
    assert.equal(lab.code, 125);
    assert.match(lab.stderr, /^The lab is User-Mode Linux, which needs ptrace, [^\n]*SYS_PTRACE[^\n]*\n$/);

    const tests = [process.execPath, 'test/run.ts', '--filter', '/health.test.ts'];
    const byUser = await run(filter, ['/usr/bin/env', 'CI=', ...tests]);
    assert.match(
      byUser.stdout,
      /LEFT OUT.*needs ptrace[^]*test\/kernel\/health[^]*\n[1-9]\d* passed, 0 failed\n$/,
    );
    assert.equal(byUser.code, 0);
    const inCi = await run(filter, ['/usr/bin/env', 'CI=true', ...tests]);
    assert.match(inCi.stdout, /test\/kernel\/health.*\n.*needs ptrace/);
    assert.equal(inCi.code, 1);
  });

  test("needs neither root nor /dev/shm, and takes a space in the checkout's path", async () => {
    // A copy, because the repository may lie where nobody else can read.
    const home = path.join(temporary, 'my checkout');
    mkdirSync(home);
    const node = 'node_modules/node/bin';
    const files = [
      'test/lab',
      'tools',
      'package.json',
      node,
      'node_modules/xz-decompress',
      path.relative(repository, labRoot),
    ];
    assert.equal((await run('cp', ['--archive', '--parents', ...files, home])).stderr, '');
    const inContainer = `chown -R ${nobody} . && mount -t tmpfs -o size=1m,noexec shm /dev/shm &&
      exec setpriv --reuid=${nobody} --regid=${nobody} --clear-groups "$@"`;
    const asNobody = process.getuid?.() === 0 ? ['unshare', '--mount', 'sh', '-c', inContainer, 'sh'] : [];
    const script = 'id -u; stat -c %u /usr/bin/test; ipvsadm -A -t 192.0.2.1:80 -s wlc && ipvsadm -Sn';
    const [command, ...args] = [...asNobody, `${node}/node`, 'test/lab/main.ts', 'sh', '-c', script];
    const { code, stdout, stderr } = await run(command, args, home);
    assert.equal(stderr, '');
    assert.equal(stdout, '0\n0\n-A -t 192.0.2.1:80 -s wlc\n');
    assert.equal(code, 0);
    assertNothingLeft();
  });
});
