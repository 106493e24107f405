import { readdirSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { statusFormat } from '#director';
import { runHostChecks } from '#doctor';
import { runCommand } from '#host-network';
import { readManifestFolder, readTextFile, readYamlDocuments } from '#manifests';
import { readStoredFile } from '#runtime';
import { maxLogLines, networkCommands, type Bundle } from './bundle.ts';

type Paths = Readonly<Partial<Record<'config' | 'manifests', string | undefined>>>;

const sysctlFolder = '/proc/sys/net/ipv4/vs';

/**
 * Adds the status, configuration, manifests, network state and journal of this host to the bundle. For the
 * configuration and the manifests, the paths that the user has given (`named`) take precedence, then those of the
 * running director, then the defaults of the package (`packaged`).
 */
export async function collectHost(
  bundle: Bundle,
  stateDirectory: string,
  { named, packaged }: Readonly<Record<'named' | 'packaged', Paths>>,
): Promise<void> {
  const status = readStoredFile(join(stateDirectory, 'status.json'), statusFormat, {
    renamesUnreadable: false,
  }).value;
  const runningPaths = readPathsOf(status?.pid);
  const configurationFile = named.config ?? runningPaths.config ?? packaged.config;
  const manifestFolder = named.manifests ?? runningPaths.manifests ?? packaged.manifests;
  await bundle.add('status.json', () => status);
  await bundle.add('configuration.json', () => configurationFile && readDocuments(bundle, configurationFile));
  if (manifestFolder === undefined) bundle.missing.push('manifests.json: name their folder with --manifests');
  else
    await bundle.add('manifests.json', () =>
      Object.fromEntries(
        readManifestFolder(manifestFolder).files.map((file) => [file, readDocuments(bundle, file)]),
      ),
    );
  await bundle.add('doctor.json', () => runHostChecks({ configurationFile, manifestFolder, stateDirectory }));
  for (const name of ['ip_vs', 'ip_vs_stats'])
    await bundle.add(`network/${name}.txt`, () => readFileSync(`/proc/net/${name}`, 'utf8'));
  await bundle.add('network/sysctls.txt', () =>
    readdirSync(sysctlFolder)
      .map((name) => `${name} = ${readFileSync(join(sysctlFolder, name), 'utf8')}`)
      .join(''),
  );
  for (const [name, command] of Object.entries(networkCommands))
    await bundle.add(`network/${name}.txt`, () => run(...command));
  await bundle.add('journal.txt', () =>
    run('journalctl', '--unit=lvs-operator*', `--lines=${maxLogLines}`, '--output=short-iso', '--no-pager'),
  );
}

/** Reads `--config` and `--manifests` from the command line of the running director. */
function readPathsOf(pid: number | undefined): Paths {
  try {
    const args = readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0');
    const options = { config: { type: 'string' }, manifests: { type: 'string' } } as const;
    const { values } = parseArgs({ args: args.includes('director') ? args : [], options, strict: false });
    const pathOf = (value: unknown) =>
      typeof value === 'string' ? resolve(`/proc/${pid}/cwd`, value) : undefined;
    return { config: pathOf(values.config), manifests: pathOf(values.manifests) };
  } catch {
    return {};
  }
}

/** Returns the redacted YAML documents of a file. Parsing drops comments, which may hold old passwords. */
function readDocuments({ redactor }: Bundle, path: string): unknown {
  const file = readTextFile(path);
  if (!file.ok) return file.message;
  const read = readYamlDocuments(file.text);
  if (read.ok) return read.documents.map(({ value }) => redactor.redact(value));
  redactor.hide(file.text);
  return `Left out, because line ${read.line} is not valid YAML.`;
}

function run(command: string, ...args: readonly string[]): string {
  const { status, stdout, stderr } = runCommand(command, args);
  if (status !== 0) throw new Error(status === undefined ? `${command} is not installed` : stderr.trim());
  return stdout;
}
