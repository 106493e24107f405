/** What the demo prints, and the count of unexpected results. */

const hasColor = process.env['DEMO_COLOR'] === '1';
const start = performance.now();
let mismatches = 0;

export function chapter(title: string): void {
  const seconds = ((performance.now() - start) / 1000).toFixed(0).padStart(3);
  console.log(
    `\n${paint('1;36', `── ${title} `)}${paint('2', `${'─'.repeat(Math.max(3, 70 - title.length))} ${seconds} s`)}`,
  );
}

export function say(text = ''): void {
  console.log(text.replaceAll(/^(?=.)/gm, '  '));
}

/** Rows appear as they are measured, so the widths of the columns are fixed. */
export function showRow(widths: readonly number[], ...cells: readonly (string | number)[]): void {
  console.log(indent(cells.map((cell, index) => String(cell).padEnd(widths[index] ?? 0)).join('')));
}

/** Output of a command, with the command above it. */
export function showCommand(command: string, output: string): void {
  console.log(paint('1', `  $ ${command}`));
  console.log(indent(output.trimEnd()));
}

/** Says what was just measured. An unexpected result makes the demo fail. */
export function observe(statement: string, isExpected: boolean): void {
  if (!isExpected) mismatches++;
  console.log(`  ${isExpected ? paint('32', statement) : paint('1;31', `UNEXPECTED: ${statement}`)}`);
}

/** @returns how many results were unexpected */
export function countMismatches(): number {
  return mismatches;
}

function indent(text: string): string {
  return text.replaceAll(/^(?=.)/gm, '    ');
}

function paint(code: string, text: string): string {
  return hasColor ? `\u001B[${code}m${text}\u001B[0m` : text;
}
