/** Runs programs without blocking, so that traffic is counted and other steps go on meanwhile. */
import { spawn } from 'node:child_process';
import path from 'node:path';

export const repository = path.resolve(import.meta.dirname, '../..');

export interface RunOptions {
  /** Standard input. */
  readonly input?: string;
  /** @default the repository */
  readonly cwd?: string;
  /** @default that of this process */
  readonly env?: NodeJS.ProcessEnv;
  /** What an error calls the command. @default its arguments */
  readonly label?: string;
  /** Only a program that hangs takes this long. @default 12 */
  readonly limitMinutes?: number;
}

/**
 * @returns standard output
 * @throws Error with the end of the program's output, unless it exits with status 0
 */
export function runProgram(argv: readonly string[], options: RunOptions = {}): Promise<string> {
  const { input = '', cwd = repository, env = process.env, label = argv.join(' ') } = options;
  // SIGKILL, because unshare ignores SIGTERM while its child runs.
  const child = spawn('setpriv', ['--pdeathsig', 'KILL', ...argv], {
    cwd,
    env,
    timeout: (options.limitMinutes ?? 12) * 60_000,
    killSignal: 'SIGKILL',
  });
  let stdout = '';
  let stderr = '';
  child.stdout.setEncoding('utf8').on('data', (chunk: string) => (stdout += chunk));
  child.stderr.setEncoding('utf8').on('data', (chunk: string) => (stderr += chunk));
  // A program may end without reading its input. Its exit status says whether that is a failure.
  child.stdin.on('error', () => {}).end(input);
  return new Promise((resolve, reject) => {
    child.once('error', reject);
    child.once('close', (code, signal) => {
      if (code === 0) resolve(stdout);
      else reject(new Error(`"${label}" ended with ${code ?? signal}:\n${(stdout + stderr).slice(-4000)}`));
    });
  });
}
