import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { it } from 'node:test';
import { ProcTableReader } from '../../../../src/director/host/proc-table-reader.ts';
import { ipvsTableFingerprint } from '#ipvs';
import { temporaryFolder } from '../../objects/manifests/temporary-folder.ts';

/** More than a reader has room for at first. */
const tableText = (weight: number, connections: number): string =>
  [
    'IP Virtual Server version 1.2.1 (size=4096)',
    'Prot LocalAddress:Port Scheduler Flags',
    '  -> RemoteAddress:Port Forward Weight ActiveConn InActConn',
    'TCP  C6120001:0050 wlc  ',
    ...Array.from(
      { length: 3000 },
      (_, index) =>
        `  -> C613${index.toString(16).padStart(4, '0')}:0050      Masq    ${weight}      ${connections}          0`,
    ),
    '',
  ].join('\n');

it('the fingerprint follows the table, whichever texts came before', () => {
  using folder = temporaryFolder();
  const file = path.join(folder.path, 'ip_vs');
  const reader = new ProcTableReader(file);
  assert.equal(reader.readFingerprint(), undefined);
  const seen = [tableText(1, 0), tableText(1, 0), tableText(2, 0), tableText(1, 7), tableText(1, 0)].map(
    (text) => {
      writeFileSync(file, text);
      const fingerprint = reader.readFingerprint();
      assert.equal(fingerprint, ipvsTableFingerprint(Buffer.from(text)));
      assert.equal(reader.read()?.toString(), text);
      assert.equal(reader.readFingerprint(), fingerprint);
      return fingerprint;
    },
  );
  assert.equal(new Set(seen).size, 2, 'connections do not count');
});

it('a reading in the background gives the same fingerprint, also beside a blocking one', async () => {
  using folder = temporaryFolder();
  const file = path.join(folder.path, 'ip_vs');
  const reader = new ProcTableReader(file);
  assert.deepEqual([await reader.readFingerprintInBackground(), reader.lastText], [undefined, undefined]);
  for (const text of [tableText(1, 0), tableText(1, 0), tableText(2, 0), tableText(2, 7)]) {
    writeFileSync(file, text);
    const reading = reader.readFingerprintInBackground();
    assert.equal(reader.read()?.toString(), text);
    assert.equal(await reading, ipvsTableFingerprint(Buffer.from(text)));
    assert.equal(reader.lastText?.toString(), text);
  }
});
