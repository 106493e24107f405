import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { suite, test } from 'node:test';
import { explainEarlyDeath } from '../lab/distribution/machine.ts';
import { until } from '../support/until.ts';

/** What the machine with Debian's own kernel promises to the host. What holds inside is tried in test/long/machine. */

/** Command lines with this text, of processes that have not ended. */
function findProcesses(text: string): string[] {
  return readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name) && name !== String(process.pid))
    .map((pid) => {
      try {
        return readFileSync(`/proc/${pid}/cmdline`, 'utf8').replaceAll('\0', ' ');
      } catch {
        return '';
      }
    })
    .filter((line) => line.includes(text));
}

suite('a machine with Debian’s own kernel', () => {
  test('ends with its file servers when its parent is killed without warning', async () => {
    const temporary = mkdtempSync(path.join(tmpdir(), 'lvs-machine-'));
    const script = `import { bootDistribution } from './test/lab/distribution/machine.ts';
      await bootDistribution({ argv: ['sleep', '600'] });`;
    const parent = spawn(process.execPath, ['--input-type=module', '--eval', script], {
      env: { ...process.env, TMPDIR: temporary },
      stdio: 'ignore',
    });
    const isThere = () => findProcesses(temporary).some((line) => line.startsWith('qemu-system'));
    await until(
      'the machine runs',
      () => {
        assert.equal(parent.exitCode, null, 'it runs until it is killed');
        return isThere();
      },
      { timeoutMs: 900_000 },
    );
    assert.equal(findProcesses(temporary).filter((line) => line.includes('/virtiofsd ')).length, 3);
    parent.kill('SIGKILL');
    await until('no process is left', () => findProcesses(temporary).length === 0);
    rmSync(temporary, { recursive: true });
  });

  const panic = '[    4.684854] Kernel panic - not syncing: Attempted to kill init! exitcode=0x00000100';
  const scenarios: [what: string, log: string, reason: string][] = [
    [
      'its first program',
      `lab: the host's file system did not appear\r\n${panic}\r\n`,
      "lab: the host's file system did not appear",
    ],
    ['the kernel', `${panic}\r\n[    4.69] Call Trace:\r\n`, panic],
    ['a file server', 'virtiofsd: setgroups() failed\n', 'virtiofsd: setgroups() failed'],
    [
      'QEMU',
      'qemu: could not open kernel file: No such file or directory\n',
      'qemu: could not open kernel file: No such file or directory',
    ],
    ['nothing', '', 'it said nothing'],
  ];
  for (const [what, log, reason] of scenarios) {
    test(`that does not begin is explained in one line, from what was said by ${what}`, () => {
      const text = explainEarlyDeath(log);
      assert.ok(text.includes(`: ${reason}. Remove build/distribution-kernel`), text);
      assert.ok(!/[\r\n]/.test(text), text);
    });
  }
});
