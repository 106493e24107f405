import { join } from 'node:path';
import { pause, type Timers } from '#base';
import { configurationFile, currentFolder, folderOf } from './haproxy/files.ts';
import { HaproxyProcess } from './haproxy/haproxy-process.ts';

const pollMs = 200;

/**
 * Stops the HAProxy of a state directory gracefully, and returns when it has exited.
 * @param delayMs the time that directors need to notice that this L7 switch is leaving. Until then, it accepts new
 * clients.
 */
export async function finishHaproxy(
  stateDirectory: string,
  { delayMs, timers }: { readonly delayMs: number; readonly timers: Timers },
): Promise<void> {
  const haproxy = new HaproxyProcess(
    folderOf(stateDirectory),
    join(currentFolder(stateDirectory), configurationFile),
  );
  await pause(timers, delayMs);
  // The master ignores signals while it reloads, so one would not be enough.
  while (haproxy.isRunning) {
    haproxy.finish();
    await pause(timers, pollMs);
  }
}
