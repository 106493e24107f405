import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { after, describe, it } from 'node:test';
import type { PageView } from '../../../src/admin/ui/view.ts';
import { productFile, runProduct } from './run-product.ts';

describe('lvs-operator ui', () => {
  const folder = mkdtempSync(path.join(tmpdir(), 'lvs-ui-'));
  after(() => rmSync(folder, { recursive: true }));

  it('refuses bad flags, and a directory without a director', async () => {
    for (const [flag, code, message] of [
      ['--port=65536', 2, /--port must be a whole number from 0 to 65535, not "65536"/],
      ['--interval=0.5', 2, /--interval must be a whole number from 1 to 60/],
      ['--port=0', 1, /no status file/],
    ] as const) {
      const run = await runProduct(['ui', '--state-dir', folder, flag]);
      assert.deepEqual([run.code, run.stdout], [code, '']);
      assert.match(run.stderr, message);
    }
  });

  it('prints only its link, serves the built page, names what it cannot read, and ends on a signal', async (t) => {
    writeFileSync(path.join(folder, 'status.json'), '{');
    const child = spawn(process.execPath, [await productFile(), 'ui', '--state-dir', folder, '--port=0']);
    t.after(() => child.kill('SIGKILL'));
    const link = String((await once(child.stdout, 'readable'), child.stdout.read()));
    assert.match(link, /^http:\/\/127\.0\.0\.1:\d+\/\w{32}\/\n$/);
    const get = (name: string) => fetch(link.trim() + name);
    assert.match(await (await get('page.js')).text(), /uPlot/);
    const { gaps } = (await (await get('view.json')).json()) as PageView;
    assert.ok(gaps.some(({ reason }) => reason === 'Unreadable'));
    child.kill('SIGINT');
    assert.deepEqual(await once(child, 'exit'), [0, null]);
  });
});
