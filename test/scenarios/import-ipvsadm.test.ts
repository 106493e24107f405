/** `import ipvsadm` against the real ipvsadm and kernel. test/unit/admin/import tries many more tables without them. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import * as fc from 'fast-check';
import { apiVersion } from '#api';
import { onClosedHost, readTable, serveImport } from '../unit/admin/import/compare-tables.ts';
import { importText } from '../unit/admin/import/import-text.ts';
import { pool, randomObjects } from '../unit/admin/import/random-tables.ts';
import { LabDirector } from '../lab/director-process.ts';

it('the table of a director comes back from its import', async () => {
  const [services = []] = await fc.sample(randomObjects({ minLength: 16, maxLength: 16 }), {
    seed: 37,
    numRuns: 1,
  });
  const objects = [
    pool,
    // Groups can give weights that a RealServer cannot state.
    ...services.map((object) => ({ ...object, spec: { ...object.spec, weightOf: undefined } })),
  ];
  const manifests = objects.map((object) => JSON.stringify({ apiVersion, ...object })).join('\n---\n');
  const table = await onClosedHost(async (host) => {
    await new LabDirector(host, { 'all.yaml': manifests }, ['--listen', 'off']).start();
    return (await host.check(['ipvsadm', '-Sn']))
      .trim()
      .split('\n')
      .map((line) => line.trim());
  });
  const imported = await importText('ipvsadm', table.join('\n'), { flags: ['--strict'] });
  assert.deepEqual(await serveImport(imported.stdout), table.toSorted(), imported.stderr);
});

it('commands give the same table as they do in ipvsadm', async () => {
  const rules = `-A -t 192.0.2.10:http -p
-a -t 192.0.2.10:80 -r 10.0.0.5:81
-a -t 192.0.2.10:80 -r 10.0.0.6 -m -w 5
-e -t 192.0.2.10:80 -r 10.0.0.6 -i
--add-service --udp-service=192.0.2.10:53 --scheduler mh --sched-flags flag-2 --ops
-at 192.0.2.10:80 -r 10.0.0.7:8080 -mw7
-A -t 192.0.2.11:80 -s rr -p 60
-E -t 192.0.2.11:80 -s lc
`;
  const theirs = await onClosedHost(async (host) => {
    await host.check(['xargs', '-L1', 'ipvsadm'], { input: rules });
    return readTable(host);
  });
  assert.deepEqual(await serveImport((await importText('ipvsadm', rules)).stdout), theirs);
});
