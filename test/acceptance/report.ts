/** Turns steps into the rows of a Markdown table. */

/** The cluster or the flags do not allow a step. */
export class NotRun extends Error {}

export interface Step<State> {
  readonly name: string;
  readonly run: (state: State) => Promise<string>;
  /** Whether the later steps cannot run if it fails. */
  readonly isNeeded?: boolean;
}

export type Row = readonly [step: string, result: 'passed' | 'failed' | 'not run', details: string];

export const tableHead = '| step | result | details |\n|---|---|---|';

export function formatRow(row: Row): string {
  return `| ${row.map((cell) => cell.replaceAll(/\s+/g, ' ').replaceAll('|', '\\|')).join(' | ')} |`;
}

export async function runStep<State>({ name, run }: Step<State>, state: State): Promise<Row> {
  try {
    return [name, 'passed', await run(state)];
  } catch (error) {
    return [name, error instanceof NotRun ? 'not run' : 'failed', (error as Error).message];
  }
}

export async function* runSteps<State>(
  steps: readonly Step<State>[],
  state: State,
  signal: AbortSignal,
): AsyncGenerator<Row> {
  let obstacle: string | undefined;
  for (const step of steps) {
    const row = obstacle === undefined && !signal.aborted ? await runStep(step, state) : undefined;
    if (signal.aborted) obstacle = 'The run was interrupted.';
    yield obstacle === undefined ? row : [step.name, 'not run', obstacle];
    if (step.isNeeded && row?.[1] === 'failed') obstacle = `It needs the step "${step.name}".`;
  }
}
