import { join } from 'node:path';
import type { Timers } from '../base/index.ts';
import { configurationFile, currentFolder, folderOf } from './haproxy/files.ts';
import { HaproxyProcess } from './haproxy/haproxy-process.ts';

const lookMs = 200;

/**
 * Lets the HAProxy of a state directory answer its last requests, and returns when it has ended.
 * @param delayMs in which directors learn that this switch leaves. Until then it takes new clients.
 */
export async function finishHaproxy(
  stateDirectory: string,
  { delayMs, timers }: { readonly delayMs: number; readonly timers: Timers },
): Promise<void> {
  const haproxy = new HaproxyProcess(
    folderOf(stateDirectory),
    join(currentFolder(stateDirectory), configurationFile),
  );
  const sleep = (ms: number) => new Promise<void>((resolve) => timers.after(ms, resolve));
  await sleep(delayMs);
  haproxy.finish();
  while (haproxy.isRunning) await sleep(lookMs);
}
