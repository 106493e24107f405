/**
 * What the L7 switch costs with many routes: CPU for a request, and the time from a change to the first request by it.
 * It runs natively, in a network namespace of its own. `-- traffic` has the way through a director, too.
 */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { provideImagePrograms } from '../test/lab/image-programs.ts';
import { buildProduct } from '../tools/build.ts';
import type { SwitchBenchmarkOptions } from './switch/site.ts';

/** @returns a table for people */
export async function benchmarkSwitch(size: Omit<SwitchBenchmarkOptions, 'product'>): Promise<string> {
  await provideImagePrograms(console.error);
  const options = { ...size, product: (await buildProduct()).file };
  // As root of the namespace, HAProxy would change to a user that does not exist there.
  const namespaces = ['--net', '--map-user=1000', '--map-group=1000', '--keep-caps'];
  // All programs end with the first one of their PID namespace.
  const processes = ['--pid', '--fork', '--kill-child', '--mount-proc'];
  const program = [process.execPath, join(import.meta.dirname, 'switch/inside.ts'), JSON.stringify(options)];
  return execFileSync('unshare', [...namespaces, ...processes, ...program], {
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'inherit'],
  }).trimEnd();
}
