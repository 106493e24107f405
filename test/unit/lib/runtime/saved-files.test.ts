import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { it } from 'node:test';
import { retryFailedSaves, saveFile } from '#runtime';

it('a failed write is reported for its folder, and repeated with the newest content', (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'saved-'));
  t.after(() => rmSync(folder, { recursive: true }));
  const [kept, removed] = ['kept', 'removed'].map((name) => join(folder, name));
  for (const path of [kept, removed]) {
    mkdirSync(`${path}.new`);
    assert.equal(saveFile(path, 'old'), false);
  }
  saveFile(kept, 'new');
  saveFile(removed, undefined);
  assert.match(retryFailedSaves(folder).join(), /cannot be written.*: kept \(EISDIR\)\.$/);
  assert.deepEqual(retryFailedSaves(`${folder}-other`), []);
  for (const path of [kept, removed]) rmSync(`${path}.new`, { recursive: true });
  assert.deepEqual(retryFailedSaves(folder), []);
  assert.deepEqual([readdirSync(folder), readFileSync(kept, 'utf8')], [['kept'], 'new']);
});
