/** The kernels of Debian 13 and of its backports. Only apt has the key of the backports, so mmdebstrap unpacks them. */
import { existsSync, globSync, mkdirSync, readdirSync, renameSync, rmSync } from 'node:fs';
import path from 'node:path';
import { openArchive } from '../../../tools/debian/archive.ts';
import { run } from '../../../tools/run.ts';
import { ensureHostPackages } from '../host-packages.ts';
import { labCommand } from '../root.ts';
import type { DistributionKernel } from './distribution-kernel.ts';

const suites = ['trixie', 'trixie-backports'] as const;
export type LaterSuite = (typeof suites)[number];

/** A test file names its kernel, as `firewalls.trixie.test.ts` does. */
export function findLaterSuite(file: string): LaterSuite | undefined {
  return suites.find((suite) => file.endsWith(`.${suite}.test.ts`));
}

/** The kernel stays in `build` until its folder is removed. */
export async function provideLaterKernel(
  suite: LaterSuite,
  progress: (line: string) => void,
): Promise<DistributionKernel> {
  const root = path.resolve(import.meta.dirname, `../../../build/kernel-${suite}`);
  if (!existsSync(root)) {
    ensureHostPackages(progress, { mmdebstrap: 'unpacks kernels', 'xz-utils': 'unpacks their modules' });
    progress(`Unpacking the kernel of ${suite} into ${path.relative('.', root)}`);
    unpack(suite, (await openArchive('trixie')).mirror, root);
  }
  return { root, release: releaseIn(root), image: path.join(root, 'vmlinuz') };
}

const releaseIn = (root: string): string => readdirSync(path.join(root, 'lib/modules'))[0] ?? '';

function unpack(suite: LaterSuite, mirror: string, root: string): void {
  const scratch = `${root}.${process.pid}`;
  const [all, kernel] = [`${scratch}/all`, `${scratch}/kernel`];
  mkdirSync(`${kernel}/lib`, { recursive: true });
  try {
    const sources = suites.map((name) => `deb ${mirror} ${name} main`);
    const image = `--include=linux-image-cloud-amd64/${suite}`;
    run(['mmdebstrap', '--variant=extract', image, 'trixie', all, ...sources]);
    // Since Linux 7, Debian keeps the kernel beside its modules.
    const [file = ''] = globSync(`${all}/{boot/vmlinuz-*,usr/lib/modules/*/vmlinuz}`);
    renameSync(file, `${kernel}/vmlinuz`);
    renameSync(`${all}/usr/lib/modules`, `${kernel}/lib/modules`);
    // The lab's first program loads only plain modules, and the emulator would unpack the others slowly.
    run(['find', kernel, '-name', '*.ko.xz', '-exec', 'unxz', '{}', '+']);
    run([...labCommand('depmod'), '--basedir', kernel, releaseIn(kernel)]);
    renameSync(kernel, root);
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}
