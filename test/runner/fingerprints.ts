/** What the verdict of a test file depends on. While its fingerprint is the same, the file need not run again. */
import { hash } from 'node:crypto';
import { globSync, readFileSync, statSync } from 'node:fs';
import path from 'node:path';
import { transformSync } from 'esbuild';

export interface LayerFile {
  readonly layer: string;
  /** Relative to the repository. */
  readonly file: string;
  readonly isInLab: boolean;
}

export const recordFile = 'test/record.json';

/** What a checkout consists of. People also keep notes and the output of a run beside these. */
const checkout = [
  '{bench,charts,crds,demo,deploy,docs,examples,packaging,schemas,src,test,tools}/**/{*,.helmignore,.keep}',
  '{.ci,.devcontainer,.github}/**/*',
  '{*.md,*.json,Dockerfile,LICENSE,.*ignore,.*rc,.editorconfig,.gitattributes,.*.json}',
];
const ignored = /\.log$|^test\/record\.json/;
/** Pages, and the settings of editors, linters and workflows. */
const prose = /\.md$|^docs\/|^\.(?!npmrc)|^knip\.json$/;
/** Tests and their rigs. These count only for the tests that reach them. */
const testCode = /^(?:test|bench|demo)\/.*\.ts$/;
/** These only choose files and report on them, or concern unit tests alone. The record is kept by layer. */
const bookkeeping = /^test\/runner\/(?:fingerprints|record.*|report|selection|layers\/(?:lists|unit))\.ts$/;
/**
 * Imports, programs and pages. The name of a page may be computed, as in `docs/${name}.md`. A test counts only by a relative path, because
 * lists name tests too.
 */
const fileName = /(?:(?<=["'`])\.[\w./-]*\.test\.ts|[\w./-]*(?:\w(?<!\.test)\.ts|\.md))(?=["'`#\s])/g;

interface Content {
  readonly modifiedMs: number;
  readonly ofText: string;
  /** The same without comments, types and layout. */
  readonly ofCode: string;
  readonly mentions: readonly string[];
}

export type Fingerprints = (test: LayerFile) => string;

/** @returns a function that reads the checkout. Later calls read only the files that have changed. */
export function watchCheckout(root: string, env: NodeJS.ProcessEnv): () => Fingerprints {
  const settings = Object.entries(env).filter(([name]) => /^LVS_(?!DEBIAN_MIRROR)|^NODE_OPTIONS$/.test(name));
  let contents = new Map<string, Content>();
  return () => {
    contents = new Map(listCheckout(root).map((file) => [file, readContent(root, file, contents.get(file))]));
    return takeFingerprints(contents, JSON.stringify(settings.map((pair) => pair.join('=')).toSorted()));
  };
}

export function listCheckout(root: string): string[] {
  const files = globSync(checkout, { cwd: root });
  const isFile = (file: string) => statSync(path.join(root, file), { throwIfNoEntry: false })?.isFile();
  return files.filter((file) => !ignored.test(file) && isFile(file)).toSorted();
}

function readContent(root: string, file: string, known: Content | undefined): Content {
  const { ctimeMs: modifiedMs, mode } = statSync(path.join(root, file));
  if (known?.modifiedMs === modifiedMs) return known;
  const bytes = readFileSync(path.join(root, file));
  // Git keeps only the bit that makes a file executable.
  const ofText = hash('sha256', bytes) + (mode & 0o100);
  if (!file.endsWith('.ts') && file !== 'package.json')
    return { modifiedMs, ofText, ofCode: ofText, mentions: [] };
  const code = file.endsWith('.ts') ? stripComments(String(bytes)) : String(bytes);
  return { modifiedMs, ofText, ofCode: hash('sha256', code), mentions: code.match(fileName) ?? [] };
}

function stripComments(source: string): string {
  try {
    return transformSync(source, {
      loader: 'ts',
      minifyWhitespace: true,
      legalComments: 'none',
      tsconfigRaw: { compilerOptions: { verbatimModuleSyntax: true } },
    }).code;
  } catch {
    // The tests that load it report the syntax error.
    return source;
  }
}

function takeFingerprints(contents: ReadonlyMap<string, Content>, settings: string): Fingerprints {
  const files = [...contents.keys()];
  const digest = (some: readonly string[], of: 'ofText' | 'ofCode'): string =>
    hash('sha256', some.map((file) => `${file} ${contents.get(file)?.[of]}`).join('\n'));
  const reach = followMentions(contents);
  const pages = files.filter((file) => prose.test(file));
  const productAndData = files.filter((file) => !prose.test(file) && !testCode.test(file));
  const runner = reach('test/run.ts').filter((file) => !prose.test(file));
  const ofAll = digest([...productAndData, ...runner], 'ofCode');
  // A test on the host may run npm scripts, and the packages that it builds contain the manual.
  const ofHost = digest([...pages, ...reach('package.json')], 'ofCode');
  // Some unit tests read every file, with its comments.
  const ofUnit = digest(files, 'ofText');
  return (test) => {
    const more = test.layer === 'unit' ? ofUnit : test.isInLab ? '' : ofHost;
    const parts = [settings, test.layer, ofAll, more, digest(reach(test.file), 'ofCode')];
    return hash('sha256', parts.join('\n')).slice(0, 16);
  };
}

/** @returns a function from a file to itself and all the test code and pages that it names, directly or not */
function followMentions(contents: ReadonlyMap<string, Content>): (start: string) => string[] {
  const candidates = [...contents.keys()].filter((file) => testCode.test(file) || file.endsWith('.md'));
  const resolve = (from: string, mention: string): string[] => {
    const beside = path.join(path.dirname(from), mention);
    if (/^\.\.?\//.test(mention) && contents.has(beside))
      return testCode.test(beside) || prose.test(beside) ? [beside] : [];
    const end = mention.replace(/^(?:\.\.?\/)+/, '');
    return candidates.filter((file) => `/${file}`.endsWith(/^[./-]/.test(end) ? end : `/${end}`));
  };
  const named = new Map<string, string[]>();
  const listNamed = (file: string): string[] =>
    named.getOrInsertComputed(
      file,
      () => contents.get(file)?.mentions.flatMap((one) => resolve(file, one)) ?? [],
    );
  return (start) => {
    const reached = new Set([start]);
    for (const file of reached) for (const next of listNamed(file)) reached.add(next);
    return [...reached].filter((file) => !bookkeeping.test(file)).toSorted();
  };
}
