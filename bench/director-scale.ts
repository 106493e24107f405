/** The native half of `npm run bench -- director`: `validate`, and the director's own work at two sizes. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { asManifests, createContent } from './content.ts';
import type { ScaleFigures } from './director-scale-program.ts';
import type { BenchmarkOptions } from './options.ts';
import type { Measurement, PartResult } from './report.ts';
import { summarize } from './statistics.ts';
import { takeTurns } from './turns.ts';

export function measureDirectorNatively(
  options: BenchmarkOptions,
  progress: (line: string) => void,
): Promise<PartResult> {
  return takeTurns(options, Math.min(options.rounds, 3), ({ product, scaleProgram }) => {
    const large = 10 * options.services;
    const measurements: Measurement[] = [measureValidate(product, large)];
    for (const services of [options.services, large]) {
      progress(`a director with ${services} services, natively`);
      const argv = [scaleProgram, String(services), String(options.edits)];
      const figures = JSON.parse(execFileSync(process.execPath, argv, { encoding: 'utf8' })) as ScaleFigures;
      const values = { ...figures, editMs: summarize(figures.editMs).median };
      for (const { field, title, unit, ...aim } of rows)
        measurements.push({
          id: `${field}-${services}`,
          title: `native, ${services} × 10: ${title}`,
          unit,
          samples: [values[field]],
          ...(services === large && aim),
        });
    }
    return { measurements, comparisons: [] };
  });
}

const rows = [
  { field: 'startMs', title: 'CPU of the first reconcile', unit: 'ms', againstRelease: 1 },
  { field: 'peakMb', title: 'peak memory', unit: 'MB', againstRelease: 1 },
  { field: 'editMs', title: 'CPU of an edit, median', unit: 'ms', againstRelease: 1.1 },
  { field: 'busyMs', title: 'CPU of 10 edits a second, with status and state files', unit: 'ms' },
] as const;

function measureValidate(product: string, services: number): Measurement {
  const folder = mkdtempSync(path.join(tmpdir(), 'bench-'));
  try {
    for (const { name, text } of asManifests(createContent({ services, realServers: 10 })))
      writeFileSync(path.join(folder, name), text);
    const before = readChildrenCpuMs();
    execFileSync(process.execPath, [product, 'validate', folder]);
    const samples = [readChildrenCpuMs() - before];
    return { id: 'validate', title: `native: CPU of validate, ${services} services`, unit: 'ms', samples };
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** Adds `cutime` and `cstime` of proc_pid_stat(5), which count ticks of 10 ms. */
function readChildrenCpuMs(): number {
  const fields = readFileSync('/proc/self/stat', 'utf8').split(') ').at(-1)?.split(' ') ?? [];
  return 10 * (Number(fields[13]) + Number(fields[14]));
}
