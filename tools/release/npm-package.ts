/**
 * The npm package of a release. It has no dependencies: the bundle contains them, and koffi lies beside it for both architectures. So an
 * installation downloads nothing else and runs no script.
 *
 * As a program, this file completes `dist/` for `npm pack`.
 */
import { copyFileSync } from 'node:fs';
import path from 'node:path';
import { buildProduct } from '../build.ts';
import { run } from '../run.ts';
import { FileTree, withScratch } from './file-tree.ts';
import { formatLicences } from './licences.ts';
import { addKoffi, addParts } from './program.ts';
import { allArchitectures, project, repository, type PackageOptions } from './project.ts';

/** The fields of package.json that a bundle has no use for. */
const ofSources = { imports: undefined, dependencies: undefined, devDependencies: undefined };

function completeDist(tree: FileTree, bundle: string): void {
  for (const architecture of allArchitectures) addKoffi(tree, 'dist', architecture, ['linux', 'musl']);
  tree.write('dist/THIRD-PARTY-LICENSES.txt', formatLicences(bundle));
}

/** Packs a copy, so that the checkout stays as it is. @returns the file */
export function buildNpmPackage({ outputFolder }: PackageOptions): Promise<string> {
  return withScratch(async (scratch) => {
    const { file: bundle } = await buildProduct();
    const tree = new FileTree(scratch);
    for (const name of ['README.md', 'LICENSE']) tree.copy(path.join(repository, name), name);
    tree.write('package.json', `${JSON.stringify({ ...project, ...ofSources }, undefined, 2)}\n`);
    tree.copy(bundle, path.relative(repository, bundle), 0o755);
    addParts(tree, 'dist', bundle);
    completeDist(tree, bundle);
    run(['npm', 'pack', '--ignore-scripts', '--pack-destination=.'], scratch);
    const file = path.resolve(outputFolder, `lvs-operator-npm-${project.version}.tgz`);
    copyFileSync(path.join(scratch, `lvs-operator-${project.version}.tgz`), file);
    return file;
  });
}

if (import.meta.main) completeDist(new FileTree(repository), (await buildProduct()).file);
