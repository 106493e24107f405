import path from 'node:path';
import { bootLab, describeLabResult } from '../../test/lab/kernel.ts';
import { fastStarts, prepareFastStarts } from '../../test/runner/fast-starts.ts';
import { buildProduct } from '../../tools/build.ts';
import { formatTable } from '../weights/table.ts';
import type { clientKinds } from './application.ts';
import type { Figures } from './figures.ts';
import { situations, type SituationName } from './situations.ts';

interface Row extends Figures {
  readonly name: SituationName;
  readonly connections: keyof typeof clientKinds;
  readonly contender: 'random' | 'defaults' | 'README';
}

interface EverydayOptions {
  /** The situations to run. @default all */
  readonly aspect?: readonly string[];
  readonly product?: string;
  readonly json?: boolean;
}

/** Boots a lab for each situation. @returns the report */
export async function benchmarkEveryday({ aspect, product, json }: EverydayOptions): Promise<string> {
  const known = Object.keys(situations);
  const unknown = aspect?.find((name) => !known.includes(name));
  if (unknown !== undefined)
    throw new Error(`There is no aspect "${unknown}" of everyday: ${known.join(', ')}.`);
  const built = await buildProduct();
  await prepareFastStarts(built);
  const { file } = await buildProduct({
    entry: 'bench/everyday/program.ts',
    outfile: 'build/bench/everyday.mjs',
  });
  const rows: Row[] = [];
  for (const name of aspect ?? known) {
    console.error(name);
    const program = path.resolve(product ?? built.file);
    let output = '';
    const ended = await bootLab(
      { argv: [process.execPath, file, name, program], env: { ...fastStarts.lab } },
      {
        hasOwnTime: true,
        prefaults: true,
        longestSilenceMs: 15 * 60_000,
        onStdout: (text) => (output += text),
      },
    );
    if (ended.outcome !== 'exited' || ended.code !== 0)
      throw new Error(`${name}: the program ${describeLabResult(ended)}.`);
    rows.push(...(JSON.parse(output) as Row[]));
  }
  return json === true ? JSON.stringify(rows, undefined, 2) : formatRows(rows);
}

function formatRows(rows: readonly Row[]): string {
  const percent = (part?: number): string => (part === undefined ? '' : `${(100 * part).toFixed(1)} %`);
  return formatTable(
    [
      'event',
      'connections',
      'through',
      'p99',
      'failed',
      'peak of a new pod',
      'failed after checks',
      'missed targets',
    ],
    rows.map((row) => [
      row.name,
      row.connections,
      row.contender,
      `${row.p99Ms} ms (${(row.p99Ms / findRival(rows, row, 'random').p99Ms).toFixed(2)})`,
      percent(row.failed),
      row.connections === 'short' ? (row.peak?.toFixed(2) ?? '') : '',
      percent(row.failedLate),
      row.contender === 'random' ? '' : listMisses(rows, row).join(', '),
    ]),
  );
}

function findRival(rows: readonly Row[], row: Row, contender: Row['contender']): Row {
  const isBeside = ({ name, connections }: Row): boolean =>
    name === row.name && connections === row.connections;
  return rows.find((other) => isBeside(other) && other.contender === contender) ?? row;
}

function listMisses(rows: readonly Row[], row: Row): readonly string[] {
  const { p99Ms, failed, peak = 0, failedLate = 0 } = row;
  const reference = findRival(rows, row, 'random');
  const [isShort, isReadme] = [row.connections === 'short', row.contender === 'README'];
  return Object.entries({
    p99: p99Ms > 1.2 * reference.p99Ms,
    failed: failed > 1.5 * reference.failed + 0.005,
    peak: isShort && peak > 1.5,
    // The defaults have no health check.
    checks: isReadme && failedLate >= 0.01,
    gain:
      row.name === 'slow-pod' && isShort && isReadme && p99Ms > findRival(rows, row, 'defaults').p99Ms / 3,
  }).flatMap(([target, isMissed]) => (isMissed ? target : []));
}
