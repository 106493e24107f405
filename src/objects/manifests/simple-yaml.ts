/**
 * A fast parser for the YAML that nearly all manifests are written in: block mappings and lists, brackets on one line,
 * scalars on one line, comments, and JSON. The library `yaml` builds two trees with positions, and takes many times as
 * long.
 *
 * This parser reports no mistakes. It gives up on anything that is wrong, deserves a warning or is merely unusual, and
 * the library then parses the text. So it may accept only text for which the library returns the same value.
 *
 * With the library alone, parsing takes half of the time of the command `validate`.
 */

const maxDepth = 32;
/** YAML limits a key to 1,024 characters. */
const maxKeyLength = 512;

/**
 * Matches tabs, carriage returns, control characters, non-ASCII spaces and most non-alphabetic scripts. Text with one
 * of them is left to the library.
 */
const unusualCharacter = /[^\n -~\u00a1-\u167f\u2010-\u2027]/;
const documentMarker = /---(?: +(?:#.*)?)?\n/y;
const quoted = /"[^"\\\n]*"|'[^'\n]*'/y;
const plainKey = /[A-Za-z][\w./-]*/y;
const plainInBlock = /[\w/](?:[^\n:#]|:(?=[^ \n#])){0,1000}/y;
const plainInBrackets = /[\w/](?:[^\n:#,[\]{}]|:(?=:?\w)){0,1000}/y;
const decimal = /^(?:0|[1-9]\d{0,14})(?:\.\d{1,15})?$/;
/** Words that YAML 1.2 or kubectl's YAML 1.1 may not take for text. */
const specialWord = /^(?:[yn]|yes|no|on|off|true|false|null)$/i;

const notSimpleError = new Error('the text is not simple');

/** Returns the mapping that is the only document of the text, or undefined if the library has to parse it. */
export function parseSimpleYaml(text: string): Record<string, unknown> | undefined {
  if (unusualCharacter.test(text)) return undefined;
  try {
    return new SimpleParser(text).parseDocument();
  } catch (error) {
    if (error === notSimpleError) return undefined;
    throw error;
  }
}

class SimpleParser {
  readonly #text: string;
  #offset = 0;
  /** The column of the next entry of a block, or -1 at the end of the text. */
  #indent = 0;
  #allowsMultilineBrackets = false;

  constructor(text: string) {
    this.#text = text;
  }

  parseDocument(): Record<string, unknown> {
    this.#take(documentMarker);
    this.#findContent();
    let value: Record<string, unknown>;
    if (this.#next === '{') {
      // Only at the root is the indentation of the following lines free.
      this.#allowsMultilineBrackets = this.#indent === 0;
      value = this.#bracedMapping(0);
      this.#endLine();
    } else value = this.#blockMapping(0);
    if (this.#indent !== -1) throw notSimpleError;
    return value;
  }

  get #next(): string {
    return this.#text.charAt(this.#offset);
  }

  get #isAtDash(): boolean {
    return this.#text.startsWith('- ', this.#offset);
  }

  get #isAtLineEnd(): boolean {
    const next = this.#next;
    return next === '\n' || next === '' || (next === '#' && this.#text[this.#offset - 1] === ' ');
  }

  #blockMapping(depth: number): Record<string, unknown> {
    if (depth > maxDepth) throw notSimpleError;
    const indent = this.#indent;
    const mapping: Record<string, unknown> = {};
    do {
      const key = this.#key();
      if (key === undefined || Object.hasOwn(mapping, key)) throw notSimpleError;
      this.#skipSpaces();
      mapping[key] = this.#isAtLineEnd ? this.#blockBelow(indent, depth + 1) : this.#restOfLine(depth + 1);
    } while (this.#indent === indent);
    // A line that is indented further continues a scalar, or is a mistake.
    if (this.#indent > indent) throw notSimpleError;
    return mapping;
  }

  /** Parses the value of a key that ends its line. A list may have the indentation of its key. */
  #blockBelow(keyIndent: number, depth: number): unknown {
    this.#endLine();
    if (this.#indent >= keyIndent && this.#isAtDash) return this.#blockList(depth);
    return this.#indent > keyIndent ? this.#blockMapping(depth) : null;
  }

  #blockList(depth: number): unknown[] {
    const indent = this.#indent;
    const list: unknown[] = [];
    do {
      const dash = this.#offset++;
      this.#skipSpaces();
      const start = this.#offset;
      const isMapping = this.#key() !== undefined;
      this.#offset = start;
      this.#indent = indent + start - dash;
      list.push(isMapping ? this.#blockMapping(depth + 1) : this.#restOfLine(depth + 1));
    } while (this.#indent === indent && this.#isAtDash);
    if (this.#indent > indent) throw notSimpleError;
    return list;
  }

  #restOfLine(depth: number): unknown {
    const value = this.#value(plainInBlock, depth);
    this.#endLine();
    return value;
  }

  #value(plain: RegExp, depth: number): unknown {
    if (depth > maxDepth) throw notSimpleError;
    const next = this.#next;
    if (next === '{') return this.#bracedMapping(depth);
    if (next === '[') return this.#bracketedList(depth);
    const isQuoted = next === '"' || next === "'";
    const source = this.#take(isQuoted ? quoted : plain);
    if (source === undefined) throw notSimpleError;
    return isQuoted ? source.slice(1, -1) : resolvePlain(source.trimEnd());
  }

  #bracedMapping(depth: number): Record<string, unknown> {
    const mapping: Record<string, unknown> = {};
    for (let hasEntry = this.#startEntry('}'); hasEntry; hasEntry = this.#endEntry('}')) {
      const key = this.#key(true);
      if (key === undefined || Object.hasOwn(mapping, key)) throw notSimpleError;
      this.#skipSpaces();
      mapping[key] = this.#value(plainInBrackets, depth + 1);
    }
    return mapping;
  }

  #bracketedList(depth: number): unknown[] {
    const list: unknown[] = [];
    for (let hasEntry = this.#startEntry(']'); hasEntry; hasEntry = this.#endEntry(']'))
      list.push(this.#value(plainInBrackets, depth + 1));
    return list;
  }

  /** Consumes an opening bracket or a comma. @returns whether an entry follows, and not the closing bracket */
  #startEntry(closing: string): boolean {
    this.#offset++;
    this.#skipInBrackets();
    if (this.#next !== closing) return true;
    this.#offset++;
    return false;
  }

  /** Consumes the comma or closing bracket after an entry. @returns whether another entry follows */
  #endEntry(closing: string): boolean {
    this.#skipInBrackets();
    if (this.#next === ',') return this.#startEntry(closing);
    if (this.#next !== closing) throw notSimpleError;
    this.#offset++;
    return false;
  }

  /** Consumes a key and its colon. As in JSON, a quoted key in brackets needs no space after the colon. */
  #key(isInBrackets = false): string | undefined {
    const isQuoted = this.#next === '"' || this.#next === "'";
    const source = this.#take(isQuoted ? quoted : plainKey);
    if (source === undefined || this.#text[this.#offset++] !== ':') return undefined;
    if (this.#next !== ' ' && !this.#isAtLineEnd && !(isQuoted && isInBrackets)) return undefined;
    const key = isQuoted ? source.slice(1, -1) : source;
    if (key.length > maxKeyLength || (isQuoted ? key === '__proto__' : specialWord.test(key)))
      throw notSimpleError;
    return key;
  }

  #endLine(): void {
    this.#skipSpaces();
    if (!this.#isAtLineEnd) throw notSimpleError;
    this.#skipLine();
    this.#findContent();
  }

  /** Moves from the beginning of a line to the next character that is neither a space nor in a comment. */
  #findContent(): void {
    for (;;) {
      const start = this.#offset;
      this.#skipSpaces();
      const next = this.#next;
      this.#indent = next === '' ? -1 : this.#offset - start;
      if (next !== '\n' && next !== '#') return;
      this.#skipLine();
    }
  }

  #skipLine(): void {
    this.#offset = this.#text.indexOf('\n', this.#offset) + 1 || this.#text.length;
  }

  #skipSpaces(): void {
    while (this.#next === ' ') this.#offset++;
  }

  #skipInBrackets(): void {
    while (this.#next === ' ' || (this.#allowsMultilineBrackets && this.#next === '\n')) this.#offset++;
  }

  #take(sticky: RegExp): string | undefined {
    const start = this.#offset;
    sticky.lastIndex = start;
    if (!sticky.test(this.#text)) return undefined;
    this.#offset = sticky.lastIndex;
    return this.#text.slice(start, this.#offset);
  }
}

function resolvePlain(source: string): unknown {
  if (source === 'true') return true;
  if (source === 'false') return false;
  if (source === 'null') return null;
  if (decimal.test(source)) return Number(source);
  // Any other number may be octal, or mean something else to kubectl.
  if (specialWord.test(source) || !Number.isNaN(Number(source.replaceAll('_', '')))) throw notSimpleError;
  return source;
}
