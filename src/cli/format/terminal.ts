/** Adapts what a command prints for a user to the terminal. */
import { styleText } from 'node:util';
import { printableLines } from '#overview';
import type { CommandIo } from '../command.ts';
import { wrapText } from '../fold-text.ts';

/** Moves the cursor to the top left corner, and clears the screen. */
const clearScreen = '\u001B[H\u001B[2J';

/** Severities at the start of a line or after a position, and states in a column of their own. */
const colours = [
  ['red', /^(?:ERROR \w+|error(?= {2}))|NOT (?:READY|RUNNING)|(?<= {2})(?:Down|NotReady)(?= {2}|$)/gm],
  [
    'yellow',
    /^(?:WARNING \w+|warning(?= {2}))|(?<=: )warning(?=: )|(?<= {2})(?:Degraded|Draining)(?= {2}|$)/gm,
  ],
  ['green', /^ok(?= {2})|(?<= {2})(?:Ready|Serving|Up)(?= {2}|$)/gm],
] as const;

/**
 * Escapes control characters, which can only come from users' text. On a terminal, also wraps lines and adds colour.
 * @param printsData whether the standard output is data, such as JSON, which must stay unchanged
 */
export function adaptToTerminal(io: CommandIo, { printsData }: { readonly printsData: boolean }): CommandIo {
  const { isTerminal, columns = Infinity, env } = io;
  const hasColour = isTerminal && (env['NO_COLOR'] ?? '') === '' && env['TERM'] !== 'dumb';
  const show = (text: string): string => {
    const fitted = printableLines(text).replaceAll(/^.+$/gm, (line) => wrapLine(line, columns));
    return hasColour ? highlight(fitted) : fitted;
  };
  return {
    ...io,
    out: (text) => io.out(printsData ? text : show(text)),
    err: (text) => io.err(printableLines(text)),
    clear: () => io.out(clearScreen),
  };
}

/**
 * Continues a long line below, indented. The part that fits keeps its spacing, so that the first columns of a table
 * align.
 */
function wrapLine(line: string, columns: number): string {
  const cut = line.lastIndexOf(' ', columns);
  const head = line.slice(0, Math.max(0, cut)).trimEnd();
  if (line.length <= columns || head === '') return line;
  const indent = ' '.repeat(Math.min(line.search(/\S/) + 4, columns / 2));
  return `${head}\n${wrapText(line.slice(cut).trim(), indent, columns)}`;
}

function highlight(text: string): string {
  return colours.reduce(
    (coloured, [colour, words]) =>
      coloured.replaceAll(words, (word) => styleText(colour, word, { validateStream: false })),
    text,
  );
}
