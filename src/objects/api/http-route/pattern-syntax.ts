/** Parses the regular expressions of routes: the part of RE2's syntax that means the same in HAProxy's PCRE2. */

/** A set of bytes, with one bit for each. */
export type ByteSet = bigint;

export type PatternNode =
  | { readonly kind: 'byte'; readonly set: ByteSet }
  | { readonly kind: 'start' | 'end' }
  | {
      readonly kind: 'group';
      readonly alternatives: readonly (readonly PatternNode[])[];
      /** The number of a capturing group, counted from 1. Undefined if the group does not capture. */
      readonly number?: number;
    }
  | {
      readonly kind: 'repeat';
      readonly item: PatternNode;
      readonly min: number;
      readonly max: number;
      readonly isLazy: boolean;
    };

/** The message continues a sentence about the pattern, such as `has a "(" without ")"`. */
export class PatternError extends Error {}

export const anyByte: ByteSet = (1n << 256n) - 1n;
/** The highest number in a quantifier such as `{0,8}`. */
const maxCount = 255;
const maxDepth = 16;

function range(first: string, last = first): ByteSet {
  return (2n << BigInt(last.charCodeAt(0))) - (1n << BigInt(first.charCodeAt(0)));
}

const [digits, upperCase, lowerCase] = [range('0', '9'), range('A', 'Z'), range('a', 'z')];
const namedClasses: Readonly<Record<string, ByteSet>> = {
  d: digits,
  w: digits | upperCase | lowerCase | range('_'),
  s: range('\t', '\n') | range('\f', '\r') | range(' '),
};

/** @throws PatternError */
export function parsePattern(pattern: string): PatternNode {
  if (/[^ -~]/.test(pattern)) throw new PatternError('may have only printable ASCII characters');
  return new PatternParser(pattern).parse();
}

class PatternParser {
  #rest: string;
  #groupCount = 0;
  readonly #ignoresCase: boolean;

  constructor(pattern: string) {
    this.#rest = pattern;
    this.#ignoresCase = this.#consume(/^\^?\(\?i\)/) !== undefined;
  }

  parse(): PatternNode {
    const whole = this.#parseAlternatives(0);
    if (this.#rest !== '') throw new PatternError('has a ")" without "("');
    return whole;
  }

  #parseAlternatives(depth: number): PatternNode & { kind: 'group' } {
    if (depth > maxDepth) throw new PatternError(`nests more than ${maxDepth} groups`);
    const alternatives: PatternNode[][] = [];
    do {
      const sequence: PatternNode[] = [];
      while (/^[^|)]/.test(this.#rest)) sequence.push(this.#parseQuantifier(this.#parseAtom(depth)));
      alternatives.push(sequence);
    } while (this.#consume(/^\|/));
    return { kind: 'group', alternatives };
  }

  #parseAtom(depth: number): PatternNode {
    const [groupOpener] = this.#consume(/^\((?:\?:|\?P?<\w+>|(?!\?))/) ?? [];
    if (groupOpener !== undefined) {
      const capture = groupOpener !== '(?:' && { number: ++this.#groupCount };
      const group = this.#parseAlternatives(depth + 1);
      if (!this.#consume(/^\)/)) throw new PatternError('has a "(" without ")"');
      return { ...group, ...capture };
    }
    if (this.#rest.startsWith('('))
      throw new PatternError(
        `has "${this.#rest.slice(0, 3)}": there is no lookaround, and no flag but a leading (?i)`,
      );
    if (/^[*+?{]/.test(this.#rest))
      throw new PatternError(
        `has a misplaced "${this.#rest[0]}"; write ".*" for any text, or escape it with "\\"`,
      );
    if (this.#consume(/^\^/)) return { kind: 'start' };
    if (this.#consume(/^\$/)) return { kind: 'end' };
    if (this.#consume(/^\./)) return { kind: 'byte', set: anyByte };
    if (this.#consume(/^\[/)) return { kind: 'byte', set: this.#parseClass() };
    return { kind: 'byte', set: this.#parseNamedClass() ?? this.#foldCase(range(this.#parseCharacter())) };
  }

  #parseQuantifier(item: PatternNode): PatternNode {
    if (item.kind === 'start' || item.kind === 'end') return item;
    // A pattern must match the whole value, so a lazy quantifier changes only what groups capture.
    const found = this.#consume(/^(?:([*+?])|\{(\d+)(,(\d*))?\})(\?)?/);
    if (found === undefined) return item;
    const [, sign, minText, comma, maxText, lazy] = found;
    const min = Number(minText ?? sign === '+');
    const max =
      sign === '?' ? 1 : sign !== undefined || maxText === '' ? Infinity : Number(comma ? maxText : minText);
    if (max === 0 || min > max || (max === Infinity ? min : max) > maxCount)
      throw new PatternError(
        `has the count ${found[0]}; counts must ascend, and end between 1 and ${maxCount}`,
      );
    // Each repetition of a group takes stack space in PCRE2. A long value would exhaust the stack, and then fail to
    // match.
    if (max === Infinity && item.kind !== 'byte')
      throw new PatternError(
        'repeats a group without a limit; write a count such as {0,8}, or repeat a class',
      );
    return { kind: 'repeat', item, min, max, isLazy: lazy !== undefined };
  }

  #parseClass(): ByteSet {
    const isNegated = this.#consume(/^\^/) !== undefined;
    let set = 0n;
    do {
      if (this.#rest.startsWith('[:'))
        throw new PatternError('has a POSIX class; write ranges such as [a-z]');
      set |= this.#parseNamedClass() ?? this.#foldCase(this.#parseRange());
    } while (!this.#consume(/^\]/));
    if (isNegated && set === anyByte) throw new PatternError('has a class that matches nothing');
    return isNegated ? anyByte ^ set : set;
  }

  #parseRange(): ByteSet {
    const first = this.#parseCharacter();
    const last = this.#consume(/^-(?!\])/) ? this.#parseCharacter() : first;
    if (last < first) throw new PatternError(`has the range ${first}-${last}, which descends`);
    return range(first, last);
  }

  #parseNamedClass(): ByteSet | undefined {
    const [, letter = ''] = this.#consume(/^\\([dwsDWS])/) ?? [];
    const set = namedClasses[letter.toLowerCase()];
    return set === undefined || letter in namedClasses ? set : anyByte ^ set;
  }

  #parseCharacter(): string {
    const found = this.#consume(/^(?:\\x([0-7][0-9A-Fa-f])|\\([^A-Za-z0-9])|[^\\])/);
    if (found === undefined)
      throw new PatternError(
        this.#rest === ''
          ? 'has a "[" without "]"'
          : `has "${this.#rest.slice(0, 2)}"; a backslash goes only before punctuation, d, w, s, D, W, S, or x00 to x7F`,
      );
    const [matchedText, code, escaped] = found;
    return code === undefined ? (escaped ?? matchedText) : String.fromCharCode(Number.parseInt(code, 16));
  }

  #foldCase(set: ByteSet): ByteSet {
    return this.#ignoresCase ? set | ((set & upperCase) << 32n) | ((set & lowerCase) >> 32n) : set;
  }

  #consume(token: RegExp): RegExpExecArray | undefined {
    const found = token.exec(this.#rest) ?? undefined;
    this.#rest = this.#rest.slice(found?.[0].length ?? 0);
    return found;
  }
}
