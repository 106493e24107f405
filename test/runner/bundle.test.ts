import assert from 'node:assert/strict';
import { readFileSync, statSync } from 'node:fs';
import path from 'node:path';
import { it } from 'node:test';
import { temporaryFolder } from '../unit/objects/manifests/temporary-folder.ts';
import { buildAtomically } from './bundle.ts';

it('replaces a bundle only if it has changed, since the labs of another runner may be reading it', async () => {
  using folder = temporaryFolder();
  const outfile = path.join(folder.path, 'program.js');
  const build = (contents: string) => buildAtomically({ stdin: { contents }, outfile });
  await build('first()');
  const { ino } = statSync(outfile);
  await build('first()');
  assert.equal(statSync(outfile).ino, ino);
  await build('second()');
  assert.match(readFileSync(outfile, 'utf8'), /second/);
});
