/** The Debian package and the tarball: the program with its own Node.js, and the files of `packaging/root`. */
import { createHash } from 'node:crypto';
import { existsSync, readFileSync, statSync } from 'node:fs';
import path from 'node:path';
import { gzipSync } from 'node:zlib';
import type { ListedCommand } from '../../src/cli/command.ts';
import { commandGroups, loadCommands } from '../../src/cli/commands.ts';
import { buildProduct } from '../build.ts';
import { run } from '../run.ts';
import { FileTree, listFiles, withScratch, writeTar } from './file-tree.ts';
import { formatManualPages } from './manual-pages.ts';
import { documentFolder, installProgram, programFolder } from './program.ts';
import { project, readSourceDate, repository, type Architecture, type PackageOptions } from './project.ts';

const packaging = path.join(repository, 'packaging');

/**
 * The shell runs the second line, which starts the Node.js beside the file. To Node.js that line is a string and a comment.
 * `$0` is passed on unresolved, so the program sees the name that it was called by.
 */
const relocatableInterpreter = `#!/bin/sh\n':' //; file=$(readlink -f "$0"); exec "\${file%/*}/node" "$0" "$@"`;

const completions = {
  bash: '/usr/share/bash-completion/completions/lvs-operator',
  zsh: '/usr/share/zsh/vendor-completions/_lvs-operator',
  fish: '/usr/share/fish/vendor_completions.d/lvs-operator.fish',
};

export interface HostPackageOptions extends PackageOptions {
  readonly architecture: Architecture;
  /** @default that of package.json */
  readonly version?: string;
}

/** @returns the file */
export function buildTarball(options: HostPackageOptions): Promise<string> {
  const { architecture, outputFolder, version = project.version, isFast = false } = options;
  const name = `lvs-operator-${version}-linux-${architecture}`;
  return withScratch(async (folder) => {
    await layOutHost(new FileTree(path.join(folder, name)), architecture, relocatableInterpreter);
    const file = path.resolve(outputFolder, `${name}.tar.gz`);
    writeTar(file, { folder, members: [name], date: readSourceDate(), gzipLevel: isFast ? 1 : 6 });
    return file;
  });
}

/** @returns the file */
export function buildDebianPackage(options: HostPackageOptions): Promise<string> {
  const { architecture, outputFolder, version = project.version, isFast = false } = options;
  return withScratch(async (folder) => {
    const tree = new FileTree(path.join(folder, 'root'));
    await layOutHost(tree, architecture);
    // Debian sorts 1.0.0~rc.1 before 1.0.0, and 1.0.0-rc.1 after it.
    const debianVersion = version.replaceAll('-', '~');
    addDebianDocuments(tree, debianVersion);
    addControlFiles(tree, architecture, debianVersion);
    const file = path.resolve(outputFolder, `lvs-operator_${version}_${architecture}.deb`);
    // dpkg-deb changes only the dates that are later than the source date.
    const date = readSourceDate();
    run(['find', tree.root, '-exec', 'touch', '--no-dereference', `--date=@${date}`, '{}', '+']);
    // Debian's policy does not allow zstd, and higher levels of xz take minutes.
    const compression = isFast ? ['-Znone'] : ['-Zxz', '-z1'];
    run(['dpkg-deb', '--root-owner-group', ...compression, '--build', tree.root, file], folder, {
      SOURCE_DATE_EPOCH: String(date),
      // xz writes other bytes with one thread than with several, and a machine may have only one processor.
      DPKG_DEB_THREADS_MAX: '1',
    });
    return file;
  });
}

async function layOutHost(tree: FileTree, architecture: Architecture, interpreter?: string): Promise<void> {
  const { file: bundle } = await buildProduct();
  installProgram(tree, {
    bundle,
    architecture,
    node: `${programFolder}/node`,
    ...(interpreter && { interpreter }),
  });
  for (const file of listFiles(path.join(packaging, 'root'))) {
    const from = path.join(packaging, 'root', file);
    // Git has no empty folders.
    if (path.basename(file) === '.keep') tree.folder(path.dirname(file));
    else tree.copy(from, file, (statSync(from).mode & 0o100) === 0 ? 0o644 : 0o755);
  }
  for (const [shell, file] of Object.entries(completions))
    tree.write(file, run([process.execPath, bundle, 'completion', shell]));
  await addManualPages(tree);
  // The layout is that of the repository, so that the links between the pages work.
  const below = (folder: string): string[] =>
    listFiles(path.join(repository, folder)).map((file) => path.join(folder, file));
  for (const file of ['README.md', 'CHANGELOG.md', 'SECURITY.md', ...below('docs'), ...below('examples')])
    tree.copy(path.join(repository, file), path.join(documentFolder, file));
}

const compress = (text: string): Buffer => gzipSync(text, { level: 9 });

async function addManualPages(tree: FileTree): Promise<void> {
  const groups: Record<string, readonly ListedCommand[]> = {};
  for (const [heading, entries] of Object.entries(commandGroups))
    groups[heading] = await loadCommands(entries);
  for (const [name, text] of formatManualPages(groups, readSourceDate()))
    tree.write(`/usr/share/man/man1/${name}.1.gz`, compress(text));
  for (const name of ['kubectl-lvs', 'kubectl_complete-lvs'])
    tree.link(`/usr/share/man/man1/${name}.1.gz`, 'lvs-operator.1.gz');
}

/** Debian requires an address. The project has none, so the default is one that reaches no mailbox. */
const maintainer = `The lvs-operator authors <${process.env['DEBEMAIL'] || 'noreply@lvs-operator.invalid'}>`;

function addDebianDocuments(tree: FileTree, version: string): void {
  tree.copy(path.join(packaging, 'debian/copyright'), `${documentFolder}/copyright`);
  tree.copy(path.join(packaging, 'debian/lintian-overrides'), '/usr/share/lintian/overrides/lvs-operator');
  const date = new Date(readSourceDate() * 1000).toUTCString().replace('GMT', '+0000');
  const entry = [
    `lvs-operator (${version}) unstable; urgency=medium`,
    '  * CHANGELOG.md in this folder lists the changes.',
    ` -- ${maintainer}  ${date}\n`,
  ];
  tree.write(`${documentFolder}/changelog.gz`, compress(entry.join('\n\n')));
}

function addControlFiles(tree: FileTree, architecture: Architecture, version: string): void {
  const files = listFiles(tree.root);
  let kibibytes = 0;
  let sums = '';
  for (const file of files) {
    const content = readFileSync(path.join(tree.root, file));
    kibibytes += Math.ceil(content.length / 1024);
    sums += `${createHash('md5').update(content).digest('hex')}  ${file}\n`;
  }
  tree.write('DEBIAN/md5sums', sums);
  const settings = files.filter((file) => file.startsWith('etc/'));
  tree.write('DEBIAN/conffiles', settings.map((file) => `/${file}\n`).join(''));
  const fields = `Maintainer: ${maintainer}\nVersion: ${version}\nArchitecture: ${architecture}\nInstalled-Size: ${kibibytes}\n`;
  tree.write('DEBIAN/control', readFileSync(path.join(packaging, 'debian/control'), 'utf8') + fields);
  for (const name of ['preinst', 'postinst', 'prerm', 'postrm']) {
    const script = path.join(packaging, 'debian', name);
    if (existsSync(script)) tree.copy(script, `DEBIAN/${name}`, 0o755);
  }
}
