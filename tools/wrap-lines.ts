/** `node tools/wrap-lines.ts [--fix]` checks the width of what Prettier leaves alone: paragraphs and comments. */
import { globSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';

const paragraphWidth = 120;
const commentWidth = 140;
/** At the start of a line, this would begin a list, a heading or another block. */
const blockStart = /^(?:[-+*=]+(?: |$)|\d+[.)](?: |$)|[#>|<@]|!\[|```)/;

/** Breaks a line at the last space that fits, after its first `from` characters. A word that is too long stays whole. */
function breakLine(line: string, width: number, from: number): [string, string] | undefined {
  if (line.length <= width) return undefined;
  for (let at = line.lastIndexOf(' ', width); at > from; at = line.lastIndexOf(' ', at - 1)) {
    const rest = line.slice(at).trimStart();
    if (rest !== '' && !blockStart.test(rest)) return [line.slice(0, at).trimEnd(), rest];
  }
  return undefined;
}

/** Moves the end of a wide line to the next line of its paragraph, or to a new one. Both begin with the prefix. */
function wrapLine(lines: string[], at: number, width: number, prefix: string): void {
  const parts = breakLine(lines[at] ?? '', width, prefix.length);
  if (parts === undefined) return;
  const next = lines[at + 1]?.startsWith(prefix) === true ? (lines[at + 1] ?? '').slice(prefix.length) : '';
  const continues = /^\S/.test(next) && !blockStart.test(next) && !next.startsWith('oxlint-');
  lines.splice(at, continues ? 2 : 1, parts[0], `${prefix}${parts[1]}${continues ? ` ${next}` : ''}`);
}

export function wrapMarkdown(text: string): string {
  if (text.startsWith('<!-- Generated')) return text;
  const lines = text.trimEnd().split('\n');
  let isCode = false;
  for (const [at, line] of lines.entries()) {
    if (/^ *```/.test(line)) isCode = !isCode;
    // Tables, pictures, headings and HTML cannot be wrapped.
    if (isCode || /^ *[|!<#]/.test(line) || line.replace(/ <!--.*-->/, '').length <= paragraphWidth) continue;
    const marker = /^[ >]*(?:[-*] |\d+\. )?/.exec(line)?.[0] ?? '';
    wrapLine(lines, at, paragraphWidth, marker.replaceAll(/[^>]/g, ' '));
  }
  return `${lines.join('\n')}\n`;
}

export function wrapComments(text: string): string {
  const opened = text.replaceAll(/^( *)\/\*\* (.*) \*\/$/gm, (line, indent: string, words: string) =>
    line.length > commentWidth ? `${indent}/**\n${indent} * ${words}\n${indent} */` : line,
  );
  const lines = opened.split('\n');
  for (const [at, line] of lines.entries()) {
    const prefix = /^ *(?:\/\/|\*) (?!oxlint-|@ts-) */.exec(line)?.[0];
    if (prefix !== undefined) wrapLine(lines, at, commentWidth, prefix);
  }
  return lines.join('\n');
}

if (import.meta.main) {
  process.chdir(path.resolve(import.meta.dirname, '..'));
  for (const file of globSync(['*.md', '{src,test,tools,demo,bench,docs}/**/*.{md,ts}'])) {
    const text = readFileSync(file, 'utf8');
    const wrapped = file.endsWith('.md') ? wrapMarkdown(text) : wrapComments(text);
    if (wrapped === text) continue;
    if (process.argv.includes('--fix')) writeFileSync(file, wrapped);
    else {
      const lines = wrapped.split('\n');
      const at = text.split('\n').findIndex((line, index) => line !== lines[index]);
      const problem =
        at < 0 || at >= lines.length
          ? ': it must end with one line break'
          : `:${at + 1}: the line is too wide`;
      console.log(`${file}${problem}. Run: npm run check -- --fix`);
      process.exitCode = 1;
    }
  }
}
