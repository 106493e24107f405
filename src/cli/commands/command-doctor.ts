import { formatCount } from '#base';
import { runHostChecks, type CheckResult } from '#doctor';
import { requireOneOf, requireString, type Command } from '../command.ts';
import { configFlag, stateDirFlag } from '../flags/common-flags.ts';
import { findPackagedPath, packagedPaths } from '../flags/packaged-paths.ts';
import { wrapText } from '../fold-text.ts';

export const doctorCommand: Command = {
  name: 'doctor',
  usage: 'doctor [FLAGS]',
  examples: ['doctor', 'doctor -o json'],
  description: `
Checks the kernel, its modules, schedulers and connection tables, capabilities, iptables, keepalived, BGP, HAProxy,
conflicting programs, and the configuration and manifests of a director without a cluster. If one runs, it also shows
that director's warnings and whether its clients are served. Each fault comes with a remedy. It changes nothing, and
loads no module. Without root, a few checks are skipped.

Exit status: 0 without errors, 1 with errors. Warnings do not count.`,
  flags: [
    {
      name: 'manifests',
      type: 'string',
      placeholder: 'DIR',
      description: `Directory of manifests. Default: ${packagedPaths.manifests}, if it exists.`,
    },
    {
      ...configFlag,
      description: `${configFlag.description} Default: ${packagedPaths.config}, if it exists.`,
    },
    stateDirFlag,
    {
      name: 'output',
      short: 'o',
      type: 'string',
      placeholder: 'text|json',
      description: 'Output format.',
      default: 'text',
    },
  ],
  takesArguments: false,
  run: (input, io) => {
    const output = requireOneOf(input, 'output', ['text', 'json']);
    const pathOf = (flag: keyof typeof packagedPaths): string | undefined =>
      input.strings[flag] ?? findPackagedPath(flag);
    const findings = runHostChecks({
      configurationFile: pathOf('config'),
      manifestFolder: pathOf('manifests'),
      stateDirectory: requireString(input, 'state-dir'),
    });
    const count = (status: CheckResult['status']): number =>
      findings.filter((finding) => finding.status === status).length;
    const [errors, warnings, skipped] = [count('error'), count('warning'), count('skipped')];
    if (output === 'json')
      io.out(`${JSON.stringify({ errors, warnings, skipped, findings }, undefined, 2)}\n`);
    else
      io.out(
        `${findings.map(formatResult).join('')}\n` +
          `${formatCount(errors, 'error')}, ${formatCount(warnings, 'warning')}, ${skipped} skipped\n`,
      );
    return Promise.resolve(errors === 0 ? 0 : 1);
  },
};

function formatResult(result: CheckResult): string {
  const start = `${result.status.padEnd(9)}${result.check.padEnd(15)}`;
  const lines = [
    ...result.message.split('\n'),
    ...(result.status === 'ok' ? [] : `Remedy: ${result.remedy}`.split('\n')),
  ];
  const indent = ' '.repeat(start.length);
  // An indented line is a command, which stays whole so that it can be copied.
  const fold = (line: string, index: number): string =>
    line.startsWith('  ') ? indent + line : wrapText(line, index === 0 ? start : indent);
  return `${lines.map(fold).join('\n')}\n`;
}
