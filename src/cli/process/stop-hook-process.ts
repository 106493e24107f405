/** The process in which the `Stop` hooks of a director wait for its restart. It is this program with the same flags. */
import { fork } from 'node:child_process';
import { existsSync } from 'node:fs';
import type { Logger } from '#base';
import { awaitRestart, runStopHooks, type StopHooks } from '#director';
import { runCommand } from '#host-network';
import { systemTimers } from '#kube';
import type { CommandInput, CommandIo } from '../command.ts';
import { systemClock } from '../system-clock.ts';
import { openLog } from './logger.ts';

const time = { clock: systemClock, timers: systemTimers };

/** Runs the hooks now if the VIPs leave anyway, and otherwise hands them over. */
export async function deliverStopHooks(hooks: StopHooks, keepsVips: boolean, logger: Logger): Promise<void> {
  // A container ends with its first process.
  const mayRestart = keepsVips && hooks.canWait && process.pid !== 1 && !isShuttingDown();
  if (mayRestart && (await handOver(hooks))) logger.info('the Stop hooks run unless the director restarts');
  else await runStopHooks(hooks, { ...time, logger });
}

function isShuttingDown(): boolean {
  return (
    existsSync('/run/systemd/system') &&
    runCommand('systemctl', ['is-system-running']).stdout.trim() === 'stopping'
  );
}

/** @returns whether the new process has the hooks */
function handOver(hooks: StopHooks): Promise<boolean> {
  // The reader of a pipe would wait for its end.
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

/** The other end of `handOver`. @returns the exit status */
export async function takeStopHooks(
  input: CommandInput,
  io: CommandIo,
  stopped: Promise<string>,
): Promise<number> {
  const hooks = await new Promise<StopHooks>((resolve) => {
    process.once('message', resolve);
    process.send?.('ready');
  });
  process.send?.('taken');
  let isUrgent = false;
  void stopped.then(() => (isUrgent = true));
  await awaitRestart(hooks, { ...time, logger: openLog(input, io).logger }, () => isUrgent);
  return 0;
}
