/** Control characters, line separators, and the marks that reorder text from right to left. */
const unprintable = /[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}]/gu;

/** Makes a user's text safe for one line of a terminal. White space becomes a blank, and the rest an escape. */
export function printable(text: string): string {
  return text.replaceAll(unprintable, (letter) => (/\s/.test(letter) ? ' ' : escapeLetter(letter)));
}

/** Makes text of several lines safe for a terminal. */
export function printableLines(text: string): string {
  return text.replaceAll(unprintable, (letter) => (letter === '\n' ? letter : printable(letter)));
}

/** Formats one JSON document. `JSON.stringify` alone leaves some characters that a terminal obeys. */
export function formatPrintableJson(value: unknown, indent?: number): string {
  return JSON.stringify(value, undefined, indent).replaceAll(unprintable, (letter) =>
    letter === '\n' ? letter : escapeLetter(letter),
  );
}

function escapeLetter(letter: string): string {
  return `\\u${letter.charCodeAt(0).toString(16).padStart(4, '0')}`;
}
