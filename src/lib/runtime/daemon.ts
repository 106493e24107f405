import { spawn, type ChildProcess } from 'node:child_process';
import { closeSync, existsSync, openSync, rmSync } from 'node:fs';
import { constants } from 'node:os';
import { join } from 'node:path';
import { LvsError, type ErrorCode } from '#base';
import { readText, errnoOf } from './files.ts';

/** Finds a system daemon's executable. The PATH of a service or of an ordinary user often lacks these folders. */
export function findDaemonProgram(name: string): string | undefined {
  return ['/usr/local/sbin', '/usr/sbin', '/sbin'].map((folder) => join(folder, name)).find(existsSync);
}

interface DaemonOptions {
  readonly pidFile: string;
  readonly logFile: string;
  /** The code of the error that is thrown if this process may not signal the daemon. */
  readonly errorCode: ErrorCode;
}

/**
 * A daemon that outlives this process, so that clients are served while we restart. The next process finds it by its
 * pid file. The path of that file must be among the daemon's arguments, because that is how its process is recognised.
 */
export class Daemon {
  readonly pidFile: string;
  readonly logFile: string;
  readonly #name: string;
  readonly #errorCode: ErrorCode;

  /** @param name the name of the executable */
  constructor(name: string, { pidFile, logFile, errorCode }: DaemonOptions) {
    this.#errorCode = errorCode;
    this.#name = name;
    this.pidFile = pidFile;
    this.logFile = logFile;
  }

  /** The daemon's pid, or undefined if it has exited or has not written its pid file yet. */
  get pid(): number | undefined {
    return this.pidIn(this.pidFile);
  }

  /** Returns the pid in a pid file, which may be that of a child, if the process still belongs to this daemon. */
  pidIn(file: string): number | undefined {
    const pid = Number(readText(file)?.split('\n')[0]);
    return this.isDaemonProcess(pid, file) ? pid : undefined;
  }

  /** Whether the pid belongs to this daemon. It may have been reused by another program. */
  isDaemonProcess(pid: number, file = this.pidFile): boolean {
    const command = pid > 0 ? readText(`/proc/${pid}/cmdline`) : undefined;
    if (command !== '') return command?.includes(file) === true;
    // A process that executes itself again has no command line for a moment. A zombie has none either.
    return new RegExp(`^\\d+ \\(${this.#name}\\) [^ZX]`).test(readText(`/proc/${pid}/stat`) ?? '');
  }

  /** Returns the lines that the daemon has logged since it started. */
  readLog(): readonly string[] {
    return (readText(this.logFile) ?? '').trimEnd().split('\n');
  }

  /** @throws the file system's error if the log cannot be created */
  start(program: string, args: readonly string[]): ChildProcess {
    rmSync(this.logFile, { force: true });
    // In append mode, the daemon writes from the beginning again once the file has been truncated to limit its size.
    const log = openSync(this.logFile, 'a', 0o600);
    const child = spawn(program, args, { detached: true, stdio: ['ignore', log, log] });
    closeSync(log);
    // The error is ignored, because a failed start shows up as a daemon that is not running.
    child.on('error', () => {}).unref();
    return child;
  }

  /** Whether a process is known not to catch a signal. */
  lacksSignalHandler(pid: number, signal: NodeJS.Signals): boolean {
    const caught = /^SigCgt:\s*(\w+)$/m.exec(readText(`/proc/${pid}/status`) ?? '')?.[1];
    const bit = 1n << BigInt(constants.signals[signal] - 1);
    return caught !== undefined && (BigInt(`0x${caught}`) & bit) === 0n;
  }

  /** Sends a signal. A process that has already exited is not an error. @throws LvsError if it is denied */
  signal(pid: number | undefined, signal: NodeJS.Signals): void {
    try {
      if (pid !== undefined) process.kill(pid, signal);
    } catch (error) {
      const code = errnoOf(error);
      if (code === 'ESRCH') return;
      throw new LvsError(this.#errorCode, `${signal} cannot be sent to ${this.#name} (${code}).`, {
        hint: 'It is tried again. AppArmor or SELinux may deny signals; see docs/reference/platforms.md.',
      });
    }
  }
}
