/** Rules about single files that oxlint does not have, as functions from text to violations, so that each rule can be shown to fail. */
import { lineAt, type SourceText } from './source-text.ts';

/** Compiler, linter or formatter told to look away, with no reason behind it. */
const switchedOff = new RegExp(
  `(?:@ts-|(?:es|ox)lint-|prettier-)(?:ignore|nocheck|expect-error|disable)(?!.* -- \\w).*`,
  'g',
);

/** Any text file of the project. */
export function findTextViolations(file: string, text: string): string[] {
  const at = (pattern: RegExp, what: string) =>
    [...text.matchAll(pattern)].map(
      (match) => `${file}:${text.slice(0, match.index).split('\n').length}: ${what}: ${match[0].trim()}`,
    );
  return [
    ...at(
      /\b(?:registry\.[a-z0-9-]+\.[a-z]{2,}|[a-z0-9-]+\.(?:npmmirror|pkg\.dev|jfrog\.io)\b)[^\s"')]*/g,
      'names a registry',
    ),
    ...at(
      /(?<![\w.~}*)-])\/(?:work|root|home\/[a-z]\w*|Users\/\w+)\/[\w.-]+/g,
      "a path of somebody's machine",
    ),
    ...at(/^(?:<{7}|>{7}|={7})(?: .*)?$/gm, 'a merge that was not finished'),
  ];
}

/** A TypeScript file, tests included. */
export function findSourceViolations(source: SourceText): string[] {
  const { file, text, code } = source;
  const at = (pattern: RegExp, what: string) =>
    [...code.matchAll(pattern)].map(
      (match) => `${file}:${lineAt(source, match.index)}: ${what}: ${match[0].trim()}`,
    );
  return [
    ...at(
      /\b(?:test|it|describe|suite)\s*\.\s*(?:only|skip|todo)\b|\b(?:t|context)\s*\.\s*(?:skip|todo)\s*\(/g,
      'a test that does not run',
    ),
    ...at(/[{,]\s*(?:skip|only|todo)\s*:(?!\s*(?:boolean|string|number)\b)/g, 'a test that does not run'),
    ...[...text.matchAll(switchedOff)].map(
      (match) =>
        `${file}:${lineAt(source, match.index)}: a rule is switched off without " -- " and why: ${match[0]}`,
    ),
  ];
}

/** An entry file is a header and explicit exports from files of its own folder. */
export function findEntryViolations(source: SourceText): string[] {
  const violations: string[] = [];
  if (!source.text.startsWith('/**'))
    violations.push(
      `${source.file}: an entry file begins with a comment on what the folder owns, promises and refuses`,
    );
  // The names of pure code stand in its own entry file.
  const hasPureEntry = source.text.includes("export * from './pure.ts';");
  const code = hasPureEntry ? source.code.replace(/\bexport \* from '[^']*';/, '') : source.code;
  if (/\bexport\s*\*/.test(code)) violations.push(`${source.file}: an entry file names what it exports`);
  const rest = code.replaceAll(/\bexport\s+(?:type\s+)?\{[^}]*\}\s*from\s*'[^']*';/g, '').trim();
  if (rest !== '' && !violations.some((text) => text.endsWith('what it exports'))) {
    violations.push(
      `${source.file}: an entry file only exports from files of its folder: ${rest.split('\n')[0]}`,
    );
  }
  return violations;
}
