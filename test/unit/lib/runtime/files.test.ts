import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { it } from 'node:test';
import { writeFileAtomicallyAsync } from '#runtime';

it('a file that is written in parts has them all, whatever their lengths and characters', async (test) => {
  const folder = mkdtempSync(join(tmpdir(), 'files-'));
  test.after(() => rmSync(folder, { recursive: true }));
  const parts = ['', 'abc', '€€€€', '€'.repeat(5), '𝄞x'.repeat(400_000), '', 'end'];
  await writeFileAtomicallyAsync(join(folder, 'state'), parts);
  assert.ok(readFileSync(join(folder, 'state'), 'utf8') === parts.join(''));
});
