import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { ReservedPages } from '../../../../src/director/host/reserved-pages.ts';

describe('the reserved pages', () => {
  for (const [smaps, pages] of [
    ['KernelPageSize:        4 kB', 102_400],
    ['KernelPageSize:       16 kB', 25_600],
    ['KernelPageSize:       64 kB\nSize: 2048 kB\nKernelPageSize:     2048 kB', 6400],
    ['', undefined],
  ] as const) {
    it(`of 400 MiB are ${pages}`, (t) => {
      const root = mkdtempSync(join(tmpdir(), 'lvs-proc-'));
      t.after(() => rmSync(root, { recursive: true }));
      for (const folder of ['self', 'sys/vm']) mkdirSync(join(root, folder), { recursive: true });
      writeFileSync(join(root, 'self/smaps'), `Size:                 64 kB\n${smaps}\n`);
      writeFileSync(join(root, 'sys/vm/min_free_kbytes'), '409600\n');
      assert.equal(new ReservedPages(root).read(), pages);
    });
  }

  it('of this machine agree with getconf', () => {
    const pageKiB = Number(execFileSync('getconf', ['PAGESIZE'], { encoding: 'utf8' })) / 1024;
    const reservedKiB = Number(readFileSync('/proc/sys/vm/min_free_kbytes', 'utf8'));
    assert.equal(new ReservedPages().read(), Math.ceil(reservedKiB / pageKiB));
  });
});
