/** The native half of `npm run bench -- director`: `validate`, and the director's own work at two sizes. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { asManifests, createContent } from './content.ts';
import type { ScaleFigures } from './director-scale-program.ts';
import type { BenchmarkOptions } from './options.ts';
import type { Comparison, Measurement, PartResult } from './report.ts';
import { summarize } from './statistics.ts';

/** @param program the bundle of director-scale-program.ts */
export function measureDirectorNatively(
  options: BenchmarkOptions,
  program: string,
  progress: (line: string) => void,
): PartResult {
  const [small, large] = [options.services, 10 * options.services];
  const measurements: Measurement[] = [measureValidate(options.product, large)];
  for (const services of [small, large]) {
    progress(`a director with ${services} services, natively`);
    const argv = [program, String(services), String(options.edits)];
    const figures = JSON.parse(execFileSync(process.execPath, argv, { encoding: 'utf8' })) as ScaleFigures;
    const values = { ...figures, editMs: summarize(figures.editMs).median };
    for (const { field, title, unit } of rows) {
      const id = `${field}-${services}`;
      measurements.push({ id, title: `native, ${services} × 10: ${title}`, unit, samples: [values[field]] });
    }
  }
  const comparisons = rows.map(({ field, title, atMost }): Comparison => ({
    title: `ten times the size: ${title}`,
    of: `${field}-${large}`,
    to: `${field}-${small}`,
    aim: { statistic: 'median', atMost },
  }));
  return { measurements, comparisons };
}

const rows = [
  { field: 'startMs', title: 'CPU of the first reconcile', unit: 'ms', atMost: 10 },
  { field: 'peakMb', title: 'peak memory', unit: 'MB', atMost: 10 },
  { field: 'editMs', title: 'CPU of an edit, median', unit: 'ms', atMost: 2 },
  { field: 'busyMs', title: 'CPU of 10 edits a second, with status and state files', unit: 'ms', atMost: 2 },
] as const;

function measureValidate(product: string, services: number): Measurement {
  const folder = mkdtempSync(path.join(tmpdir(), 'bench-'));
  try {
    for (const { name, text } of asManifests(createContent({ services, realServers: 10 })))
      writeFileSync(path.join(folder, name), text);
    const samples = [1, 2, 3].map(() => {
      const before = readChildrenCpuMs();
      execFileSync(process.execPath, [product, 'validate', folder]);
      return readChildrenCpuMs() - before;
    });
    const aim = { statistic: 'median', atMost: 5000 } as const;
    return {
      id: 'validate',
      title: `native: CPU of validate, ${services} services`,
      unit: 'ms',
      samples,
      aim,
    };
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** Adds `cutime` and `cstime` of proc_pid_stat(5), which count ticks of 10 ms. */
function readChildrenCpuMs(): number {
  const fields = readFileSync('/proc/self/stat', 'utf8').split(') ').at(-1)?.split(' ') ?? [];
  return 10 * (Number(fields[13]) + Number(fields[14]));
}
