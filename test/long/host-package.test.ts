/** The README's way to the Debian package, from an archive of the sources and without helm, and what lintian says of it. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { before, it } from 'node:test';
import { repository } from '../../tools/release/project.ts';
import { ensureHostPackages } from '../lab/host-packages.ts';
import { readCommands } from '../real-cluster/manual.ts';
import { makeScratch, shell, version } from '../release/inspect.ts';

const scratch = makeScratch();

before(async () => {
  ensureHostPackages(console.log, { lintian: "oracle: Debian's policy" });
  const [build = ''] = readCommands('README.md', 'apt install');
  await shell('git -C "$1" archive HEAD | tar -x; cp -a "$1/node_modules" .', scratch, repository);
  const absent = 'mkdir absent; for name in git helm micromamba; do ln -s /bin/false absent/$name; done';
  await shell(`${absent}; PATH=$PWD/absent:$PATH; ${build.replace('npm ci && ', '')}`, scratch);
});

it('the second command of the README installs the one package that the first has built', async () => {
  const [, install = ''] = readCommands('README.md', 'apt install');
  assert.equal(
    await shell(install.replace('sudo apt install', 'ls'), scratch),
    `./dist/release/lvs-operator_${version}_amd64.deb\n`,
  );
});

it('lintian finds no error but those of the bundled Node.js', async () => {
  await shell('lintian --fail-on error dist/release/*.deb', scratch);
  const overrides = readFileSync(path.join(repository, 'packaging/debian/lintian-overrides'), 'utf8');
  assert.deepEqual(
    overrides.split('\n').filter((line) => !/^#|^$|usr\/lib\/lvs-operator\/node[\] ]/.test(line)),
    [],
  );
});
