import type { Statement } from './statement.ts';

const escapes: Readonly<Record<string, string>> = {
  a: '\x07',
  b: '\b',
  E: '\x1b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v',
};

/**
 * Splits text as keepalived splits a command or a regex: with quotes and escapes like a shell's, so that `\d` is a `d`.
 * @returns undefined if a quote is not closed
 */
export function splitWords(text: string): readonly string[] | undefined {
  const words: string[] = [];
  let word: string | undefined;
  let openQuote: string | undefined;
  for (const [part, hex, octal, escaped] of `${text} `.matchAll(
    /\\(?:x([\da-fA-F]{1,2})|([0-7]{1,3})|(.))|./gsu,
  )) {
    if (openQuote === undefined && /^\s$/.test(part)) {
      if (word !== undefined) words.push(word);
      word = undefined;
      continue;
    }
    word ??= '';
    if (escaped !== undefined) word += escapes[escaped] ?? escaped;
    else if (part.length > 1 && part.startsWith('\\'))
      word += String.fromCharCode(Number.parseInt(hex ?? octal ?? '', hex === undefined ? 8 : 16));
    else if (part === openQuote) openQuote = undefined;
    else if (openQuote === undefined && /["']/.test(part)) openQuote = part;
    else word += part;
  }
  return openQuote === undefined && word === undefined ? words : undefined;
}

/** Returns the words after the keyword of a line. */
export function splitValues({ text }: Statement): readonly string[] | undefined {
  return splitWords(text.replace(/^\S+\s*/, ''));
}
