import { findLaterSuite } from '../lab/distribution/later-kernel.ts';
import { bootDistribution } from '../lab/distribution/machine.ts';
import { bootLab, describeLabResult } from '../lab/kernel.ts';
import { commandInNamespaces } from '../lab/namespaces.ts';
import { fitToBackend } from './backends.ts';
import { bundleForLab } from './bundle.ts';
import type { ProcessEnd, ProcessRun } from './file-run.ts';
import type { Place } from './layers/layer.ts';
import {
  nodeTestArguments,
  runCommand,
  testProgram,
  type NativeOptions,
  type TestProgram,
} from './native.ts';

let bundledProgram: Promise<TestProgram> | undefined;

async function bundleProgram(): Promise<TestProgram> {
  return {
    runFiles: await bundleForLab(testProgram.runFiles),
    reporter: await bundleForLab(testProgram.reporter),
  };
}

/** No test waits for real, and none is late on a busy machine. */
const bootInOwnTime: typeof bootLab = (program, options) =>
  bootLab(program, { ...options, hasOwnTime: true, prefaults: true });

/** Runs test files in a kernel or in namespaces of their own: a crash or a hang costs these files and no other. */
export async function runInOwnLab(
  run: ProcessRun,
  options: NativeOptions,
  place: Place,
): Promise<ProcessEnd> {
  let program: TestProgram;
  let bundles: readonly string[];
  try {
    bundledProgram ??= bundleProgram();
    program = await bundledProgram;
    bundles = await Promise.all(run.files.map(bundleForLab));
  } catch (error) {
    return { isClean: false, how: `could not be bundled: ${messageOf(error)}` };
  }
  try {
    const argv = [process.execPath, ...nodeTestArguments(program, bundles, options.namePattern)];
    const env = { ...settingsOfTests(), ...options.env };
    if (place === 'namespaces') return await runCommand(run, commandInNamespaces({ argv, env }), options);
    const suite = findLaterSuite(run.files[0] ?? '');
    const boot: typeof bootLab =
      place === 'lab' ? bootInOwnTime : (what, how) => bootDistribution(what, { ...how, suite });
    const result = await boot(place === 'lab' ? fitToBackend(run.files[0] ?? '', argv, env) : { argv, env }, {
      longestSilenceMs: options.longestSilenceMs,
      signal: options.signal,
      onStdout: (chunk) => run.stdout(chunk),
      onStderr: (chunk) => run.stderr(chunk),
    });
    if (result.outcome === 'exited') {
      return { isClean: result.code === 0, how: describeLabResult(result) };
    }
    return { isClean: false, how: `did not end: ${describeLabResult(result)}` };
  } catch (error) {
    return { isClean: false, how: `found no lab to run in: ${messageOf(error)}` };
  }
}

/** What people set for a run, such as LVS_OUTAGE_SECONDS: a lab has an environment of its own and inherits nothing. */
function settingsOfTests(): Record<string, string> {
  return Object.fromEntries(
    Object.entries(process.env).flatMap(([name, value]) =>
      name.startsWith('LVS_') && value !== undefined ? [[name, value]] : [],
    ),
  );
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
