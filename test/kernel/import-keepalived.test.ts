import assert from 'node:assert/strict';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite, test } from 'node:test';
import { runCommand } from '../unit/cli/run-command.ts';
import { compareTables, manifestsOf, onClosedHost, readTable } from '../unit/admin/import/compare-tables.ts';
import { everyKeyword } from '../unit/admin/import/every-keyword.ts';
import { keepalivedSamples } from '../unit/admin/import/keepalived-samples.ts';
import {
  compareWithKeepalived,
  readKeepalivedTable,
  startKeepalived,
} from '../unit/admin/import/run-keepalived.ts';
import { LabDirector } from '../lab/director-process.ts';
import { until } from '../support/until.ts';

const failing = (vip: string, settings: string): string => `virtual_server ${vip} 80 {
  protocol TCP
  delay_loop 2
  connect_timeout 1
  ${settings}
  real_server 10.1.0.1 80 { TCP_CHECK {} }
  real_server 10.1.0.2 80 { HTTP_GET { url { path / } } }
}
`;

function write(text: string): string {
  const file = join(mkdtempSync(join(tmpdir(), 'import-')), 'keepalived.conf');
  writeFileSync(file, text);
  return file;
}

suite('an import gives the table that keepalived makes', () => {
  test('for every keyword', async () => {
    const { differences, entries, notes } = await compareWithKeepalived(write(everyKeyword));
    assert.deepEqual(differences, [], notes);
    assert.equal(entries, 54);
  });

  test("for samples of Debian's package, except what it announces", async () => {
    for (const name of ['IPv6', 'virtual_server_group']) {
      const { unannounced, entries, code, notes } = await compareWithKeepalived(
        join(keepalivedSamples, `keepalived.conf.${name}`),
      );
      assert.deepEqual([code, unannounced], [0, []], notes);
      assert.ok(entries > 0);
    }
  });

  test('when all servers have failed', async () => {
    const text =
      failing('192.0.2.1', '') +
      failing('192.0.2.2', 'inhibit_on_failure') +
      failing('192.0.2.3', 'quorum 2\n sorry_server 10.1.0.9 81');
    const { stdout } = await runCommand(['import', 'keepalived', write(text)]);
    const expected = [
      '-A -t 192.0.2.1:80 -s wlc',
      '-A -t 192.0.2.2:80 -s wlc',
      '-A -t 192.0.2.3:80 -s wlc',
      '-a -t 192.0.2.2:80 -r 10.1.0.1:80 -m -w 0',
      '-a -t 192.0.2.2:80 -r 10.1.0.2:80 -m -w 0',
      '-a -t 192.0.2.3:80 -r 10.1.0.9:81 -m -w 1',
    ];
    const waitFor = async (
      read: () => Promise<readonly string[]>,
      lines: readonly string[],
    ): Promise<void> => {
      await until(`the table is ${lines.join()}`, async () => (await read()).join() === lines.join(), {
        timeoutMs: 60_000,
        intervalMs: 5000,
        seen: read,
      });
    };
    await onClosedHost(async (host) => {
      await startKeepalived(host, text);
      await waitFor(() => readKeepalivedTable(host), expected);
    });
    await onClosedHost(async (host) => {
      await new LabDirector(host, { 'imported.yaml': manifestsOf(stdout, { keepsChecks: true }) }).start();
      // As the import says, a director removes a quiesced server that has no connections.
      await waitFor(
        () => readTable(host),
        expected.filter((line) => !line.endsWith(' -w 0')),
      );
    });
  });

  test('and the comparison finds a difference that no note names', () => {
    const theirs = [
      '-a -t 192.0.2.1:80 -r 10.1.0.1:80 -m -w 1',
      '-a -t [2001:db8::1]:80 -r [::1]:80 -m -w 1',
    ];
    const { unannounced } = compareTables(theirs, [], 'The real server ::1 is loopback. 10.1.0.10 is fine.');
    assert.deepEqual(unannounced, [`theirs: ${theirs[0]}`]);
  });
});
