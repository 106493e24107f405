/** The part of keepalived's lib/parser.c that works on lines: comments, includes, `@id`, `$NAME`, `~SEQ` and `~LST`. */
import { dirname, isAbsolute, join, resolve } from 'node:path';
import type { SourceFile, SourceFiles } from '../importer.ts';
import {
  behaviourChangeNote,
  notImportedNote,
  quote,
  infoNote,
  sourceError,
  type Note,
  type SourceLocation,
} from '../notes.ts';
import { readRepetition } from './repetition.ts';

export interface Line {
  readonly at: SourceLocation;
  readonly text: string;
}

/** keepalived's own limit. It also ends a parameter that grows with each substitution. */
const maxLineLength = 1024;
/** How deeply includes and parameters may nest. */
const maxDepth = 32;
/**
 * Matches the lines of whose value keepalived reads only the leading digits. A non-ASCII space after those digits is
 * harmless.
 */
const endsWithLeadingInteger =
  /^[ \t]*(?:weight|[ul]threshold|quorum|hysteresis|connect_port|nb_get_retry|rise|fall)[ \t]+\d+\s*$/;
/** These limits count everything that includes and repetitions produce. 100,000 real servers with checkers fit. */
const maxLines = 2_000_000;
const maxCharacters = 128 * 1024 * 1024;
const maxFiles = 50_000;

const parameterPattern = /\$(?:\{([A-Za-z_]\w*)((?:[ \t]+\w+)*)\}|([A-Za-z_]\w*)(?=[ \t,)]|$))/g;

export class Preprocessor {
  readonly notes: Note[] = [];
  readonly #lines: Line[] = [];
  readonly #files: SourceFiles;
  readonly #configId: string;
  /** The values of `$NAME=…`. A definition of several lines is stored as a list. */
  readonly #definitions = new Map<string, string | readonly Line[]>();
  /** The first place of each host ID that a line tests with `@ID`. */
  readonly #testedHostIds = new Map<string, SourceLocation>();
  readonly #openFiles: string[] = [];
  readonly #counts = { lines: 0, characters: 0, files: 0 };

  constructor(files: SourceFiles, configId: string) {
    this.#files = files;
    this.#configId = configId;
  }

  /** Returns the lines that keepalived would parse. @throws LvsError LVS_IMPORT_INVALID */
  run(file: SourceFile): readonly Line[] {
    this.#readFile(file, 0);
    const [at] = this.#testedHostIds.values();
    const id = quote(this.#configId);
    const testedIds = [...this.#testedHostIds.keys()].slice(0, 8).map(quote).join(', ');
    if (at !== undefined) {
      this.notes.push(
        this.#testedHostIds.has(this.#configId)
          ? infoNote(at, `Lines that begin with @ are read for the host ${id}.`)
          : notImportedNote(
              at,
              `The lines for ${testedIds}, because this host is ${id}. Choose one with --config-id.`,
            ),
      );
    }
    return this.#lines;
  }

  #readFile({ name, text }: SourceFile, depth: number): void {
    this.#openFiles.push(resolve(name));
    this.#readLines(splitLines(name, text), depth);
    this.#openFiles.pop();
  }

  #readLines(lines: Iterator<Line>, depth: number): void {
    for (let next = lines.next(); next.done !== true; next = lines.next())
      this.#readLine(next.value, lines, depth);
  }

  /** @param following the rest of the file, which a definition of several lines takes its lines from */
  #readLine(line: Line, following: Iterator<Line>, depth: number): void {
    const { at } = line;
    this.#count(line);
    if (depth > maxDepth)
      throw sourceError(at, `includes or parameters refer to themselves, or are more than ${maxDepth} deep`);
    const text = removeComment(line.text);
    if (text === '') return;
    if (text.length > maxLineLength)
      throw sourceError(at, `keepalived reads at most ${maxLineLength} characters of a line`);
    // Text that was copied from a web page often has no-break spaces.
    const words = line.text.replace(/["#!].*/s, '');
    if (/[^\S \t\v\f]/.test(words) && !endsWithLeadingInteger.test(words)) {
      const message =
        'keepalived misreads this line, which has a space that is not ASCII. It may serve less than the manifests do.';
      this.notes.push(behaviourChangeNote(at, message));
    }
    const readAgain = (rest: string): void => this.#readLine({ at, text: rest }, following, depth + 1);

    const [, negation, id, rest = ''] = /^@(\^?)(\S*)\s*(.*)$/s.exec(text) ?? [];
    if (id !== undefined) {
      if (!this.#testedHostIds.has(id)) this.#testedHostIds.set(id, at);
      if ((id === this.#configId) !== (negation === '^')) readAgain(rest);
      return;
    }
    const [, name, value = ''] = /^\$([A-Za-z_]\w*)=\s*(.*)$/s.exec(text) ?? [];
    if (name !== undefined) {
      this.#definitions.set(
        name,
        value.endsWith('\\') ? this.#readDefinition({ at, text: value }, following) : value,
      );
    } else if (/^~(?:SEQ|LST)/.test(text)) {
      const repetition = readRepetition({
        at,
        text: text.replace(/^[^)]*\)/, (head) => this.#substitute({ at, text: head })),
      });
      for (const values of repetition.rounds) {
        for (const [variable, variableValue] of values) this.#definitions.set(variable, variableValue);
        readAgain(repetition.rest);
      }
    } else this.#expand({ at, text }, readAgain, depth);
  }

  /**
   * Substitutes the parameters of a line, and follows it if it is an `include`. Any other line goes into the result.
   */
  #expand({ at, text }: Line, readAgain: (text: string) => void, depth: number): void {
    const substituted = this.#substitute({ at, text });
    if (substituted !== text) return readAgain(substituted);
    const [, before = '', name = ''] = /^(.*)\$\{?(\w+)\}?$/s.exec(text) ?? [];
    const block = this.#definitions.get(name);
    if (typeof block === 'object') {
      const lines = block.map((line, index) => (index === 0 ? { ...line, text: before + line.text } : line));
      return this.#readLines(lines.values(), depth + 1);
    }
    const [, variant, pattern] = /^include([rmwba]?)\s+"?([^"]+)"?$/.exec(text) ?? [];
    // With `includem`, `includew` and `includea`, a pattern that matches no file is an error.
    if (pattern !== undefined) return this.#include(pattern, /[mwa]/.test(variant ?? ''), at, depth);
    this.#lines.push({ at, text: text.replaceAll('${_HASH}', '#').replaceAll('${_BANG}', '!') });
  }

  #readDefinition(first: Line, following: Iterator<Line>): readonly Line[] {
    const lines: Line[] = [];
    for (
      let line: Line | undefined = first;
      line !== undefined;
      line = following.next().value as Line | undefined
    ) {
      this.#count(line);
      const text = removeComment(line.text);
      if (text.length > 1 || /[^\\]/.test(text)) lines.push({ at: line.at, text: text.replace(/\\$/, '') });
      // An empty line ends the definition, but a line with only a comment does not.
      if (line.text === '' || (text !== '' && !text.endsWith('\\'))) break;
    }
    return lines;
  }

  /** Replaces each parameter once. One that is not defined stays as it is. */
  #substitute({ at, text }: Line): string {
    return text.replaceAll(parameterPattern, (whole, braced?: string, words = '', unbraced?: string) => {
      const name = braced ?? unbraced ?? '';
      const value = this.#definitions.get(name);
      if (value !== undefined) return typeof value === 'string' ? value : whole;
      if (name === '_PWD') return dirname(this.#openFiles.at(-1) ?? '');
      if (name === '_INSTANCE') return this.#configId;
      if (name === '_ENV')
        this.notes.push(
          notImportedNote(at, "${_ENV} stays as it is, because keepalived's environment is not known."),
        );
      if (name !== '_RANDOM') return whole;
      this.notes.push(behaviourChangeNote(at, '${_RANDOM} is replaced by its lowest value.'));
      return /\d+/.exec(String(words))?.[0] ?? '0';
    });
  }

  #include(pattern: string, mustMatch: boolean, at: SourceLocation, depth: number): void {
    // glob(3), which keepalived uses, has neither ranges in braces nor `**`. They are rejected because they could
    // expand without bounds.
    if (/\{[^}]*\w\.\.[\w-]|\*\*/.test(pattern) || pattern.split(',').length > 12)
      throw sourceError(at, `the pattern ${quote(pattern)} is not supported; list the files`);
    const folder = isAbsolute(pattern) ? '' : dirname(at.file);
    const paths = /[*?[{]/.test(pattern) ? this.#files.glob(pattern, folder || '.') : [pattern];
    if (paths.length === 0 && mustMatch) throw sourceError(at, `no file matches ${quote(pattern)}`);
    if (paths.length === 0)
      this.notes.push(notImportedNote(at, `include ${quote(pattern)} matches no file on this host.`));
    for (const name of paths.map((path) => join(folder, path))) {
      if (++this.#counts.files > maxFiles) throw sourceError(at, `more than ${maxFiles} files are included`);
      if (this.#openFiles.includes(resolve(name)))
        throw sourceError(at, `the includes form a loop: ${name} is already being read`);
      const file = this.#files.read(name);
      if (!file.ok) throw sourceError(at, `cannot include ${name}: ${file.message}`);
      this.#readFile({ name, text: file.text }, depth + 1);
    }
  }

  #count({ at, text }: Line): void {
    this.#counts.characters += text.length;
    if (++this.#counts.lines > maxLines || this.#counts.characters > maxCharacters)
      throw sourceError(
        at,
        `the configuration expands to more than ${maxLines} lines or 128 MiB; import it in parts`,
      );
  }
}

function* splitLines(file: string, text: string): Generator<Line> {
  for (let start = 0, line = 1; start < text.length; line++) {
    const found = text.indexOf('\n', start);
    const end = found < 0 ? text.length : found;
    yield { at: { file, line }, text: text.slice(start, end) };
    start = end + 1;
  }
}

/** `#` and `!` begin a comment anywhere, unless they are in double quotes or follow a backslash. */
function removeComment(text: string): string {
  for (const { 0: part, index } of text.matchAll(/\\.|"[^"]*"|[#!]/g))
    if (part.length === 1) return text.slice(0, index).trim();
  return text.trim();
}
