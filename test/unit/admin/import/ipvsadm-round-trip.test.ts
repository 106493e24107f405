import assert from 'node:assert/strict';
import { it } from 'node:test';
import * as fc from 'fast-check';
import { ipvsadmImporter } from '../../../../src/admin/import/ipvsadm/ipvsadm-importer.ts';
import { changesBehaviour } from '#import';
import { pool, randomObjects, savedTableOf } from './random-tables.ts';

it('any table of ours without firewall marks comes back from its import', async () => {
  await fc.assert(
    fc.property(randomObjects({ maxLength: 3 }), (objects) => {
      const table = savedTableOf([pool, ...objects]);
      const result = ipvsadmImporter.convert({
        file: { name: 'table', text: table.join('\n') },
        files: { read: () => ({ ok: false, message: 'no such file' }), glob: () => [] },
        target: 'files',
        namespace: 'default',
        flags: {},
      });
      const notes = [result, ...result.objects].flatMap((one) => one.notes);
      // `weightOf: Group` can give the kernel higher weights than a RealServer can state.
      const isScaled = table.some((line) => Number(/ -w (\d+)/.exec(line)?.[1]) > 1000);
      const compare = (lines: readonly string[]): string[] =>
        lines.map((line) => (isScaled ? line.replace(/ -w [1-9]\d*/, '') : line)).toSorted();
      assert.deepEqual(compare(savedTableOf(result.objects.map(({ manifest }) => manifest))), compare(table));
      // Scaling is a loss only if it changes the shares.
      assert.equal(
        notes.some(({ message }) => message.includes('are scaled down')),
        isScaled,
      );
      for (const { message } of notes.filter(changesBehaviour)) assert.match(message, /are scaled down/);
    }),
    { numRuns: 100 },
  );
});
