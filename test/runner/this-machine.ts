/** Which tests this machine can run, and where. */
import path from 'node:path';
import { buildProduct } from '../../tools/build.ts';
import { bootLab, describeLabResult } from '../lab/kernel.ts';
import { findNamespaceObstacle } from '../lab/namespaces.ts';
import { provideLabRoot } from '../lab/root.ts';
import { UnfitMachine } from '../lab/unavailable.ts';
import { prepareFastStarts } from './fast-starts.ts';
import { needsLab } from './layers/layer.ts';
import { linuxOnly } from './layers/unit.ts';
import type { TestProcess } from './selection.ts';

/** A file that no set-up can make run on this machine. */
export interface LeftOut {
  readonly file: string;
  readonly reason: string;
}

interface LabState {
  /** Why no lab can run here. */
  readonly obstacle?: string;
  readonly hasNamespaces?: boolean;
}

let preparedLab: Promise<LabState> | undefined;

async function prepareLab(progress: (line: string) => void): Promise<LabState> {
  try {
    await provideLabRoot(progress);
    const trial = await bootLab({ argv: ['true'] });
    if (trial.outcome !== 'exited') throw new Error(describeLabResult(trial));
  } catch (error) {
    if (error instanceof UnfitMachine) return { obstacle: error.message };
    throw error;
  }
  await prepareFastStarts(await buildProduct());
  const refusal = findNamespaceObstacle();
  if (refusal !== undefined)
    progress(
      `The HTTP tests run in labs, which is slower, because namespaces do not work here (${refusal}).`,
    );
  return { hasNamespaces: refusal === undefined };
}

/** Sets the lab up if a test needs it. @throws Error if that fails */
export async function fitToMachine(
  tests: readonly TestProcess[],
  progress: (line: string) => void,
): Promise<{ runnable: TestProcess[]; leftOut: LeftOut[] }> {
  const lab = tests.some(needsLab) ? await (preparedLab ??= prepareLab(progress)) : {};
  const runnable: TestProcess[] = [];
  const leftOut: LeftOut[] = [];
  for (const test of tests) {
    const files: string[] = [];
    for (const file of test.files) {
      const reason = needsLab(test) ? lab.obstacle : findMissingLinux(file);
      if (reason === undefined) files.push(file);
      else leftOut.push({ file, reason });
    }
    const place = test.place === 'namespaces' && lab.hasNamespaces !== true ? 'lab' : test.place;
    if (files.length > 0) runnable.push({ ...test, files, place });
  }
  return { runnable, leftOut };
}

function findMissingLinux(file: string): string | undefined {
  if (process.platform === 'linux' || !linuxOnly.some((pattern) => path.matchesGlob(file, pattern)))
    return undefined;
  return `They need the system calls or files of Linux, and this is ${process.platform}.`;
}
