/** Runs whatever boots a lab kernel as processes of this machine, to its end and never beyond that of this process. */
import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import type { Readable } from 'node:stream';
import { readLabFolder, scratchOf } from './lab-folder.ts';
import { labCommand } from './root.ts';
import { watchSilence } from './silence.ts';

export interface BootOptions {
  /** The kernel is ended when the program prints nothing for so long. @default no limit */
  longestSilenceMs?: number;
  /** Ends the kernel. */
  signal?: AbortSignal;
  /** Receives standard output as it comes. @default this process's */
  onStdout?: (chunk: string) => void;
  /** Receives standard error as it comes. @default this process's */
  onStderr?: (chunk: string) => void;
  /** Gives the program this process's terminal: keyboard, job control, Ctrl-C. */
  interactive?: boolean;
  /** Called once when the program has ended, before the scratch folder goes, with its path on the host. */
  onScratch?: (folder: string) => void;
}

/** How a boot ended. Only `exited` says anything about the program; the others are failures of the lab itself. */
export type LabResult =
  | { outcome: 'exited'; code: number }
  /** `explanation`: one line that says why and what to do. */
  | { outcome: 'never began'; kernelLog: string; explanation: string }
  | { outcome: 'crashed'; kernelLog: string }
  /** It was silent for too long. */
  | { outcome: 'silent'; kernelLog: string }
  | { outcome: 'aborted' };

/** One line for people about a boot that did not end by the program's own exit. */
export function describeLabResult(result: LabResult): string {
  switch (result.outcome) {
    case 'exited':
      return `exited with status ${result.code}`;
    case 'never began':
      return result.explanation;
    case 'crashed':
      return `the lab kernel crashed before the program ended${lastLines(result.kernelLog)}`;
    case 'silent':
      return `the lab was stopped because its program told nothing any more${lastLines(result.kernelLog)}`;
    case 'aborted':
      return 'the lab was stopped on request';
  }
}

function lastLines(kernelLog: string): string {
  // After a panic the reason comes first and a call trace hides it.
  const panic = kernelLog.search(/Oops: |Kernel panic/);
  const lines = kernelLog.trim().split('\n');
  const told = panic < 0 ? lines.slice(-15) : kernelLog.slice(panic).trim().split('\n').slice(0, 15);
  return kernelLog.trim() === '' ? '' : `; its last words:\n${told.join('\n')}`;
}

export interface KernelCommand {
  /**
   * Boots the kernel. Standard output and error are the kernel's log; the program's are file descriptors 3 and 4.
   * With `interactive` the program has standard input and output instead.
   */
  readonly argv: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  /** One line about a kernel that ran nothing, from its log. */
  readonly explainEarlyDeath: (kernelLog: string) => string;
}

/** @param labDir made by `makeLabFolder` */
export async function runKernel(
  labDir: string,
  command: KernelCommand,
  options: BootOptions,
): Promise<LabResult> {
  const interactive = options.interactive === true;
  const terminal = interactive ? saveTerminal() : undefined;
  // A process group of its own, because a kernel is several processes that must end together; and SIGTERM, which each
  // kernel obeys cleanly, should this process die without a word.
  const [program = '', ...args] = [...labCommand('setpriv'), '--pdeathsig', 'TERM', ...command.argv];
  const kernel = spawn(program, args, {
    detached: true,
    stdio: interactive ? ['inherit', 'inherit', 'pipe'] : ['ignore', 'pipe', 'pipe', 'pipe', 'pipe'],
    env: { PATH: '/usr/sbin:/usr/bin:/sbin:/bin', ...command.env },
  });
  let kernelLog = '';
  const keepLog = (chunk: string): void => {
    kernelLog = (kernelLog + chunk).slice(-16_384);
  };
  follow(kernel.stdout, keepLog);
  follow(kernel.stderr, keepLog);

  let ended: 'silent' | 'aborted' | undefined;
  const stop = (why: 'silent' | 'aborted'): void => {
    ended ??= why;
    endGroup(kernel, 'SIGTERM');
    setTimeout(() => endGroup(kernel, 'SIGKILL'), 2000).unref();
  };
  const release = guardKernel(kernel, labDir, () => stop('aborted'));
  const onAbort = (): void => stop('aborted');
  options.signal?.addEventListener('abort', onAbort, { once: true });
  if (options.signal?.aborted === true) onAbort();
  const { longestSilenceMs } = options;
  const silence =
    longestSilenceMs === undefined ? undefined : watchSilence(longestSilenceMs, () => stop('silent'));
  const {
    onStdout = (chunk) => process.stdout.write(chunk),
    onStderr = (chunk) => process.stderr.write(chunk),
  } = options;
  for (const [index, listener] of [onStdout, onStderr].entries())
    follow(kernel.stdio[3 + index] as Readable | undefined, (chunk) => {
      silence?.refresh();
      listener(chunk);
    });
  try {
    await new Promise<void>((resolve, reject) => {
      kernel.once('error', reject);
      kernel.once(interactive ? 'exit' : 'close', () => resolve());
    });
  } finally {
    silence?.stop();
    options.signal?.removeEventListener('abort', onAbort);
    release();
    endGroup(kernel, 'SIGKILL');
    terminal?.();
  }
  options.onScratch?.(scratchOf(labDir));
  const { hasBegun, code } = readLabFolder(labDir);
  if (code !== undefined) return { outcome: 'exited', code };
  if (ended === 'aborted') return { outcome: 'aborted' };
  if (ended !== undefined || hasBegun) return { outcome: ended ?? 'crashed', kernelLog };
  return { outcome: 'never began', kernelLog, explanation: command.explainEarlyDeath(kernelLog) };
}

function follow(stream: Readable | null | undefined, onChunk: (chunk: string) => void): void {
  stream?.setEncoding('utf8').on('data', onChunk);
}

function endGroup(kernel: ChildProcess, signal: NodeJS.Signals): void {
  if (kernel.pid === undefined) return;
  try {
    process.kill(-kernel.pid, signal);
  } catch {
    // The whole group is gone already.
  }
}

/** Ends the kernel together with this process, whichever way this process ends. Returns the way back. */
function guardKernel(kernel: ChildProcess, labDir: string, stop: () => void): () => void {
  // SIGKILL lets nobody say good-bye, and a kernel whose parent is gone may leave some of its processes behind. This
  // shell notices because its input ends without a line.
  const script = 'read -r _ || { kill -s KILL -- "-$1"; rm -rf "$2"; }';
  const guardian = spawn('sh', ['-c', script, 'sh', `${kernel.pid}`, labDir], {
    detached: true,
    stdio: ['pipe', 'ignore', 'ignore'],
  });
  guardian.on('error', () => {});
  const onExit = (): void => endGroup(kernel, 'SIGKILL');
  const signals: NodeJS.Signals[] = ['SIGINT', 'SIGTERM', 'SIGHUP'];
  process.once('exit', onExit);
  for (const signal of signals) process.on(signal, stop);
  return () => {
    guardian.stdin.on('error', () => {}).end('\n');
    process.off('exit', onExit);
    for (const signal of signals) process.off(signal, stop);
  };
}

/** User-Mode Linux puts the terminal into raw mode and leaves it so when it is killed. */
function saveTerminal(): () => void {
  const stty = (...words: string[]): string =>
    spawnSync('stty', words, { stdio: ['inherit', 'pipe', 'ignore'], encoding: 'utf8' }).stdout.trim();
  const settings = stty('-g');
  return () => {
    if (settings !== '') stty(settings);
  };
}
