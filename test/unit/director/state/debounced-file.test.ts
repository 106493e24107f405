// It replaces the timers, so it runs alone in its process.
import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { it } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { DebouncedFile } from '../../../../src/director/state/debounced-file.ts';
import { temporaryFolder } from '../../objects/manifests/temporary-folder.ts';

for (const [length, delayMs] of [
  [100, 1000],
  [8_000_000, 8000],
] as const)
  it(`a file of ${length} bytes is replaced ${delayMs} ms after a change`, async (test) => {
    test.mock.timers.enable({ apis: ['setTimeout'] });
    const folder = mkdtempSync(join(tmpdir(), 'lvs-quiet-'));
    test.after(() => rmSync(folder, { recursive: true }));
    const written: number[] = [];
    const file = new DebouncedFile<number>({
      path: join(folder, 'file'),
      isSame: (a, b) => a === b,
      format: (state) => {
        written.push(state);
        return ['x'.repeat(length)];
      },
      logger: { warn: (message) => assert.fail(message) },
      failureMessage: 'not saved',
    });
    const pass = async (ms: number): Promise<void> => {
      test.mock.timers.tick(ms);
      await nextTurn();
    };
    file.saveSoon(1);
    await pass(1000);
    await file.flush();
    file.saveSoon(2);
    await pass(delayMs - 1);
    file.saveSoon(3);
    await pass(delayMs);
    // Without the timer's write, this state would replace the last one too.
    file.saveSoon(4);
    await file.flush();
    assert.deepEqual(written, [1, 3, 4]);
  });

it('a flush also waits for a write that becomes due while it waits for another', async (context) => {
  context.mock.timers.enable({ apis: ['setTimeout'] });
  using folder = temporaryFolder();
  const target = `${folder.path}/state`;
  const file = new DebouncedFile<string>({
    path: target,
    isSame: Object.is,
    format: (state) => [state],
    logger: { warn: assert.fail },
    failureMessage: 'not saved',
  });
  file.saveSoon('first');
  context.mock.timers.tick(1000);
  file.saveSoon('second');
  const flushed = file.flush();
  context.mock.timers.tick(1000);
  await flushed;
  assert.equal(readFileSync(target, 'utf8'), 'second');
});
