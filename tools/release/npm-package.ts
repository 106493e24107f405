/**
 * The npm package. It has no dependencies: the bundle contains them, and koffi lies beside it for both architectures. So an
 * installation downloads nothing else and runs no script.
 *
 * As a program, this file completes `dist/`. With `--packed`, it also replaces package.json until the script `postpack`.
 * For a Git URL, npm reads package.json before that, and `bundleDependencies` keeps it from installing the dependencies.
 */
import { copyFileSync } from 'node:fs';
import path from 'node:path';
import { buildProduct } from '../build.ts';
import { run } from '../run.ts';
import { FileTree, withScratch } from './file-tree.ts';
import { formatLicences } from './licences.ts';
import { addKoffi, addParts } from './program.ts';
import { allArchitectures, project, repository, type PackageOptions } from './project.ts';

function completeDist(tree: FileTree, bundle: string): void {
  for (const architecture of allArchitectures) addKoffi(tree, 'dist', architecture, ['linux', 'musl']);
  tree.write('dist/THIRD-PARTY-LICENSES.txt', formatLicences(bundle));
}

function writeManifest(tree: FileTree): void {
  const manifest = { ...project, imports: undefined, dependencies: undefined, bundleDependencies: undefined };
  tree.write('package.json', `${JSON.stringify(manifest, undefined, 2)}\n`);
}

/** Packs a copy, so that the checkout stays as it is. @returns the file */
export function buildNpmPackage({ outputFolder }: PackageOptions): Promise<string> {
  return withScratch(async (scratch) => {
    const { file: bundle } = await buildProduct();
    const tree = new FileTree(scratch);
    for (const name of ['README.md', 'LICENSE']) tree.copy(path.join(repository, name), name);
    writeManifest(tree);
    tree.copy(bundle, path.relative(repository, bundle), 0o755);
    addParts(tree, 'dist', bundle);
    completeDist(tree, bundle);
    run(['npm', 'pack', '--ignore-scripts', '--pack-destination=.'], scratch);
    const file = path.resolve(outputFolder, `lvs-operator-npm-${project.version}.tgz`);
    copyFileSync(path.join(scratch, `lvs-operator-${project.version}.tgz`), file);
    return file;
  });
}

if (import.meta.main) {
  const tree = new FileTree(repository);
  completeDist(tree, (await buildProduct()).file);
  if (process.argv.includes('--packed')) {
    tree.copy(path.join(repository, 'package.json'), 'dist/package.json.saved');
    writeManifest(tree);
  }
}
