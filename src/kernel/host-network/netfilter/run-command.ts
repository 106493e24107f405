import { execFile, spawnSync } from 'node:child_process';

export interface CommandResult {
  /** Undefined if the command does not exist; negative if it was terminated by a signal or timed out. */
  readonly status: number | undefined;
  readonly stdout: string;
  readonly stderr: string;
}

/** Runs a command to completion. It is injected, so that tests need neither the command nor its permissions. */
export type RunCommand = (command: string, args: readonly string[], input?: string) => CommandResult;

/**
 * Work that can run either at once or in the background. It yields the commands whose results it needs, or none to give
 * the event loop a turn.
 */
export type CommandSteps<Result> = Generator<
  readonly Parameters<RunCommand>[],
  Result,
  readonly CommandResult[]
>;

/** Services often run with a PATH that lacks the sbin directories. */
const folders = ['', '/usr/sbin/', '/sbin/'];
const timeoutMs = 20_000;
const maxOutputBytes = 256 * 1024 * 1024;

export const runCommand: RunCommand = (command, args, input) => {
  for (const folder of folders) {
    const result = spawnSync(`${folder}${command}`, args, {
      encoding: 'utf8',
      timeout: timeoutMs,
      maxBuffer: maxOutputBytes,
      input: input ?? '',
    });
    const isMissing = result.error !== undefined && 'code' in result.error && result.error.code === 'ENOENT';
    if (isMissing) continue;
    const reason = result.error === undefined ? '' : `${result.error.message}\n`;
    return {
      status: result.status ?? -1,
      stdout: result.stdout ?? '',
      stderr: reason + (result.stderr ?? ''),
    };
  }
  return { status: undefined, stdout: '', stderr: '' };
};

/** Like `RunCommand`, but does not block the event loop. */
export type StartCommand = (...command: Parameters<RunCommand>) => Promise<CommandResult>;

/** Never rejects. Failures are reported in the result. */
export const startCommand: StartCommand = async (command, args, input) => {
  for (const folder of folders) {
    const result = await new Promise<CommandResult>((resolve) => {
      const limits = { encoding: 'utf8', timeout: timeoutMs, maxBuffer: maxOutputBytes } as const;
      const { stdin } = execFile(`${folder}${command}`, args, limits, (error, stdout, stderr) => {
        if (error === null) resolve({ status: 0, stdout, stderr });
        else if (error.code === 'ENOENT') resolve({ status: undefined, stdout: '', stderr: '' });
        else if (error.killed === true) resolve({ status: -1, stdout, stderr: `ETIMEDOUT\n${stderr}` });
        else {
          const status = typeof error.code === 'number' ? error.code : -1;
          // The error message already ends with the command's stderr.
          resolve({ status, stdout, stderr: status < 0 ? error.message : stderr });
        }
      });
      // A command that ends without reading its input causes EPIPE. That is ignored, because its status and stderr say
      // why.
      stdin?.on('error', () => {}).end(input);
    }).catch((error: unknown) => ({ status: -1, stdout: '', stderr: String(error) }));
    if (result.status !== undefined) return result;
  }
  return { status: undefined, stdout: '', stderr: '' };
};
