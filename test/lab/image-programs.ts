/** HAProxy in the version that the image ships, and nginx as a reference, from the image's Debian release. */
import { existsSync, renameSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { unpackPackages } from '../../tools/debian-archive.ts';
import { readDockerfile } from '../../tools/dockerfile.ts';
import { run } from '../../tools/run.ts';

const repository = fileURLToPath(new URL('../..', import.meta.url));
const { suite } = readDockerfile(repository);
const folder = path.join(repository, 'build/image-programs', suite);
const programs = ['haproxy', 'nginx'] as const;
const libraries = 'usr/lib/x86_64-linux-gnu';
const loader = `${libraries}/ld-linux-x86-64.so.2`;

/** @throws Error if `provideImagePrograms` has not run */
export function findImageProgram(name: (typeof programs)[number]): string {
  if (existsSync(folder)) return path.join(folder, 'usr/sbin', name);
  throw new Error(`${name} of Debian ${suite} is missing. Run: node test/lab/image-programs.ts`);
}

/** Unpacks the programs with their libraries, and links them to those, so that they run on any release. */
export function provideImagePrograms(progress: (line: string) => void): void {
  if (existsSync(folder)) return;
  progress(`Unpacking HAProxy and nginx of Debian ${suite} into ${path.relative(repository, folder)}`);
  const packages = [...programs, 'patchelf'];
  unpackPackages({ suite, packages, withDependencies: true, beside: folder }, (root) => {
    const patchelf = [`./${loader}`, '--library-path', libraries, 'usr/bin/patchelf'];
    const links = [
      '--set-interpreter',
      `${folder}/${loader}`,
      '--force-rpath',
      '--set-rpath',
      `${folder}/${libraries}`,
    ];
    for (const name of programs) run([...patchelf, ...links, `usr/sbin/${name}`], root);
    // Another process may have been faster.
    if (!existsSync(folder)) renameSync(root, folder);
  });
}

if (import.meta.main) provideImagePrograms(console.log);
