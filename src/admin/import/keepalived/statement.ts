import { tryParseIpAddress, type IpAddress } from '#base';
import {
  behaviourChangeNote,
  notImportedNote,
  quote,
  infoNote,
  sourceError,
  type Note,
  type SourceLocation,
} from '../notes.ts';
import type { Line } from './preprocessor.ts';

/** Converts the words after a keyword, or returns undefined if keepalived would ignore them. */
export type ValueReader<Value> = (words: readonly string[], statement: Statement) => Value | undefined;

/**
 * A keyword of keepalived.conf with its values and its block. Statements remember whether they were read, so that the
 * importer can give the user a note about each one that it has not understood.
 */
export class Statement {
  readonly at: SourceLocation;
  /** The line without its braces. */
  readonly text: string;
  readonly keyword: string;
  readonly words: readonly string[];
  readonly parent: Statement | undefined;
  /** Undefined without braces. */
  children: Statement[] | undefined;
  state: 'unread' | 'read' | 'skipped' = 'unread';
  readonly notes: Note[] = [];

  constructor({ at, text }: Line, parent?: Statement) {
    const [keyword = '', ...words] = Array.from(
      text.matchAll(/"([^"]*)"|[^\s"]+/g),
      ([word, quoted]) => quoted ?? word,
    );
    this.at = at;
    this.parent = parent;
    this.text = text;
    this.keyword = keyword;
    this.words = words.map((word) => word.replaceAll(/\\([#!])/g, '$1'));
  }

  /** Returns the statements of the block that have one of the keywords, and marks them as read. */
  readAll(...keywords: readonly string[]): readonly Statement[] {
    const found = (this.children ?? []).filter(({ keyword }) => keywords.includes(keyword));
    for (const child of found) if (child.state === 'unread') child.state = 'read';
    return found;
  }

  /** Like `readAll`, for keywords that need a block. @throws LvsError LVS_IMPORT_INVALID */
  readBlocks(...keywords: readonly string[]): readonly Statement[] {
    const found = this.readAll(...keywords);
    const withoutBlock = found.find(({ children }) => children === undefined);
    if (withoutBlock !== undefined)
      throw sourceError(withoutBlock.at, `${withoutBlock.keyword} must be followed by "{"`);
    return found;
  }

  /** Returns the lines of the blocks that list values instead of keywords. */
  readEntries(...keywords: readonly string[]): readonly Statement[] {
    const entries = this.readBlocks(...keywords).flatMap(({ children = [] }) => children);
    for (const entry of entries) if (entry.state === 'unread') entry.state = 'read';
    return entries;
  }

  /** Returns the last valid value of a keyword or its aliases. keepalived logs an invalid one, and goes on. */
  readValue<Value>(keywords: string | readonly string[], read: ValueReader<Value>): Value | undefined {
    let last: Value | undefined;
    for (const child of this.readAll(...[keywords].flat())) {
      const value = read(child.words, child);
      if (value !== undefined) last = value;
      else child.skipLikeKeepalived(`${child.keyword} ${quote(child.words.join(' '))} is not valid`);
    }
    return last;
  }

  /** Leaves the statement out, with all of its block, and records a note about that. */
  skipWithNote(
    message: string,
    makeNote: (at: SourceLocation, message: string) => Note = notImportedNote,
  ): undefined {
    if (this.state !== 'skipped') this.notes.push(makeNote(this.at, message));
    this.state = 'skipped';
    return undefined;
  }

  /**
   * Leaves out a statement that keepalived ignores too, so its note only informs.
   * @param why the first half of a sentence
   */
  skipLikeKeepalived(why: string): undefined {
    return this.skipWithNote(`${why}, so keepalived ignores it too.`, infoNote);
  }

  /**
   * Parses an address of this statement. A prefix length or range after it is ignored, as by keepalived.
   * @throws LvsError LVS_IMPORT_INVALID
   */
  address(word = ''): IpAddress {
    const ip = tryParseIpAddress(word.replace(/[-/].*/, ''));
    if (ip === undefined) throw sourceError(this.at, `${quote(word)} is not an IP address`);
    return ip;
  }

  /**
   * Parses a port of this statement.
   * @returns 0 if there is none
   * @throws LvsError LVS_IMPORT_INVALID
   */
  port(word = '0'): number {
    const port = integer(0, 65535)([word], this);
    if (port === undefined) throw sourceError(this.at, `${quote(word)} is not a port from 0 to 65535`);
    return port;
  }
}

export const text: ValueReader<string> = ([word]) => word;

export const boolean: ValueReader<boolean> = ([word = 'on']) =>
  /^(?:on|true|yes)$/.test(word) || (/^(?:off|false|no)$/.test(word) ? false : undefined);

export function integer(min: number, max = 2 ** 32 - 1): ValueReader<number> {
  return ([word = '']) =>
    /^\+?\d+$/.test(word) && Number(word) >= min && Number(word) <= max ? Number(word) : undefined;
}

/**
 * Reads an integer and ignores what follows its digits, as in `weight 5;`. For some keywords, keepalived only warns of
 * such a suffix.
 */
export function integerIgnoringSuffix(min: number, max?: number): ValueReader<number> {
  return ([word = ''], line) => integer(min, max)([/^\+?\d+/.exec(word)?.[0] ?? ''], line);
}

export const seconds: ValueReader<number> = ([word = ''], { at, keyword, notes }) => {
  const [, number, unit] = /^(\d*\.?\d+)(s|;|)$/.exec(word) ?? [];
  if (!(Number(number) > 0)) return undefined;
  // With a suffix, as in `5s` or `5;`, keepalived logs an error, but then uses the digits at the wrong scale.
  if (unit !== '')
    notes.push(
      behaviourChangeNote(at, `${keyword} ${quote(word)} is read as ${number} s. keepalived misreads it.`),
    );
  return Number(number);
};

const maxNesting = 16;

/** Returns a statement with the whole file as its block. @throws LvsError LVS_IMPORT_INVALID */
export function parseStatements(lines: readonly Line[], file: string): Statement {
  const root = new Statement({ at: { file, line: 1 }, text: '' });
  root.children = [];
  const openBlocks = [root];
  for (const { at, text: line } of lines) {
    if (/\{[{%]|<%/.test(line.replaceAll(/"(?:[^"\\]|\\.)*"/g, '')))
      throw sourceError(at, 'this line is a template; render it first, or import the file from a director');
    for (const [part] of line.matchAll(/[{}]|(?:"(?:[^"\\]|\\.)*"|\\"|\$\{[^{}]*\}|[^{}"])+|"/g)) {
      const siblings = openBlocks.at(-1)?.children ?? [];
      if (part === '"') throw sourceError(at, 'a quote is not closed');
      if (part === '{') {
        const owner = siblings.at(-1);
        if (owner === undefined || owner.children !== undefined)
          throw sourceError(at, '"{" does not follow a keyword');
        if (openBlocks.length > maxNesting) throw sourceError(at, `blocks are more than ${maxNesting} deep`);
        owner.children = [];
        openBlocks.push(owner);
      } else if (part === '}') {
        if (openBlocks.pop() === root) throw sourceError(at, '"}" closes no block');
      } else if (part.trim() !== '')
        siblings.push(new Statement({ at, text: part.trim() }, openBlocks.at(-1)));
    }
  }
  const unclosed = openBlocks.at(-1) ?? root;
  if (unclosed !== root)
    throw sourceError(unclosed.at, `the block of ${quote(unclosed.keyword)} lacks its "}"`);
  return root;
}
