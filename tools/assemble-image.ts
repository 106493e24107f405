/**
 * `node tools/assemble-image.ts FOLDER`: lays out the root of the container image. The Dockerfile does that with the Debian
 * that it runs on, and `npm run release` with unpacked packages of either architecture.
 *
 * In it: Node.js as the lock file has it, the bundle, koffi with its one native file, iptables in both notations with its
 * extensions, keepalived, BIRD, HAProxy, and the shared libraries of all these. No shell, no package manager, nothing that is set-uid.
 * It has no compile cache either: V8's code depends on the processor that compiled it.
 */
import { existsSync, readdirSync, readlinkSync, renameSync, rmSync, statSync } from 'node:fs';
import path from 'node:path';
import { buildProduct } from './build.ts';
import { imagePaths, nonRootUid } from './image-layout.ts';
import { DebianFiles, type DebianSystem } from './release/debian-files.ts';
import { FileTree, listFiles } from './release/file-tree.ts';
import { installProgram } from './release/program.ts';
import { findOwnArchitecture } from './release/project.ts';

const families = ['iptables', 'ip6tables'];
const verbs = ['', '-save', '-restore'];

/**
 * @param root is emptied first
 * @throws Error where the system lacks iptables, keepalived, bird, haproxy or a library
 */
export async function assembleImage(
  root: string,
  system: DebianSystem = { root: '/', architecture: findOwnArchitecture() },
): Promise<void> {
  const { file: bundle } = await buildProduct();
  const next = `${root}.${process.pid}`;
  rmSync(next, { recursive: true, force: true });
  const image = new FileTree(next);
  for (const folder of [...imagePaths.writable, ...imagePaths.mounted]) image.folder(folder);
  image.write(
    '/etc/passwd',
    `root:x:0:0:root:/:/sbin/nologin\nlvs:x:${nonRootUid}:${nonRootUid}::/:/sbin/nologin\n`,
  );
  image.write('/etc/group', `root:x:0:\nlvs:x:${nonRootUid}:\n`);
  installProgram(image, { bundle, architecture: system.architecture, node: imagePaths.node });

  const debian = new DebianFiles(system, image);
  for (const file of [imagePaths.node, ...listFiles(next).filter((name) => name.endsWith('.node'))])
    debian.addLibrariesOf(file);
  addIptables(image, debian);
  // keepalived calls "test" to track the director, and "ip" to renew routed addresses.
  for (const file of ['/usr/sbin/keepalived', '/usr/bin/test', '/usr/sbin/ip', '/usr/sbin/haproxy'])
    debian.addProgram(file);
  debian.addProgram('/usr/sbin/bird');
  // Only the support bundle runs it.
  debian.addProgram('/usr/sbin/nft');
  // keepalived 2.3 does not start without it.
  const buildOptions = '/etc/keepalived/keepalived.config-opts';
  if (existsSync(debian.locate(buildOptions))) debian.addFile(buildOptions);
  debian.addFile('/usr/lib/os-release');
  image.link('/etc/os-release', '../usr/lib/os-release');
  // Debian's copyright files refer to these.
  const licences = '/usr/share/common-licenses';
  for (const name of readdirSync(debian.locate(licences))) debian.addFile(`${licences}/${name}`);
  debian.addPackageRecords();
  for (const folder of ['bin', 'sbin', 'lib', 'lib64']) {
    if (existsSync(path.join(next, 'usr', folder))) image.link(`/${folder}`, `usr/${folder}`);
  }

  const old = `${next}.old`;
  if (existsSync(root)) renameSync(root, old);
  renameSync(next, root);
  rmSync(old, { recursive: true, force: true });
}

/** The names that the director calls, and no others: the programs look at the name that they are called by. */
function addIptables(image: FileTree, debian: DebianFiles): void {
  for (const backend of ['nft', 'legacy']) {
    const multi = `xtables-${backend}-multi`;
    debian.addProgram(`/usr/sbin/${multi}`);
    for (const family of families) {
      for (const verb of verbs) image.link(`/usr/sbin/${family}-${backend}${verb}`, multi);
    }
  }
  // Both notations are there; where the host uses neither yet, the newer one is taken.
  for (const family of families) {
    for (const verb of verbs) image.link(`/usr/sbin/${family}${verb}`, 'xtables-nft-multi');
  }
  const extensions = `${debian.libraryFolder}/xtables`;
  for (const entry of readdirSync(debian.locate(extensions), { withFileTypes: true })) {
    const file = `${extensions}/${entry.name}`;
    if (entry.isSymbolicLink()) image.link(file, readlinkSync(debian.locate(file)));
    else debian.addProgram(file);
  }
}

/** Bytes of all files below a folder; links are not followed. */
export function sizeOf(folder: string): number {
  return listFiles(folder).reduce((sum, file) => sum + statSync(path.join(folder, file)).size, 0);
}

if (import.meta.main) {
  const [folder] = process.argv.slice(2);
  if (folder === undefined) throw new Error('usage: node tools/assemble-image.ts FOLDER');
  await assembleImage(path.resolve(folder));
  console.log(`${folder}: ${(sizeOf(folder) / 1024 / 1024).toFixed(0)} MiB`);
}
