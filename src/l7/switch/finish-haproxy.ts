import { join } from 'node:path';
import { pause, type Timers } from '#base';
import { configurationFile, currentFolder, switchFolderOf } from './haproxy/files.ts';
import { HaproxyProcess } from './haproxy/haproxy-process.ts';

const pollMs = 200;

/**
 * Stops the HAProxy of a state directory gracefully, and returns when it has exited.
 * @param delayMs the time that directors need to notice that this L7 switch is leaving. Until then, it accepts new
 * clients.
 */
export async function stopHaproxyGracefully(
  stateDirectory: string,
  { delayMs, timers }: { readonly delayMs: number; readonly timers: Timers },
): Promise<void> {
  const haproxy = new HaproxyProcess(
    switchFolderOf(stateDirectory),
    join(currentFolder(stateDirectory), configurationFile),
  );
  await pause(timers, delayMs);
  // HAProxy's master process ignores signals while it reloads, so the signal is repeated until it exits.
  while (haproxy.isRunning) {
    haproxy.finish();
    await pause(timers, pollMs);
  }
}
