import assert from 'node:assert/strict';
import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { it } from 'node:test';
import { scanFolder } from '../../../../src/objects/manifests/scan-folder.ts';
import { temporaryFolder } from './temporary-folder.ts';

it('a link to the whole disk hides no manifest, and is not followed for ever', () => {
  using folder = temporaryFolder({ 'z/deep/web.yaml': 'kind: VirtualService' });
  symlinkSync('/', join(folder.path, 'a'));
  symlinkSync('..', join(folder.path, 'z', 'loop'));
  const { files } = scanFolder(folder.path);
  assert.ok(files.some(({ path }) => path === join(folder.path, 'z/deep/web.yaml')));
  assert.ok(files.length <= 20_001, `${files.length} files`);
});
