/** The Node.js that `npm ci` brings needs libatomic, which many systems lack. This links it to a copy of Debian's. */
import { copyFileSync, renameSync } from 'node:fs';
import path from 'node:path';
import { run } from '../run.ts';
import { commandIn, libraryFolder, provideUnpacked } from './unpack.ts';

export async function provideLibatomic(node: string): Promise<void> {
  const root = 'build/libatomic';
  await provideUnpacked(root, { suite: 'bookworm', packages: ['libatomic1', 'patchelf'] }, console.error);
  const library = 'libatomic.so.1';
  copyFileSync(path.join(root, libraryFolder, library), path.join(path.dirname(node), library));
  // A new file, because the old one is a hard link to the Node.js that goes into our packages.
  run([...commandIn(root, 'usr/bin/patchelf'), '--set-rpath', '$ORIGIN', '--output', `${node}.new`, node]);
  renameSync(`${node}.new`, node);
}
