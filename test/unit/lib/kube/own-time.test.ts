import assert from 'node:assert/strict';
import { pbkdf2 } from 'node:crypto';
import { readFile, stat, writeFile } from 'node:fs/promises';
import { it } from 'node:test';
import { time } from './own-time.ts';

/** Delays the next file operation, as a busy machine does. */
function occupyThreadPool(): void {
  for (let thread = 0; thread < 4; thread++) pbkdf2('', '', 200_000, 32, 'sha256', () => {});
}

for (const [name, work] of Object.entries({
  readFile: () => readFile(import.meta.filename),
  writeFile: () => writeFile('/dev/null', 'text'),
  stat: () => stat(import.meta.filename),
}))
  it(`the virtual clock reaches no timeout during a slow ${name}`, async (t) => {
    const onTimeout = t.mock.fn();
    occupyThreadPool();
    await time.during(work().finally(time.after(30_000, onTimeout)));
    assert.equal(onTimeout.mock.callCount(), 0);
  });
