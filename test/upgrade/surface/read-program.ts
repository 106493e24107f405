/** What a built program shows when it is run, and the names that its bundle contains. */
import { execFile } from 'node:child_process';
import { globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import type { BuiltRelease } from '../releases.ts';
import type { Entry } from './surface.ts';

const compileCache = path.resolve(import.meta.dirname, '../../../build/compile-cache');

function run(
  program: string,
  args: readonly string[],
  cwd?: string,
): Promise<{ status: unknown; text: string }> {
  return new Promise((resolve) => {
    // Nothing of the user's environment, so that no kubeconfig is found.
    execFile(
      process.execPath,
      [program, ...args],
      { cwd, env: { NODE_COMPILE_CACHE: compileCache } },
      (error, text) => resolve({ status: error === null ? 0 : (error.code ?? error.signal), text }),
    );
  });
}

/** Commands and flags, from the help. */
export async function readCommands(program: string): Promise<Entry[]> {
  const overview = (await run(program, ['--help'])).text;
  const entries: Entry[] = [];
  for (const [, command = ''] of overview.matchAll(/^ {2}([a-z][a-z-]*) {2}/gm)) {
    const { text } = await run(program, [command, '--help']);
    const rows = text
      .slice(text.lastIndexOf('\nFlags:'))
      .split(/\n(?= {2}-)/)
      .slice(1);
    entries.push([`command ${command}`, {}], ...rows.map((row) => readFlag(command, row)));
  }
  return entries;
}

function readFlag(command: string, row: string): Entry {
  const [, name, short, placeholder] = /^ {2}(--[\w-]+)(?:, (-\w))?(?: (\S+))?/.exec(row) ?? [];
  // A default of several words describes a value and is prose.
  const standard = /Default:\s+(\S+)\.\s*$/.exec(row)?.[1];
  const facts = {
    takesValue: placeholder !== undefined,
    ...(short !== undefined && { short }),
    ...(placeholder !== undefined && /^[a-z|]+$/.test(placeholder) && { enum: placeholder.split('|') }),
    ...(standard !== undefined && standard !== 'none' && { default: standard }),
  };
  return [`command ${command} ${name}`, facts];
}

const head =
  'apiVersion: networking.lvs-operator.io/v1alpha1\nkind: VirtualService\nmetadata: { name: web }\n';
const pool =
  'apiVersion: networking.lvs-operator.io/v1alpha1\nkind: AddressPool\nmetadata: { name: all }\n' +
  'spec: { addresses: [192.0.2.0/24], namespaces: [default] }\n';
const manifests = {
  valid: `${head}spec: { addresses: [{ ip: 192.0.2.10 }], ports: [{ port: 80 }] }\n---\n${pool}`,
  invalid: `${head}spec: { ports: [{ port: 0 }] }\n`,
};

/** None of these reaches a kernel or a network. */
const commandLines = [
  '',
  '--version',
  'version',
  'help status',
  'unknown',
  'status --unknown',
  'status --state-dir missing',
  'validate valid',
  'validate invalid',
  'validate missing',
  'weights',
  'weights explain web --control-dir missing',
  'drain',
  'controller --lease-duration 0',
];

export async function readExitCodes(program: string): Promise<Entry[]> {
  const folder = mkdtempSync(path.join(tmpdir(), 'lvs-surface-'));
  try {
    for (const [name, text] of Object.entries(manifests)) {
      mkdirSync(path.join(folder, name));
      writeFileSync(path.join(folder, name, 'web.yaml'), text);
    }
    const entries: Entry[] = [];
    for (const line of commandLines) {
      const { status } = await run(program, line.split(' ').filter(Boolean), folder);
      entries.push([`exit (${line})`, { status }]);
    }
    return entries;
  } finally {
    rmSync(folder, { recursive: true });
  }
}

const group = 'networking.lvs-operator.io';
/** Conditions, reasons and values of fields are in PascalCase. */
const word = '[A-Z][A-Za-z0-9]*[a-z][A-Za-z0-9]*';

/** Error codes, environment variables, routes, labels, annotations, conditions and reasons. */
export function readNames(program: string): Entry[] {
  const code = readOwnCode(program);
  const find = (kind: string, pattern: RegExp, text = code): Entry[] =>
    [...text.matchAll(pattern)].map(([name]) => [`${kind} ${name}`, {}]);
  // Annotations of Services have no prefix there. They are rows of a table, and were a list before 0.2.0.
  const names =
    code.match(/[\w-]+(?="?: \{ kinds: )/g) ??
    /\[[^[\]]*"address-pool"[^[\]]*\]/.exec(code)?.[0].match(/[\w-]+/g);
  const annotations = (names ?? []).map((name) => `"${group}/${name}"`).join();
  return [
    ...find('code', /(?<=")LVS_[A-Z_]+(?=")|(?<= )LVS_[A-Z_]+(?=: )/g),
    ...find('route', /(?<=")(?:\/v\d+\/[\w/-]+|\/[a-z]+z|\/metrics)(?=")/g),
    ...find('key', /(?<=["`])(?:networking\.)?lvs-operator\.io\/[\w.-]+(?=["`])/g, code + annotations),
    ...find('word', new RegExp(`(?<=")${word}(?=")|(?<=^ +|[{,] )${word}(?=: )`, 'gm')),
  ];
}

/**
 * The words that a release shows to users. Today's build keeps a word by having it anywhere, so code can be rearranged. But
 * a record must leave out the internal words, which later versions are free to rename.
 */
export function listPublicWords({ folder, program }: BuiltRelease): Set<string> {
  const code = readOwnCode(program);
  const docs = globSync(path.join(folder, 'docs/**/*.md')).map((file) => readFileSync(file, 'utf8'));
  const documented = new Set(docs.join('\n').match(/(?<=`)\w+(?=[`=])/g));
  const written = code.split('\n').flatMap((line, index, lines) => {
    const isOfCondition = /reason|condition|meaning:|\b(?:no|yes)\(|"True"|"False"/i.test(
      `${lines[index - 1]} ${line}`,
    );
    // A word that the program only compares belongs to another program.
    const words = line.match(new RegExp(`(?<=(?<![=!]== )")${word}(?=")|(?<=^ +)${word}(?=: )`, 'g')) ?? [];
    return words.filter(
      (one) =>
        documented.has(one) ||
        (!one.endsWith('Error') && (isOfCondition || (line.includes(`"${one}"`) && /[a-z][A-Z]/.test(one)))),
    );
  });
  // Some reasons are single words in a list, or values that the program compares too.
  const listed =
    code.match(/(?<=reasons\w* = (?:\/\*.*\*\/ )?(?:new Set\()?\[)[^\]]*|(?<=reason [=!]== )"\w+"/gi) ?? [];
  return new Set([...written, ...(listed.join().match(new RegExp(word, 'g')) ?? [])]);
}

/** The bundle without dependencies and comments. esbuild names each source above its code, and has dropped unused code. */
function readOwnCode(program: string): string {
  const code = globSync(program.replace(/\.mjs$/, '*.mjs'))
    .flatMap((file) => readFileSync(file, 'utf8').split(/^(?=\/\/ \S+$)/m))
    .filter((part) => part.startsWith('// src/'))
    .join('\n')
    .replaceAll(/^ *(?:\/\/.*|\/\*[^]*?\*\/)/gm, '');
  const constants = [...code.matchAll(/(\w+) = "networking\.lvs-operator\.io"/g)].map(([, name]) => name);
  return constants.reduce<string>((text, name) => text.replaceAll(`\${${name}}`, group), code);
}
