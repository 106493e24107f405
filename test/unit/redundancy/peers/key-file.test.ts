import assert from 'node:assert/strict';
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, it } from 'node:test';
import { readKeyFile } from '#peers';

const folder = mkdtempSync(join(tmpdir(), 'key-'));
after(() => rmSync(folder, { recursive: true }));
const key = 'k'.repeat(32);

for (const [what, text, mode, keys, problem] of [
  ['a key', key, 0o600, [key], /^$/],
  ['two keys, a comment and CRLF', `# new\r\n${key}2\r\n\r\n${key}\r\n`, 0o640, [`${key}2`, key], /^$/],
  ['a key that everybody can read', key, 0o644, [key], /chmod 600/],
  ['nothing, as during a copy', '', 0o600, undefined, /one or two lines/],
  ['a short key', 'secret', 0o600, undefined, /at least 32/],
  ['raw bytes', '\u00ff'.repeat(40), 0o600, undefined, /ASCII/],
  ['three keys', `${key}\n`.repeat(3), 0o600, undefined, /one or two lines/],
])
  it(`a key file with ${what}`, () => {
    const path = join(mkdtempSync(join(folder, 'case-')), 'peer.key');
    writeFileSync(path, text);
    chmodSync(path, mode);
    const reading = readKeyFile(path);
    assert.deepEqual(reading.keys, keys);
    assert.match(reading.problem ?? '', problem);
    assert.doesNotMatch(reading.problem ?? '', /kkk|secret/);
  });

it('a configured key file that is missing, or a folder, does not turn authentication off', () => {
  for (const path of [join(folder, 'missing'), folder]) {
    assert.equal(readKeyFile(path).keys, undefined);
    assert.ok(readKeyFile(path).problem?.includes(path));
  }
});
