import { formatCount } from '../../base/index.ts';
import { validateForCluster } from '../../controller/index.ts';
import { validateManifests } from '../../director/index.ts';
import { readManifestPaths, type Counts, type Severity } from '../../manifests/index.ts';
import { formatPrintableJson } from '../../overview/index.ts';
import { validateRoutes } from '../../switch/index.ts';
import { oneOf, UsageError, type Command, type CommandIo } from '../command.ts';
import { withPackagedPaths } from '../flags/packaged-paths.ts';
import { isJson, outputFlags } from '../flags/output-flags.ts';
import { configFlag } from '../flags/common-flags.ts';
import { findHostConfiguration, readConfiguration } from '../flags/read-configuration.ts';
import { formatProblems } from '../format/format-problems.ts';

export const validateCommand: Command = {
  name: 'validate',
  summary: 'Check manifests without a kernel or cluster.',
  usage: 'validate [FILE|DIR…] [FLAGS]',
  examples: ['validate ./manifests', 'validate web.yaml pool.yaml -o json', 'validate --to cluster ./deploy'],
  description: `
Prints each problem with its file and line: invalid fields, addresses outside all pools, references to missing
objects, ports that DR and TUN cannot translate, port conflicts between VirtualServices, and routes without an L7
switch or servers. If haproxy is installed, it also tries the certificates. It needs no privileges.

A DirectorConfiguration among the files is checked too. Without --config, it applies to the manifests, or else
/etc/lvs-operator/director.yaml does. Without files, it reads /etc/lvs-operator/manifests.

With --to cluster, it checks the objects as the controller would, including Services of type LoadBalancer with their
annotations. It asks no cluster. If AddressPools are among the files, it takes them for all that exist.

The file - is standard input: kustomize build | lvs-operator validate -

Exit status: 0 without errors, 1 with errors.`,
  flags: [
    { name: 'manifests', type: 'string', placeholder: 'DIR', description: 'The same as the argument DIR.' },
    {
      name: 'to',
      type: 'string',
      placeholder: 'files|cluster',
      default: 'files',
      description: 'Where the objects will be used.',
    },
    configFlag,
    { name: 'quiet', type: 'boolean', description: 'Print only errors and warnings.' },
    ...outputFlags,
  ],
  takesArguments: true,
  run: (given, io) => {
    const isCluster = oneOf(given, 'to', ['files', 'cluster']) === 'cluster';
    const input = isCluster ? given : withPackagedPaths(given);
    const asJson = isJson(input);
    const paths = [...input.positionals, ...[input.strings['manifests'] ?? []].flat()];
    if (paths.length === 0) throw new UsageError('name at least one file or folder');
    const config = input.strings['config'];
    const isQuiet = input.booleans['quiet'] === true;
    if (isCluster && config !== undefined) throw new UsageError('--config works only with --to files');
    const { summary, omitted, ...found } = isCluster
      ? checkForCluster(paths)
      : checkForHost(paths, config, isQuiet ? { err: () => {} } : io);
    const problems = found.problems
      .filter(({ severity }) => !isQuiet || severity !== 'note')
      .toSorted((a, b) => a.where.localeCompare(b.where, 'en', { numeric: true }));
    const label = (severity: Severity) => (severity === 'error' ? '' : `${severity}: `);
    const count = (of: Severity) => omitted[of] + problems.filter(({ severity }) => severity === of).length;
    const [errors, warnings] = [count('error'), count('warning')];
    const status = errors === 0 ? 0 : 1;
    if (asJson) {
      io.out(`${formatPrintableJson({ schemaVersion: 1, errors, warnings, problems }, 2)}\n`);
      return Promise.resolve(status);
    }
    io.out(formatProblems(problems, label, isQuiet ? { ...omitted, note: 0 } : omitted));
    const counts = [
      errors === 0 ? 'no errors' : formatCount(errors, 'error'),
      ...(warnings === 0 ? [] : [formatCount(warnings, 'warning')]),
    ];
    if (!isQuiet) io.out(`${summary}: ${counts.join(', ')}\n`);
    return Promise.resolve(status);
  },
};

interface Checked {
  readonly summary: string;
  readonly omitted: Counts;
  readonly problems: readonly {
    readonly where: string;
    readonly severity: Severity;
    readonly message: string;
  }[];
}

function checkForHost(
  paths: readonly string[],
  config: string | undefined,
  io: Pick<CommandIo, 'err'>,
): Checked {
  const read = (path: string | undefined) => (path === undefined ? undefined : readConfiguration(path));
  const found = validateManifests(paths, read(config), () => read(findHostConfiguration(io)));
  return { ...found, problems: [...found.problems, ...validateRoutes(found.reading)] };
}

function checkForCluster(paths: readonly string[]): Checked {
  const reading = readManifestPaths(paths);
  return { ...validateForCluster(reading), omitted: { ...reading.omitted, note: 0 } };
}
