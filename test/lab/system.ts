import { existsSync, mkdirSync } from 'node:fs';
import { release } from 'node:os';
import path from 'node:path';

/** What decides whether a lab can run. */
export interface System {
  readonly platform: string;
  readonly arch: string;
  /** As `uname -r` prints it. */
  readonly kernel: string;
  /** Undefined with another C library. */
  readonly glibc: string | undefined;
  /** Whether the file system of `build` takes `a` and `A` for the same name. */
  readonly ignoresCase: boolean;
}

let thisSystem: System | undefined;

export function describeSystem(): System {
  type Report = { header: { glibcVersionRuntime?: string } };
  const build = path.join(import.meta.dirname, '../../build');
  mkdirSync(path.join(build, 'letter-case'), { recursive: true });
  return (thisSystem ??= {
    platform: process.platform,
    arch: process.arch,
    kernel: release(),
    glibc: (process.report.getReport() as Report).header.glibcVersionRuntime,
    ignoresCase: existsSync(path.join(build, 'LETTER-CASE')),
  });
}

/** Why no lab can run on this system, and what to do; undefined if one can. */
export function findObstacle({ platform, arch, kernel, glibc, ignoresCase }: System): string | undefined {
  const container = 'Open the checkout in its dev container (.devcontainer)';
  const needs = 'The lab is User-Mode Linux, which needs';
  // An emulated x86-64 container has no ptrace.
  const where = arch === 'x64' ? '' : ' on an x86-64 machine, such as a codespace';
  if (platform !== 'linux' || arch !== 'x64')
    return `${needs} Linux on x86-64; this is ${platform} on ${arch}. ${container}${where}.`;
  if (kernel.endsWith('-Microsoft'))
    return `${needs} a real Linux kernel, and WSL 1 has none. In Windows, run: wsl --set-version DISTRIBUTION 2`;
  if (glibc === undefined || glibc.localeCompare('2.34', 'en', { numeric: true }) < 0)
    return `${needs} glibc 2.34 or later; this system has ${glibc ?? 'another C library'}. ${container}.`;
  if (ignoresCase)
    return (
      "The checkout's file system ignores letter case, and the lab has both xt_DSCP.ko and xt_dscp.ko. " +
      'Clone into a Linux file system: your home folder in WSL, or a volume in a container.'
    );
  return undefined;
}
