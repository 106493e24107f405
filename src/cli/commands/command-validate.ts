import { formatCount } from '../../base/index.ts';
import { validateManifests } from '../../director/index.ts';
import { validateRoutes } from '../../switch/index.ts';
import { UsageError, type Command } from '../command.ts';
import { configFlag } from '../flags/common-flags.ts';
import { readConfiguration } from '../flags/read-configuration.ts';

export const validateCommand: Command = {
  name: 'validate',
  summary: 'Check manifests without a kernel or cluster.',
  usage: 'validate FILE|DIR… [FLAGS]',
  description: `
Prints each problem with its file and line: invalid fields, addresses outside all pools, references to missing
objects, ports that DR and TUN cannot translate, port conflicts between VirtualServices, and routes without an L7
switch or servers. If haproxy is installed, it also tries the certificates. It needs no privileges.

The file - is standard input: kustomize build | lvs-operator validate -

Exit status: 0 without errors, 1 with errors.`,
  flags: [configFlag, { name: 'quiet', type: 'boolean', description: 'Print only problems.' }],
  takesArguments: true,
  run: (input, io) => {
    if (input.positionals.length === 0) throw new UsageError('name at least one file or folder');
    const { summary, reading, ...found } = validateManifests(
      input.positionals,
      readConfiguration(input.strings['config']),
    );
    const problems = [...found.problems, ...validateRoutes(reading)].toSorted((a, b) =>
      a.where.localeCompare(b.where, 'en', { numeric: true }),
    );
    for (const { where, severity, message } of problems) {
      io.out(`${where}: ${severity === 'warning' ? 'warning: ' : ''}${message}\n`);
    }
    const errors = problems.filter((problem) => problem.severity === 'error').length;
    const warnings = problems.length - errors;
    const counts = [
      errors === 0 ? 'no errors' : formatCount(errors, 'error'),
      ...(warnings === 0 ? [] : [formatCount(warnings, 'warning')]),
    ];
    if (input.booleans['quiet'] !== true) io.out(`${summary}: ${counts.join(', ')}\n`);
    return Promise.resolve(errors === 0 ? 0 : 1);
  },
};
