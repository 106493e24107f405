/**
 * Where the lab's kernel is: User-Mode Linux 6.1 of Debian 12. That of Debian 13 (6.12) crashes in the tests with BAD_PAGE,
 * and own-time.c is written for 6.1. So later releases get the package of Debian 12, unpacked into `build` and not installed.
 */
import { existsSync, readdirSync, renameSync, rmSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { unpackPackages } from '../../tools/debian-archive.ts';
import { LabUnavailable } from './unavailable.ts';

export const unpackedKernel = fileURLToPath(new URL('../../build/lab-kernel', import.meta.url));

export const byHand =
  'Download the package user-mode-linux of Debian 12 (bookworm) and run: ' +
  'mkdir -p build && dpkg-deb --extract user-mode-linux_6.1*.deb build/lab-kernel';

export interface UmlKernel {
  readonly program: string;
  /** What `/lib/modules` is to other kernels. */
  readonly modules: string;
}

/** The installed kernel if it is the right one, or the unpacked one. `ensureLabPackages` provides one of them. */
export function findUmlKernel(): UmlKernel | undefined {
  return ['/', unpackedKernel]
    .map((root) => ({
      program: path.join(root, 'usr/bin/linux.uml'),
      modules: path.join(root, 'usr/lib/uml/modules'),
    }))
    .find(
      ({ program, modules }) =>
        existsSync(program) &&
        existsSync(modules) &&
        readdirSync(modules).some((release) => release.startsWith('6.1.')),
    );
}

/** @throws LabUnavailable when the package cannot be had */
export function unpackUmlKernel(): void {
  const wanted = { suite: 'bookworm', packages: ['user-mode-linux'], withDependencies: false };
  try {
    unpackPackages({ ...wanted, beside: unpackedKernel }, (root) => {
      // Another process may have been faster.
      if (findUmlKernel() !== undefined) return;
      rmSync(unpackedKernel, { recursive: true, force: true });
      renameSync(root, unpackedKernel);
    });
  } catch (error) {
    throw new LabUnavailable(`The lab kernel is missing. ${(error as Error).message}\n${byHand}`);
  }
}
