/** LVS_KEEPALIVED_FILES names another folder of configurations to compare. Their scripts are not run. */
import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { suite, test } from 'node:test';
import { keepalivedSamples } from '../../unit/admin/import/keepalived-samples.ts';
import { compareWithKeepalived } from '../../unit/admin/import/run-keepalived.ts';

const folder = process.env['LVS_KEEPALIVED_FILES'] ?? keepalivedSamples;
const names = readdirSync(folder).filter((name) => name.includes('.conf'));

suite("an import gives keepalived's table, or announces the difference", () => {
  test('there are files to compare', () => assert.notEqual(names.length, 0));

  for (const name of names) {
    test(name, async (t) => {
      const { differences, unannounced, notes, code, entries } = await compareWithKeepalived(
        join(folder, name),
      );
      t.diagnostic(
        `${name}: ${entries} entries, ${differences.length} differ. ${notes.trimEnd().split('\n').at(-1)}`,
      );
      for (const line of differences) t.diagnostic(`  ${line}`);
      // A broken file is announced as a whole.
      if (code !== 0) assert.match(notes, /:\d+: .*\n$/);
      else assert.deepEqual(unannounced, [], notes);
    });
  }
});
