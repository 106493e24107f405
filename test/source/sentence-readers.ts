import type { SourceText } from './source-text.ts';

const sentence = String.raw`\b(?:message|hint|detail|advice|complaint|problem|explanation|sentence|\w+Message)`;
const readings = new RegExp(
  [
    String.raw`${sentence}\)?\s*\??\.(?:includes|startsWith|endsWith|indexOf|search|match|matchAll)\(`,
    String.raw`\.(?:test|exec)\([\w.?]*${sentence}\)`,
    // The insides of literals are blanks, so this is a comparison with a text of some length.
    String.raw`${sentence} [!=]== ['"\x60] {12}`,
  ].join('|'),
  'g',
);

/** Counts the places that search a text for people. Better wording would change what they do. */
export function countSentenceReaders({ code }: SourceText): number {
  return code.match(readings)?.length ?? 0;
}
