/** Columns of printed text. */
export const pageWidth = 100;

/**
 * Wraps text between words.
 * @param prefix precedes the text; the following lines are indented by its length.
 */
export function wrapText(text: string, prefix = '', width = pageWidth): string {
  const indent = ' '.repeat(prefix.length);
  const lines: string[] = [];
  let line = prefix;
  let isLineStart = true;
  for (const word of text.split(/\s+/)) {
    if (!isLineStart && line.length + 1 + word.length > width) {
      lines.push(line);
      line = indent;
      isLineStart = true;
    }
    line += isLineStart ? word : ` ${word}`;
    isLineStart = false;
  }
  return [...lines, line].map((row) => row.trimEnd()).join('\n');
}
