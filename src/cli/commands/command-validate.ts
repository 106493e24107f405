import { formatCount } from '../../base/index.ts';
import { validateManifests } from '../../director/index.ts';
import type { Severity } from '../../manifests/index.ts';
import { validateRoutes } from '../../switch/index.ts';
import { UsageError, type Command } from '../command.ts';
import { configFlag } from '../flags/common-flags.ts';
import { readConfiguration } from '../flags/read-configuration.ts';
import { formatProblems } from '../format/format-problems.ts';

export const validateCommand: Command = {
  name: 'validate',
  summary: 'Check manifests without a kernel or cluster.',
  usage: 'validate FILE|DIR… [FLAGS]',
  description: `
Prints each problem with its file and line: invalid fields, addresses outside all pools, references to missing
objects, ports that DR and TUN cannot translate, port conflicts between VirtualServices, and routes without an L7
switch or servers. If haproxy is installed, it also tries the certificates. It needs no privileges.

A DirectorConfiguration among the files is checked too. Without --config, it applies to the manifests.

The file - is standard input: kustomize build | lvs-operator validate -

Exit status: 0 without errors, 1 with errors.`,
  flags: [configFlag, { name: 'quiet', type: 'boolean', description: 'Print only errors and warnings.' }],
  takesArguments: true,
  run: (input, io) => {
    if (input.positionals.length === 0) throw new UsageError('name at least one file or folder');
    const config = input.strings['config'];
    const isQuiet = input.booleans['quiet'] === true;
    const { summary, reading, omitted, ...found } = validateManifests(
      input.positionals,
      config === undefined ? undefined : readConfiguration(config),
    );
    const problems = [...found.problems, ...validateRoutes(reading)]
      .filter(({ severity }) => !isQuiet || severity !== 'note')
      .toSorted((a, b) => a.where.localeCompare(b.where, 'en', { numeric: true }));
    const label = (severity: Severity) => (severity === 'error' ? '' : `${severity}: `);
    io.out(formatProblems(problems, label, isQuiet ? { ...omitted, note: 0 } : omitted));
    const count = (of: Severity) => omitted[of] + problems.filter(({ severity }) => severity === of).length;
    const [errors, warnings] = [count('error'), count('warning')];
    const counts = [
      errors === 0 ? 'no errors' : formatCount(errors, 'error'),
      ...(warnings === 0 ? [] : [formatCount(warnings, 'warning')]),
    ];
    if (!isQuiet) io.out(`${summary}: ${counts.join(', ')}\n`);
    return Promise.resolve(errors === 0 ? 0 : 1);
  },
};
