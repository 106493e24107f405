import { existsSync, globSync, statSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { nearestWord } from '#api';
import { LvsError, formatCount, formatErrorForUser, isLvsError } from '#base';
import { runCommand } from '#host-network';
import {
  formatImport,
  formatNotes,
  importers,
  changesBehaviour,
  type ImportInput,
  type ImportResult,
  type Importer,
  type SourceFiles,
} from '#import';
import { nameOfInput, readInput, readTextFile } from '#manifests';
import { ensureDirectory, writeFileAtomically } from '#runtime';
import {
  UsageError,
  requireOneOf,
  requireString,
  type Command,
  type CommandInput,
  type CommandIo,
} from '../command.ts';
import { findStartBlockers } from './try-result.ts';

const sourceFlags = [...new Set(importers.flatMap(({ flags }) => flags))].map((flag) => {
  const sources = importers.filter(({ flags }) => flags.includes(flag)).map(({ name }) => name);
  return { ...flag, type: 'string' as const, description: `For ${sources.join(', ')}: ${flag.description}` };
});

export const importCommand: Command = {
  name: 'import',
  usage: `import SOURCE FILE|- [FLAGS]`,
  completions: importers.map(({ name }) => name),
  examples: ['import keepalived /etc/keepalived/keepalived.conf --strict'],
  prints: 'data',
  description: `
Prints manifests that do what FILE does. It runs no script, changes nothing on the host, and copies no password.

${importers.map(({ name, reads }) => `  ${name.padEnd(12)}${reads}`).join('\n')}

Whatever is not imported or behaves differently is listed with its file and line, on standard error and in comments.
What clients would not notice is only a note. On a host that serves FILE, its sysctls and NAT rules are read too.
There and on the other directors, whatever would keep a director from serving the result is a difference.

Exit status: 0 with manifests, 1 without.`,
  flags: [
    {
      name: 'to',
      type: 'string',
      placeholder: 'files|cluster',
      default: 'files',
      description: 'Where the objects will be used.',
    },
    {
      name: 'namespace',
      short: 'n',
      type: 'string',
      placeholder: 'NAME',
      default: 'default',
      description: 'Namespace of the objects.',
    },
    {
      name: 'strict',
      type: 'boolean',
      description: 'Fail on any difference. Notes are accepted.',
    },
    {
      name: 'output',
      type: 'string',
      placeholder: 'DIR',
      description: 'Write DIR/manifests/imported.yaml and DIR/director.yaml instead of printing.',
    },
    { name: 'overwrite', type: 'boolean', description: 'Let --output replace these files.' },
    ...sourceFlags,
  ],
  takesArguments: true,
  run: async (input, io) => {
    try {
      return await runImport(input, io);
    } catch (error) {
      if (!isLvsError(error, 'LVS_IMPORT_INVALID')) throw error;
      // Editors and terminals look for "FILE:LINE" at the start of the line, so the usual prefix is left out.
      io.err(`${error.message}\n`);
      return 1;
    }
  },
};

const files: SourceFiles = {
  read: (path) => readTextFile(path, { fallsBackToLatin1: true }),
  glob: (pattern, cwd) =>
    globSync(pattern, { cwd })
      .filter((path) => statSync(resolve(cwd, path), { throwIfNoEntry: false })?.isDirectory() !== true)
      .toSorted(),
};

function readIptablesSave(): string | undefined {
  const results = ['iptables-save', 'ip6tables-save'].map((command) => runCommand(command, []));
  // A host without these programs has no such rules.
  const { status = 0 } = results[0] ?? {};
  return status === 0 ? results.map(({ stdout }) => stdout).join('') : undefined;
}

async function runImport(input: CommandInput, io: CommandIo): Promise<number> {
  const [source, path, ...rest] = input.positionals;
  const importer = importers.find(({ name }) => name === source);
  if (importer === undefined) {
    const names = importers.map(({ name }) => name);
    const nearest = nearestWord(source ?? '', names);
    const mistake =
      nearest === undefined ? '' : `${JSON.stringify(source)} is not a source, but "${nearest}" is; `;
    throw new UsageError(`${mistake}name a source: ${names.join(', ')}`);
  }
  if (path === undefined || rest.length > 0) throw new UsageError('name one file, or - for standard input');
  const settings = readSettings(input, importer);
  const name = nameOfInput(path);
  const inputText = readInput(path, { fallsBackToLatin1: true });
  if (!inputText.ok)
    throw new LvsError('LVS_IMPORT_INVALID', `${name}:${inputText.line}: ${inputText.message}`);

  const converted = importer.convert({
    ...settings,
    file: { name, text: inputText.text },
    files,
    readIptablesSave,
  });
  const startBlockers =
    settings.target === 'files' ? await findStartBlockers(converted, input.strings['output']) : [];
  const result = { ...converted, notes: [...converted.notes, ...startBlockers] };
  // A note tells the user of a difference from the source, or only informs.
  const notes = [...result.notes, ...result.objects.flatMap((object) => object.notes)];
  const differenceCount = formatNotes(notes.filter(changesBehaviour)).length;
  const differences = differenceCount === 0 ? 'no differences' : formatCount(differenceCount, 'difference');
  for (const line of formatNotes(notes)) io.err(`${line}\n`);
  if (result.objects.length === 0)
    throw new LvsError('LVS_IMPORT_INVALID', `${name}:1: there is nothing to import`);
  if (differenceCount > 0 && input.booleans['strict'] === true) {
    io.err(`Nothing imported: --strict found ${differences}.\n`);
    return 1;
  }
  if (input.strings['output'] === undefined) io.out(formatImport(result, settings.target));
  else writeFolder(requireString(input, 'output'), result, input.booleans['overwrite'] === true);
  io.err(`Imported ${formatCount(result.objects.length, 'object')} with ${differences}.\n`);
  return 0;
}

function readSettings(
  input: CommandInput,
  importer: Importer,
): Pick<ImportInput, 'target' | 'namespace' | 'flags'> {
  const target = requireOneOf(input, 'to', ['files', 'cluster']) === 'cluster' ? 'cluster' : 'files';
  if (target === 'cluster' && input.strings['output'] !== undefined)
    throw new UsageError('--output is for a director without a cluster; redirect the output instead');
  const namespace = requireString(input, 'namespace');
  if (!/^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$/.test(namespace))
    throw new UsageError('--namespace must be at most 63 lower-case letters, digits and "-"');
  const givenFlags = Object.entries(input.strings).filter(([name]) =>
    sourceFlags.some((flag) => flag.name === name),
  );
  const inapplicable = givenFlags.find(([name]) => !importer.flags.some((flag) => flag.name === name));
  if (inapplicable !== undefined)
    throw new UsageError(`--${inapplicable[0]} does not apply to ${importer.name}`);
  return { target, namespace, flags: Object.fromEntries(givenFlags) };
}

/** Writes the result into a folder, in the layout of /etc/lvs-operator. */
function writeFolder(folder: string, { objects, notes }: ImportResult, overwrites: boolean): void {
  const settings = objects.filter(({ manifest }) => manifest.kind === 'DirectorConfiguration');
  const parts = [
    { path: join(folder, 'director.yaml'), objects: settings, notes: [] },
    {
      path: join(folder, 'manifests', 'imported.yaml'),
      objects: objects.filter((object) => !settings.includes(object)),
      notes,
    },
  ].filter((part) => part.objects.length + part.notes.length > 0);
  const existing = overwrites ? undefined : parts.find(({ path }) => existsSync(path));
  if (existing !== undefined) throw new UsageError(`${existing.path} exists; add --overwrite to replace it`);
  for (const part of parts) {
    // The arguments of a script may hold a password that was not recognised.
    const mode = part.objects.some(({ manifest }) => manifest['scripts'] !== undefined) ? 0o600 : 0o644;
    try {
      ensureDirectory(dirname(part.path));
      writeFileAtomically(part.path, formatImport(part, 'files'), { mode });
    } catch (cause) {
      throw new LvsError('LVS_CONFIG_INVALID', `Cannot write ${part.path}: ${formatErrorForUser(cause)}.`, {
        cause,
      });
    }
  }
}
