/**
 * A director that stops may only be restarting, and its `Stop` hooks should then not run. So it hands them to a helper
 * process, which runs them unless the director returns. The helper is this program with the same flags.
 */
import { fork } from 'node:child_process';
import { existsSync } from 'node:fs';
import type { Logger } from '#base';
import { awaitRestart, runStopHooks, type StopHooks } from '#director';
import { runCommand } from '#host-network';
import { systemTimers } from '#kube';
import type { CommandInput, CommandIo } from '../command.ts';
import { systemClock } from '../system-clock.ts';
import { openLog } from './logger.ts';

const timeSources = { clock: systemClock, timers: systemTimers };

/** Runs the hooks now if the VIPs leave anyway, and otherwise hands them to the helper process. */
export async function runOrDeferStopHooks(
  hooks: StopHooks,
  keepsVips: boolean,
  logger: Logger,
): Promise<void> {
  // The hooks can wait only if keepalived keeps running (`canWait`), so that a restart would move no VIP. PID 1 cannot
  // leave a helper behind, because a container ends with its first process.
  const mayRestart = keepsVips && hooks.canWait && process.pid !== 1 && !isShuttingDown();
  if (mayRestart && (await handToHelper(hooks)))
    logger.info('the Stop hooks run unless the director restarts');
  else await runStopHooks(hooks, { ...timeSources, logger });
}

function isShuttingDown(): boolean {
  return (
    existsSync('/run/systemd/system') &&
    runCommand('systemctl', ['is-system-running']).stdout.trim() === 'stopping'
  );
}

/** @returns whether the new process has the hooks */
function handToHelper(hooks: StopHooks): Promise<boolean> {
  // The helper inherits the output only if that is the journal. The reader of a pipe would have to wait until the
  // helper exits.
  const log = process.env['JOURNAL_STREAM'] === undefined ? 'ignore' : 'inherit';
  const [, program = '', ...args] = process.argv;
  const env = { ...process.env, LVS_AWAITS_RESTART: '1' };
  const child = fork(program, args, { env, detached: true, stdio: ['ignore', log, log, 'ipc'] });
  return new Promise((resolve) => {
    for (const event of ['error', 'exit']) child.on(event, () => resolve(false));
    child.on('message', (message) => {
      if (message === 'ready') return void child.send(hooks);
      child.disconnect();
      child.unref();
      resolve(true);
    });
  });
}

/** The main function of the helper process that `handToHelper` starts. @returns the exit status */
export async function runStopHookHelper(
  input: CommandInput,
  io: CommandIo,
  stopped: Promise<string>,
): Promise<number> {
  const hooks = await new Promise<StopHooks>((resolve) => {
    process.once('message', resolve);
    process.send?.('ready');
  });
  process.send?.('taken');
  let isStopRequested = false;
  void stopped.then(() => (isStopRequested = true));
  await awaitRestart(hooks, { ...timeSources, logger: openLog(input, io).logger }, () => isStopRequested);
  return 0;
}
