/** Opens the files of a release with the programs that their users have. */
import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { after } from 'node:test';
import { sizeOf } from '../../tools/assemble-image.ts';
import { listFiles } from '../../tools/release/file-tree.ts';
import { project, repository } from '../../tools/release/project.ts';
import { runProgram } from '../real-cluster/run-program.ts';

export const { version } = project;

/** A user's shell knows nothing of the npm that runs the tests. */
const userEnvironment = Object.fromEntries(
  Object.entries(process.env).filter(
    ([name]) => !/^(?:npm_(?!config_registry|config_cache)|LVS_)/.test(name),
  ),
);

/** A folder that is removed after the tests of the file. Its name has a blank, as those of users do. */
export function makeScratch(): string {
  const folder = mkdtempSync(path.join(tmpdir(), 'lvs release-'));
  after(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

export function shell(script: string, cwd: string, ...args: readonly string[]): Promise<string> {
  mkdirSync(cwd, { recursive: true });
  return runProgram(['bash', '-eo', 'pipefail', '-c', script, 'bash', ...args], {
    cwd,
    env: userEnvironment,
    limitMinutes: 60,
  });
}

/** skopeo checks every digest on the way. @returns the folder with the files of the image */
export async function unpackImage(archive: string, architecture: string, folder: string): Promise<string> {
  const copy = 'skopeo --insecure-policy --override-arch "$2" copy "oci-archive:$1" dir:copy; mkdir root';
  await shell(copy, folder, archive, architecture);
  const { layers } = JSON.parse(readFileSync(path.join(folder, 'copy/manifest.json'), 'utf8'));
  for (const { digest } of layers) await shell('tar -xf "copy/$1" -C root', folder, digest.split(':')[1]);
  return path.join(folder, 'root');
}

/** The program validates the examples, has its page, and reaches the C library through koffi. */
export async function assertWorks(command: string, node: string, programFolder: string): Promise<void> {
  const output = await shell(
    '"$1" validate "$2" 2>&1',
    '/',
    command,
    path.join(repository, 'examples/standalone'),
  );
  assert.match(output, /^\d+ objects in \d+ files: no errors/m);
  for (const ending of ['mjs', 'css'])
    assert.ok(readFileSync(path.join(programFolder, `lvs-operator-page.${ending}`)).length > 0);
  const script = `require('koffi').load(null).func('int getpid()')() === process.pid`;
  assert.equal(await shell('"$1" --print "$2"', programFolder, node, script), 'true\n');
}

/** What `npm install --global --prefix PREFIX` has left. */
export async function assertNpmInstallation(prefix: string): Promise<void> {
  const folder = path.join(prefix, 'lib/node_modules/lvs-operator');
  for (const name of ['lvs-operator', 'kubectl-lvs'])
    await assertWorks(path.join(prefix, 'bin', name), process.execPath, path.join(folder, 'dist'));
  assert.equal(await shell('bin/kubectl_complete-lvs insp', prefix), 'inspect\n:4\n');
  assert.ok(sizeOf(prefix) < 40e6, `${sizeOf(prefix)} bytes`);
  const isProgram = /^dist\/(?:lvs-operator[\w-]*\.(?:[cm]js|css)$|node_modules\/(?:@koromix\/)?koffi)/;
  assert.deepEqual(
    listFiles(folder).filter((file) => !isProgram.test(file)),
    ['LICENSE', 'README.md', 'dist/THIRD-PARTY-LICENSES.txt', 'package.json'],
  );
}
