/** The files of the program, which the image, the Debian package, the tarball and the npm package share. */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { listParts } from '../build.ts';
import { imagePaths } from '../image-layout.ts';
import type { FileTree } from './file-tree.ts';
import { formatLicences } from './licences.ts';
import { provideKoffi, provideNode } from './native-packages.ts';
import { architectures, repository, type Architecture } from './project.ts';

/** kubectl finds the second one on the PATH, and offers it as `kubectl lvs`. It asks the third for completions. */
const commandNames = ['lvs-operator', 'kubectl-lvs', 'kubectl_complete-lvs'];

export const programFolder = path.dirname(imagePaths.product);
export const documentFolder = '/usr/share/doc/lvs-operator';

interface Installation {
  readonly bundle: string;
  readonly architecture: Architecture;
  /** Where Node.js goes. */
  readonly node: string;
  /** Replaces the first line of the bundle. @default starts that Node.js */
  readonly interpreter?: string;
}

/** Installs the program below /usr, with its own Node.js. */
export function installProgram(tree: FileTree, installation: Installation): void {
  const { bundle, architecture, node, interpreter = `#!${node}` } = installation;
  const nodePackage = provideNode(architecture);
  tree.copy(path.join(nodePackage, 'bin/node'), node, 0o755);
  const text = readFileSync(bundle, 'utf8').replace(/^#!.*/, () => interpreter);
  tree.write(imagePaths.product, text, 0o755);
  addParts(tree, programFolder, bundle);
  addKoffi(tree, programFolder, architecture, ['linux']);
  for (const name of commandNames)
    tree.link(`/usr/bin/${name}`, path.relative('/usr/bin', imagePaths.product));
  tree.copy(path.join(repository, 'LICENSE'), `${documentFolder}/LICENSE`);
  tree.write(`${documentFolder}/THIRD-PARTY-LICENSES.txt`, formatLicences(bundle, nodePackage));
}

/** What the first file of the bundle loads, without source maps. */
export function addParts(tree: FileTree, folder: string, bundle: string): void {
  for (const part of listParts(bundle).filter((name) => !name.endsWith('.map')))
    tree.copy(part, path.join(folder, path.basename(part)));
}

/**
 * What `require('koffi')` reads, for a bundle in `folder`.
 * @param variants of the native library; "linux" is the one for glibc
 */
export function addKoffi(
  tree: FileTree,
  folder: string,
  architecture: Architecture,
  variants: readonly ('linux' | 'musl')[],
): void {
  const modules = path.join(folder, 'node_modules');
  for (const file of ['package.json', 'index.cjs', 'src/koffi/index.cjs', 'src/koffi/src/static.cjs'])
    tree.copy(path.join(repository, 'node_modules/koffi', file), path.join(modules, 'koffi', file));
  const cpu = architectures[architecture].npm;
  const native = provideKoffi(architecture);
  for (const file of ['package.json', 'index.js', ...variants.map((each) => `${each}_${cpu}/koffi.node`)])
    tree.copy(path.join(native, file), path.join(modules, `@koromix/koffi-linux-${cpu}`, file));
}
