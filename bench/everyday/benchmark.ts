import { readFileSync } from 'node:fs';
import path from 'node:path';
import { bootLab, describeLabResult } from '../../test/lab/kernel.ts';
import { fastStarts, prepareFastStarts } from '../../test/runner/fast-starts.ts';
import { buildProduct } from '../../tools/build.ts';
import { formatRows, type Row } from './report.ts';
import { measureOnModel, measureRows, type Measure } from './rows.ts';
import { search } from './search.ts';
import { situations, type SituationName } from './situations.ts';
import { listTrials } from './trials.ts';

interface EverydayOptions {
  /** The situations to run, or `search`. @default all situations */
  readonly aspect?: readonly string[];
  /** Uses the model of the kernel instead of the lab. */
  readonly quick?: boolean;
  readonly seeds?: string;
  /** The first seed. @default 1 */
  readonly seed?: string;
  /** Kinds of clients, separated by commas. @default all */
  readonly connections?: string;
  /** The contenders. @default all */
  readonly through?: readonly string[];
  readonly product?: string;
  /** A file with the JSON output for an earlier release. */
  readonly baseline?: string;
  readonly json?: boolean;
}

/** @returns the report */
export async function benchmarkEveryday(options: EverydayOptions): Promise<string> {
  const { aspect = Object.keys(situations), quick, seeds, product, baseline, json } = options;
  const known = [...Object.keys(situations), 'search'];
  const unknown = aspect.find((name) => !known.includes(name));
  if (unknown !== undefined)
    throw new Error(`There is no aspect "${unknown}" of everyday: ${known.join(', ')}.`);
  if (product !== undefined && (quick === true || aspect.includes('search')))
    throw new Error('The model runs the sources of this checkout: leave out --product.');
  const earlier = baseline === undefined ? [] : (JSON.parse(readFileSync(baseline, 'utf8')) as Row[]);
  const rows = aspect.includes('search') ? [...(await search(Number(seeds ?? 40)))] : [];
  const runs = {
    seeds: listSeeds(options),
    selection: { connections: options.connections?.split(','), contender: options.through },
  };
  let measure: Measure | undefined;
  for (const name of aspect.filter((one) => one !== 'search')) {
    console.error(name);
    measure ??= quick === true ? measureOnModel : await prepareLab(product);
    rows.push(...(await measureRows(name, situations[name as SituationName], runs, measure)));
  }
  return json === true ? JSON.stringify(rows, undefined, 2) : formatRows(rows, earlier);
}

function listSeeds({ seed = '1', seeds = '1' }: EverydayOptions): readonly number[] {
  if (![seed, seeds].every((text) => /^[1-9]\d*$/.test(text)))
    throw new Error('--seed and --seeds take a whole number from 1.');
  return Array.from({ length: Number(seeds) }, (_, index) => Number(seed) + index);
}

/** Each measurement boots a lab. */
async function prepareLab(product: string | undefined): Promise<Measure> {
  const built = await buildProduct();
  await prepareFastStarts(built);
  const { file } = await buildProduct({
    entry: 'bench/everyday/program.ts',
    outfile: 'build/bench/everyday.mjs',
  });
  const program = path.resolve(product ?? built.file);
  return async (situation, seed, selection, name) => {
    // A wrong selection fails before the boot.
    listTrials(situation, seed, selection);
    const parameters = [name, String(seed), program, JSON.stringify(selection)];
    let output = '';
    const ended = await bootLab(
      {
        argv: ['prlimit', '--nofile=65536', process.execPath, file, ...parameters],
        env: { ...fastStarts.lab },
      },
      {
        hasOwnTime: true,
        prefaults: true,
        longestSilenceMs: 15 * 60_000,
        onStdout: (text) => (output += text),
      },
    );
    if (ended.outcome !== 'exited' || ended.code !== 0)
      throw new Error(`${name}: the program ${describeLabResult(ended)}.`);
    return JSON.parse(output) as Row[];
  };
}
