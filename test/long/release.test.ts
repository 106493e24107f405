/** The whole release of the last commit, built twice from fresh clones. arm64.test.ts runs the package for arm64. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync, readdirSync } from 'node:fs';
import path from 'node:path';
import { before, it } from 'node:test';
import { listFiles } from '../../tools/release/file-tree.ts';
import { architectures, repository } from '../../tools/release/project.ts';
import { provideReleaseTools } from '../release/programs.ts';
import { assertNpmInstallation, makeScratch, shell, unpackImage, version } from '../release/inspect.ts';

const scratch = makeScratch();
const [first, second] = [path.join(scratch, 'first'), path.join(scratch, 'else/where')];
const release = path.join(first, 'dist/release');

before(async () => {
  provideReleaseTools(console.log);
  const clone = 'git clone --quiet "$1" .; mkdir build; ln -s "$1/build/programs" build';
  await Promise.all([
    shell(`${clone}; npm pack --pack-destination ..`, first, repository),
    shell(`umask 077; ${clone}; npm ci`, second, repository),
  ]);
  await Promise.all([
    shell('npm run release', first),
    shell('umask 077; TZ=Asia/Tokyo LC_ALL=C DPKG_DEB_THREADS_MAX=1 npm run release', second),
  ]);
});

it('another folder, time, umask, locale and number of threads give the same checksums', () => {
  const [sums, others] = [first, second].map((each) =>
    readFileSync(`${each}/dist/release/SHA256SUMS`, 'utf8'),
  );
  assert.equal(sums, others);
  assert.equal(sums?.trim().split('\n').length, 10);
});

it('"npm pack" of a fresh clone gives the npm package of the release', async () => {
  const archive = `lvs-operator-${version}.tgz`;
  await shell('npm install --global --prefix packed "./$1"', scratch, archive);
  await assertNpmInstallation(path.join(scratch, 'packed'));
  await shell('cmp "$1" "$2"', scratch, archive, `${release}/lvs-operator-npm-${version}.tgz`);
});

it('npm installs the command from the Git URL', async () => {
  await shell('npm install --global --prefix git "git+file://$1"', scratch, repository);
  await assertNpmInstallation(path.join(scratch, 'git'));
});

it('a project can depend on the Git URL', async () => {
  const script =
    'echo {} >package.json; npm install "git+file://$1"; node_modules/.bin/lvs-operator --version';
  assert.ok((await shell(script, path.join(scratch, 'project'), repository)).includes(version));
});

const machines = { amd64: /X86-64/, arm64: /AArch64/ };

/** Checks the architecture of all machine code with binutils. @returns the libraries and loaders that it needs */
async function inspectMachineCode(root: string, architecture: keyof typeof machines): Promise<string[]> {
  const files = listFiles(root).filter(
    (file) => readFileSync(path.join(root, file)).indexOf('\x7FELF') === 0,
  );
  assert.ok(
    files.some((file) => file.endsWith('/node')) && files.some((file) => file.endsWith('/koffi.node')),
  );
  const output = await shell('readelf --file-header --program-headers --dynamic "$@"', root, ...files);
  const found = output.match(/Machine:.*/g) ?? [];
  assert.equal(found.filter((line) => machines[architecture].test(line)).length, files.length);
  return [...new Set(output.match(/(?<=Shared library: \[|interpreter: )[^\]]+/g))];
}

for (const architecture of ['amd64', 'arm64'] as const) {
  const folder = path.join(scratch, architecture);

  it(`the Debian package and the tarball for ${architecture} have code for it, and the same files`, async () => {
    const deb = `${release}/lvs-operator_${version}_${architecture}.deb`;
    assert.equal(await shell('dpkg-deb --field "$1" Architecture', folder, deb), `${architecture}\n`);
    const tarball = `${release}/lvs-operator-${version}-linux-${architecture}.tar.gz`;
    await shell(
      'dpkg-deb -x "$1" deb; mkdir tar; tar -xf "$2" -C tar --strip-components=1',
      folder,
      deb,
      tarball,
    );
    for (const kind of ['deb', 'tar']) await inspectMachineCode(path.join(folder, kind), architecture);
    const onlyInDebian = /\/(?:copyright|changelog\.gz)$|\/lintian\//;
    const files = listFiles(path.join(folder, 'deb')).filter((file) => !onlyInDebian.test(file));
    assert.deepEqual(listFiles(path.join(folder, 'tar')), files);
  });

  it(`the image for ${architecture} has code for it, and every library that this needs`, async () => {
    const root = await unpackImage(`${release}/lvs-operator-${version}.oci.tar`, architecture, folder);
    const needed = await inspectMachineCode(root, architecture);
    assert.ok(needed.includes('libc.so.6'));
    const libraries = readdirSync(path.join(root, 'usr/lib', architectures[architecture].triplet));
    assert.deepEqual(
      needed.filter((name) => !libraries.includes(name) && !existsSync(path.join(root, name))),
      [],
    );
  });
}
