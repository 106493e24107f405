/**
 * `Stop` hooks are the user's scripts that run when a director ends. A director that exits cannot know whether this is
 * a restart, which moves no VIP and must not stop the application. So it leaves its `Stop` hooks to a process that
 * waits for the next director.
 */
import { isLvsError } from '#base';
import { acquireDirectorLock, type DirectorLock } from '#restart';
import { HookRunner, type HookRun, type ScriptOptions } from './hook-runner.ts';
import { ScriptMemoryFile } from './script-memory.ts';

/** Plain data, which can be sent to another process. */
export interface StopHooks {
  readonly runs: readonly HookRun[];
  readonly stateDirectory: string;
  /** The director that has stopped. */
  readonly pid: number;
  /** Whether keepalived runs on, so that a restart would move no VIP. */
  readonly canWait: boolean;
}

const pollMs = 250;
/**
 * How long to wait for the next director. Another director takes the VIPs after 15 s, and should find the application
 * stopped.
 */
const restartWaitMs = 12_000;
/** `cleanup` holds the director's lock for less than this, so whoever holds it longer is a director. */
const cleanUpMs = 15_000;

export async function runStopHooks(
  { runs, stateDirectory }: StopHooks,
  options: ScriptOptions,
): Promise<void> {
  new ScriptMemoryFile(stateDirectory, options.logger).remove();
  const runner = new HookRunner(options);
  runner.add(runs);
  await runner.close();
}

/** Runs the hooks unless a director starts in time. A cleanup ends the wait, and so does `isUrgent`. */
export async function awaitRestart(
  hooks: StopHooks,
  options: ScriptOptions,
  isUrgent: () => boolean,
): Promise<void> {
  const { clock, timers, logger } = options;
  const file = new ScriptMemoryFile(hooks.stateDirectory, logger);
  const dueMs = clock.monotonicMs() + restartWaitMs;
  do {
    await new Promise<void>((resolve) => void timers.after(pollMs, resolve));
    // A new director writes its own pid into the file, and a cleanup deletes the file.
    const writerPid = file.read()?.pid;
    if (writerPid !== undefined && writerPid !== hooks.pid) return;
    if (writerPid !== undefined && !isUrgent() && clock.monotonicMs() < dueMs) continue;
    // The hooks run under the director's lock, so that a director that starts now cannot run its own hooks before them.
    const lock = await tryLock(hooks, options);
    if (lock === undefined) continue;
    await runStopHooks(hooks, options);
    return lock.release();
  } while (clock.monotonicMs() < dueMs + cleanUpMs);
}

async function tryLock(
  { stateDirectory }: StopHooks,
  { logger }: ScriptOptions,
): Promise<DirectorLock | undefined> {
  try {
    return await acquireDirectorLock({ stateDirectory, logger });
  } catch (error) {
    if (isLvsError(error, 'LVS_LEDGER_LOCKED')) return undefined;
    throw error;
  }
}
