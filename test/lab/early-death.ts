/** Why User-Mode Linux has died before it ran anything. */
import { readFileSync } from 'node:fs';

/** What to do where the host refuses ptrace, which the kernel tries first; otherwise undefined. */
export function explainRefusedPtrace(kernelLog: string): string | undefined {
  const refusal = /ptrace: (Operation not permitted|Permission denied|Function not implemented)/.exec(
    kernelLog,
  );
  if (refusal === null) return undefined;
  return (
    `The lab is User-Mode Linux, which needs ptrace, and that is not allowed here (${refusal[1]}). ` +
    'Start a container with --cap-add=SYS_PTRACE. On a host, kernel.yama.ptrace_scope must be 0 or 1. ' +
    'Under a debugger or an emulator, ptrace does not work.'
  );
}

/** One line: what the kernel said, and what to do. */
export function explainEarlyDeath(
  kernelLog: string,
  cpuinfo = readFileSync('/proc/cpuinfo', 'utf8'),
): string {
  // A call trace follows a panic, and the cause precedes it.
  const lines = kernelLog.replace(/(Kernel panic.*)[^]*/, '$1').match(/\S.*/g) ?? ['it said nothing'];
  const said = lines.slice(-3).join('; ');
  const death = `the lab kernel died before the first program ran (${said})`;
  if (!/exitcode=0x0000000[4b]/.test(said))
    return `${death}. Remove the folder build, and report this line if that does not help`;
  const { name, hasAmx } = describeProcessor(cpuinfo);
  const cause = hasAmx
    ? 'It has AMX, whose register state User-Mode Linux 6.1 can only restore with test/lab/whole-state.c preloaded'
    : 'User-Mode Linux may not know this processor';
  return `${death}, on the processor "${name}". ${cause}. Try another machine, and report this line`;
}

export function describeProcessor(cpuinfo: string): { name: string; hasAmx: boolean } {
  return {
    name: /^model name\s*:\s*(.+)$/m.exec(cpuinfo)?.[1] ?? 'unknown',
    hasAmx: /^flags\s*:.*\bamx_tile\b/m.test(cpuinfo),
  };
}
