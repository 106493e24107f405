/** Control characters, line separators, and the marks that reorder text from right to left. */
const unprintable = /[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}]/gu;

/** Makes a user's text safe for one line of a terminal. White space becomes a blank, and the rest an escape. */
export function printable(text: string): string {
  return text.replaceAll(unprintable, (character) =>
    /\s/.test(character) ? ' ' : escapeCharacter(character),
  );
}

/** Makes text of several lines safe for a terminal. */
export function printableLines(text: string): string {
  return text.replaceAll(unprintable, (character) => (character === '\n' ? character : printable(character)));
}

/** Formats one JSON document. `JSON.stringify` alone leaves some characters that a terminal obeys. */
export function formatPrintableJson(value: unknown, indent?: number): string {
  return JSON.stringify(value, undefined, indent).replaceAll(unprintable, (character) =>
    character === '\n' ? character : escapeCharacter(character),
  );
}

function escapeCharacter(character: string): string {
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
}
