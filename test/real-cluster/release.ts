/** The cluster runs the files of `npm run release`. */
import { symlinkSync } from 'node:fs';
import path from 'node:path';
import { version } from '../../src/cli/version.ts';
import type { Cluster } from './cluster.ts';
import { repository, runProgram } from './run-program.ts';

export const imageArchive = `dist/release/lvs-operator-${version}.oci.tar`;

/** A checkout, as far as the manual uses it. A real release in the repository stays untouched. */
export function locateReaderFolder(cluster: Cluster): string {
  return path.join(cluster.folder, 'reader');
}

export async function pushRelease(cluster: Cluster): Promise<void> {
  const folder = locateReaderFolder(cluster);
  const flags = ['--kind=image,chart,yaml', '--arch=amd64', '--fast', `--out=${folder}/dist/release`];
  await runProgram([process.execPath, 'tools/release.ts', ...flags]);
  for (const name of ['charts', 'examples'])
    symlinkSync(path.join(repository, name), path.join(folder, name));
  await cluster.images.pushArchive(path.join(folder, imageArchive), `lvs-operator:${version}`);
}
