import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { readText } from '#runtime';

/** Unknown: the modules of this kernel are not visible, as in a container. */
export type ModuleState = 'loaded' | 'loadable' | 'missing' | 'disabled' | 'unknown';

/**
 * Finds out whether the kernel has a module or could load it, without loading it. The director's own tests of kernel
 * features cannot be used for this, because they make the kernel load the module.
 */
export function findModule(name: string): ModuleState {
  if (existsSync(`/sys/module/${name}`)) return 'loaded';
  // This is the program that the kernel runs to load a module on demand.
  const kernelModprobe = readText('/proc/sys/kernel/modprobe')?.trim() ?? '';
  const modprobe = existsSync(kernelModprobe) ? kernelModprobe : '/sbin/modprobe';
  const { status, stdout, stderr, error } = spawnSync(modprobe, ['--show-depends', name], {
    encoding: 'utf8',
    timeout: 10_000,
  });
  if (error !== undefined) return 'unknown';
  if (status !== 0) {
    const folder = / not found in directory (.+)/.exec(stderr)?.[1];
    return folder !== undefined && existsSync(folder) ? 'missing' : 'unknown';
  }
  if (stdout.includes(`builtin ${name}`)) return 'loaded';
  // An "install NAME /bin/false" line in /etc/modprobe.d disables the module.
  const isDisabledByInstall = /^install \S*\b(?:true|false)\s*$/m.test(stdout);
  return isDisabledByInstall || readText('/proc/sys/kernel/modules_disabled')?.trim() === '1'
    ? 'disabled'
    : 'loadable';
}

/** Lists those of the modules that the kernel certainly cannot load, with the remedy. */
export function findAbsentModules(names: readonly string[]): {
  readonly absent: readonly string[];
  readonly isKnown: boolean;
  readonly remedy: string;
} {
  const states = names.map(findModule);
  const remedies = [
    states.includes('missing') &&
      'Install the package with the modules of this kernel (RHEL: kernel-modules-extra).',
    states.includes('disabled') &&
      'Loading is forbidden by an "install" line in /etc/modprobe.d, or by kernel.modules_disabled. Remove the ' +
        'line, or list the module in /etc/modules-load.d and reboot.',
  ];
  return {
    absent: names.filter((_, index) => states[index] === 'missing' || states[index] === 'disabled'),
    isKnown: !states.includes('unknown'),
    remedy: remedies.filter(Boolean).join(' '),
  };
}
