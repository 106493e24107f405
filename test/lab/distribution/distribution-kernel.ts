/**
 * The kernel that people run: Debian's own, for virtual machines. Its package is unpacked into `build`, not installed, since
 * an installed kernel is what the machine itself starts with the next time.
 */
import { readdirSync } from 'node:fs';
import path from 'node:path';
import { provideUnpacked } from '../../../tools/debian/unpack.ts';
import { run } from '../../../tools/run.ts';
import { labCommand, labSuite, provideLabRoot } from '../root.ts';

const unpacked = path.resolve(import.meta.dirname, '../../../build/distribution-kernel');

export interface DistributionKernel {
  /** Folder that has `lib/modules`. */
  readonly root: string;
  /** As `uname -r` prints it. */
  readonly release: string;
  /** The kernel itself. */
  readonly image: string;
}

/** Unpacks the kernel where that was not done yet; what is there stays until `build` is removed. */
export async function provideDistributionKernel(
  progress: (line: string) => void,
): Promise<DistributionKernel> {
  await provideLabRoot(progress);
  const releaseIn = (root: string): string => readdirSync(path.join(root, 'lib/modules'))[0] ?? '';
  const kernel = {
    suite: labSuite,
    packages: ['linux-image-cloud-amd64'],
    without: ['kmod', 'linux-base', 'initramfs-tools'],
    configure: (root: string) => run([...labCommand('depmod'), '--basedir', root, releaseIn(root)]),
  };
  await provideUnpacked(unpacked, kernel, progress);
  const release = releaseIn(unpacked);
  return { root: unpacked, release, image: path.join(unpacked, 'boot', `vmlinuz-${release}`) };
}
