/** A position in a file, with lines and columns counted from 1 as editors do. */
export interface SourcePosition {
  readonly file: string;
  readonly line: number;
  readonly column: number;
}

/** Formats a position as `web.yaml:12:5`, which terminals and editors turn into a link. */
export function formatPosition({ file, line, column }: SourcePosition): string {
  return `${file}:${line}:${column}`;
}

/**
 * Returns line and column of a UTF-16 offset.
 * @param firstLine number of the line that `text` begins with.
 */
export function positionOfOffset(
  text: string,
  offset: number,
  firstLine: number,
): Omit<SourcePosition, 'file'> {
  const end = Math.min(offset, text.length);
  let line = firstLine;
  let lineStart = 0;
  for (
    let newline = text.indexOf('\n');
    newline >= 0 && newline < end;
    newline = text.indexOf('\n', newline + 1)
  ) {
    line++;
    lineStart = newline + 1;
  }
  return { line, column: end - lineStart + 1 };
}

/** A part of a YAML file that can be parsed by itself. */
export interface DocumentText {
  readonly text: string;
  /** Number of its first line in the file, from 1. */
  readonly firstLine: number;
  /** The column at which it begins in that line, from 1. */
  readonly firstColumn: number;
}

export function positionInDocument(
  { text, firstLine, firstColumn }: DocumentText,
  offset: number,
): Omit<SourcePosition, 'file'> {
  const { line, column } = positionOfOffset(text, offset, firstLine);
  return { line, column: line === firstLine ? column + firstColumn - 1 : column };
}
