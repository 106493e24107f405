import { spawn } from 'node:child_process';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { watchSilence } from '../lab/silence.ts';
import type { ProcessEnd, ProcessRun } from './file-run.ts';

export const repository = path.resolve(import.meta.dirname, '../..');

export interface NativeOptions {
  /** A process that prints nothing for so long is stopped. */
  readonly longestSilenceMs: number;
  readonly signal: AbortSignal;
  /** Only tests whose name matches. */
  readonly namePattern: string | undefined;
  /** Added to the environment of the tests. */
  readonly env?: Readonly<Record<string, string>>;
}

/** What runs test files in a process and reports to the runner: modules, or bundles of them. */
export interface TestProgram {
  readonly runFiles: string;
  readonly reporter: string;
}

export const testProgram: TestProgram = {
  runFiles: fileURLToPath(import.meta.resolve('./run-files.ts')),
  reporter: fileURLToPath(import.meta.resolve('./reporter.ts')),
};

/** Arguments with which Node runs test files in one process. */
export function nodeTestArguments(
  { runFiles, reporter }: TestProgram,
  files: readonly string[],
  namePattern: string | undefined,
): string[] {
  return [
    '--enable-source-maps',
    `--test-reporter=${reporter}`,
    '--test-reporter-destination=stdout',
    ...(namePattern === undefined ? [] : [`--test-name-pattern=${namePattern}`]),
    runFiles,
    ...files,
  ];
}

/** Runs test files in a process of their own on this machine. */
export function runNatively(run: ProcessRun, options: NativeOptions): Promise<ProcessEnd> {
  const argv = [process.execPath, ...nodeTestArguments(testProgram, run.files, options.namePattern)];
  // Types are stripped once and not on every start.
  const cache = { NODE_COMPILE_CACHE: path.join(repository, 'build/compile-cache') };
  return runCommand(run, argv, { ...options, env: { ...cache, ...options.env } });
}

/** Runs a command that reports tests to its end. */
export function runCommand(
  run: ProcessRun,
  [command = '', ...args]: readonly string[],
  options: NativeOptions,
): Promise<ProcessEnd> {
  const { NODE_TEST_CONTEXT: _, ...env } = process.env;
  const child = spawn(command, args, {
    cwd: repository,
    env: { ...env, ...options.env },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  child.stdout.setEncoding('utf8').on('data', (chunk: string) => {
    silence.refresh();
    run.stdout(chunk);
  });
  child.stderr.setEncoding('utf8').on('data', (chunk: string) => run.stderr(chunk));

  let stopped: string | undefined;
  const stop = (why: string): void => {
    stopped ??= why;
    child.kill('SIGTERM');
    setTimeout(() => child.kill('SIGKILL'), 3000).unref();
  };
  const silence = watchSilence(options.longestSilenceMs, () =>
    stop(`was stopped after ${options.longestSilenceMs / 1000} s without a word`),
  );
  const onAbort = (): void => stop('was stopped on request');
  options.signal.addEventListener('abort', onAbort);
  return new Promise((resolve) => {
    const settle = (end: ProcessEnd): void => {
      silence.stop();
      options.signal.removeEventListener('abort', onAbort);
      resolve(end);
    };
    child.once('error', (error) => settle({ isClean: false, how: `could not be started: ${error.message}` }));
    child.once('close', (code, signal) => {
      const how = stopped ?? (code === null ? `was ended by ${signal}` : `exited with status ${code}`);
      settle({ isClean: code === 0 && stopped === undefined, how });
    });
  });
}
