import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { explainEarlyDeath } from './early-death.ts';
import { findObstacle } from './system.ts';

describe('the set-up of the lab', () => {
  const linux = { platform: 'linux', arch: 'x64', kernel: '6.8.0', glibc: '2.39', ignoresCase: false };

  it('goes ahead on any recent Linux on x86-64', () => {
    for (const system of [
      {},
      { glibc: '2.34' },
      { glibc: '3.0' },
      { kernel: '6.6.87-microsoft-standard-WSL2' },
    ])
      assert.equal(findObstacle({ ...linux, ...system }), undefined);
  });

  for (const [system, message] of [
    [{ platform: 'darwin', glibc: undefined }, /this is darwin on x64\. .*\(\.devcontainer\)\.$/],
    [{ arch: 'arm64' }, /this is linux on arm64\. .* on an x86-64 machine/],
    [{ kernel: '4.4.0-19041-Microsoft' }, /WSL 1 .* wsl --set-version/],
    [{ glibc: '2.31' }, /glibc 2\.34 or later; this system has 2\.31/],
    [{ glibc: undefined }, /another C library/],
    [{ ignoresCase: true }, /ignores letter case/],
  ] as const)
    it(`names the obstacle with ${Object.entries(system).flat().join(' ')}`, () => {
      assert.match(findObstacle({ ...linux, ...system }) ?? '', message);
    });
});

describe('a kernel that dies early', () => {
  const cpuinfo = 'model name : Example 9000\nflags : fpu amx_tile\n';

  it('blames the processor if its first program had a segmentation fault', () => {
    const log = 'Kernel panic - not syncing: Attempted to kill init! exitcode=0x0000000b\nCall Trace:\n';
    assert.match(explainEarlyDeath(log, cpuinfo), /Example 9000.*It has AMX/);
  });

  it('otherwise passes on what was said', () => {
    for (const [log, cause] of [
      ['mmap: Cannot allocate memory\n', 'Cannot allocate memory'],
      ['mount: no such folder\r\nKernel panic - not syncing: exitcode=0x00002000\nTrace\n', 'no such folder'],
    ]) {
      const text = explainEarlyDeath(log, cpuinfo);
      assert.ok(text.includes(cause), text);
      assert.doesNotMatch(text, /processor|[\r\n]/);
    }
  });
});
