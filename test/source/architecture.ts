/**
 * The house rules about who may know whom, as a function from sources to violations, so that the rules themselves can
 * be tested with a tree that breaks them.
 */
import path from 'node:path';
import packageJson from '../../package.json' with { type: 'json' };
import { entryNameOf, locate, parts } from './parts.ts';
import { findComputedImports, findImports, lineAt, type Import, type SourceText } from './source-text.ts';

/** The main job must be readable without L7 routing, so only these places know it. */
const usersOfL7 = ['src/l7/', 'src/controller/gateways/', 'src/admin/', 'src/cli/'];

const entries: Readonly<Record<string, string>> = packageJson.imports;

/** Folders in which every file is pure. Of other folders, what `pure.ts` reaches is. */
const pureTopFolders = new Set(['base', 'api', 'overview', 'plan', 'weight']);

/** The one file or folder through which each dependency enters. */
export const entrances: Readonly<Record<string, string>> = {
  koffi: 'src/kernel/netlink/libc.ts',
  zod: 'src/objects/api/',
  yaml: 'src/objects/manifests/',
  'prom-client': 'src/lib/metrics/',
  pino: 'src/cli/',
  tinyqueue: 'src/lib/base/heap.ts',
  socks: 'src/lib/kube/proxy-tunnel.ts',
  undici: 'src/lib/kube/pod-exec.ts',
  '@kubernetes/client-node': 'src/lib/kube/',
  preact: 'src/admin/ui/page/',
  uplot: 'src/admin/ui/page/chart.ts',
  re2js: 'src/balancing/health/probes/http/linear-pattern.ts',
  'dns-packet': 'src/balancing/health/probes/dns/dns-codec.ts',
};

/** Packages that are functions of their arguments, so that pure code may use them. */
const purePackages = new Set(['zod', 're2js', 'tinyqueue']);

/** What pure code may take from Node: functions of their arguments. */
const pureNodeImports: Readonly<Record<string, RegExp>> = {
  // To load a pure package at its first use.
  'node:module': /^\{ createRequire \}$/,
  'node:crypto': /^\{\s*(?:(?:X509Certificate|createHash|createPrivateKey)(?:,\s*)?)+\s*\}$/,
  'node:net': /^\{\s*(?:(?:BlockList|isIP(?:v[46])?)(?:,\s*)?)+\s*\}$/,
};

/** Names through which the world gets in. A property or a key of that name is harmless. */
const impureName = new RegExp(
  [
    String.raw`(?<![.\w$'"])(?:process|performance|console|fetch|crypto|Worker|WebSocket|globalThis|queueMicrotask)\b(?!\s*\??:)`,
    String.raw`(?<![.\w$'"])(?:set|clear)(?:Timeout|Interval|Immediate)\b(?!\s*\??:)`,
    String.raw`\bDate\.now\b|\bnew Date\(\s*\)|\bMath\.random\b`,
  ].join('|'),
  'g',
);

export function findArchitectureViolations(sources: readonly SourceText[]): string[] {
  const tree = new Map(sources.map((source) => [source.file, source]));
  const pure = new Set(sources.filter(isPureByPlace).flatMap((source) => [...reach(source, tree)]));
  return sources.flatMap((source) => [
    ...checkPlace(source),
    ...findImports(source).flatMap((found) =>
      [
        ...(isOwnImport(found)
          ? checkTopFolderImport(source, found, tree)
          : checkPackageImport(source, found)),
        ...(pure.has(source.file) ? checkPureImport(source, found) : []),
      ].map((text) => `${source.file}:${found.line}: ${text}`),
    ),
    ...findComputedImports(source).map(
      (line) => `${source.file}:${line}: imports a module whose name is computed`,
    ),
    ...(pure.has(source.file) ? checkPureCode(source) : []),
    ...checkSecretEntrance(source),
    ...checkEnvironment(source),
  ]);
}

function checkTopFolderImport(
  source: SourceText,
  found: Import,
  tree: ReadonlyMap<string, SourceText>,
): string[] {
  const target = resolveImport(source, found);
  if (!tree.has(target)) return [`"${found.specifier}" is no file of the tree (is the .ts ending there?)`];
  const from = topFolderOf(source.file);
  const to = topFolderOf(target);
  if (from === to) {
    return path.basename(target) === 'index.ts'
      ? ['imports the entry file of its own folder; name the file itself']
      : [];
  }
  const violations = checkDirection(source.file, target);
  const name = entryNameOf(target);
  if (name === undefined)
    violations.push(`goes into ${to} through ${path.basename(target)} instead of its entry file`);
  else if (found.specifier !== name) violations.push(`imports an entry file by its path; write ${name}`);
  return violations;
}

function checkDirection(file: string, target: string): string[] {
  const [from, to] = [locate(file), locate(target)];
  const order = Object.keys(parts);
  if (order.indexOf(to.part) > order.indexOf(from.part))
    return [`the part ${from.part} must not know ${to.part}`];
  if (to.part === 'l7' && !usersOfL7.some((place) => file.startsWith(place)))
    return [`only ${usersOfL7.join(', ')} may know l7`];
  if (from.rank === undefined || to.rank === undefined || to.rank < from.rank) return [];
  return [`${from.folder} (rank ${from.rank}) must not know ${to.folder} (rank ${to.rank})`];
}

function checkPlace({ file }: SourceText): string[] {
  const { root, rank } = locate(file);
  return rank === undefined ? [`${file}: ${root} has no rank in test/source/parts.ts`] : [];
}

function checkPackageImport(source: SourceText, found: Import): string[] {
  if (found.specifier.startsWith('node:')) return [];
  const name = packageName(found.specifier);
  const entrance = entrances[name];
  if (entrance === undefined) return [`"${name}" has no entrance: say which file or folder may import it`];
  return source.file.startsWith(entrance) ? [] : [`"${name}" enters through ${entrance} only`];
}

function checkPureImport(source: SourceText, found: Import): string[] {
  if (found.specifier.startsWith('node:')) {
    return pureNodeImports[found.specifier]?.test(found.clause) === true
      ? []
      : [`pure code imports ${found.specifier}`];
  }
  if (!isOwnImport(found))
    return purePackages.has(packageName(found.specifier)) ? [] : ['pure code imports a package'];
  if (/\bLogger\b/.test(found.clause) && topFolderOf(source.file) !== 'base') return ['pure code never logs'];
  const target = resolveImport(source, found);
  const to = topFolderOf(target);
  const isPureEntry = pureTopFolders.has(to) || path.basename(target) === 'pure.ts';
  return to === topFolderOf(source.file) || isPureEntry
    ? []
    : [`pure code opens ${target}, which is no pure entry file`];
}

function checkPureCode(source: SourceText): string[] {
  return [...source.code.matchAll(impureName)].map(
    (match) => `${source.file}:${lineAt(source, match.index)}: pure code uses ${match[0]}`,
  );
}

/** A dependency that is loaded by another road than an import (createRequire) is still named in a string. */
function checkSecretEntrance(source: SourceText): string[] {
  return Object.entries(entrances)
    .filter(
      ([name, entrance]) =>
        !source.file.startsWith(entrance) && new RegExp(`\\(['"\`]${name}['"\`]\\)`).test(source.text),
    )
    .map(([name, entrance]) => `${source.file}: loads "${name}", which enters through ${entrance} only`);
}

function checkEnvironment(source: SourceText): string[] {
  if (topFolderOf(source.file) === 'cli') return [];
  return [...source.code.matchAll(/\bprocess\s*\.\s*(?:env|argv)\b/g)].map(
    (match) =>
      `${source.file}:${lineAt(source, match.index)}: reads ${match[0]}; only cli does, and passes values on`,
  );
}

function isPureByPlace(source: SourceText): boolean {
  return pureTopFolders.has(topFolderOf(source.file)) || path.basename(source.file) === 'pure.ts';
}

/** The file and everything it loads inside its own folder. Type imports load nothing. */
function reach(start: SourceText, tree: ReadonlyMap<string, SourceText>): Set<string> {
  const seen = new Set<string>();
  const queue = [start];
  for (let source = queue.pop(); source !== undefined; source = queue.pop()) {
    if (seen.has(source.file)) continue;
    seen.add(source.file);
    for (const found of findImports(source)) {
      if (found.isTypeOnly || !isOwnImport(found)) continue;
      const next = tree.get(resolveImport(source, found));
      if (next !== undefined) queue.push(next);
    }
  }
  return seen;
}

function resolveImport(source: SourceText, found: Import): string {
  if (found.specifier.startsWith('#')) return path.posix.normalize(entries[found.specifier] ?? '');
  return path.posix.join(path.posix.dirname(source.file), found.specifier);
}

function topFolderOf(file: string): string {
  return locate(file).folder;
}

function isOwnImport({ specifier }: Import): boolean {
  return /^[.#]/.test(specifier);
}

export function packageName(specifier: string): string {
  return specifier.split('/', specifier.startsWith('@') ? 2 : 1).join('/');
}
