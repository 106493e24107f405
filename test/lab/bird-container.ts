import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { LabDirector } from './director-process.ts';

/**
 * Starts BIRD beside a director of a cluster, with the command and the file of the chart's container.
 * @returns a function that ends it as a kubelet does
 */
export function startBirdContainer(director: LabDirector): () => Promise<unknown> {
  const template = readFileSync('charts/lvs-operator/templates/director.yaml', 'utf8');
  const settings = join(director.stateDirectory, '..', 'settings');
  const find = (pattern: RegExp): string =>
    (pattern.exec(template)?.[1] ?? '')
      .replaceAll('/var/lib/lvs-operator', director.stateDirectory)
      .replaceAll('/etc/lvs-operator', settings);
  for (const folder of [director.stateDirectory, settings]) mkdirSync(folder, { recursive: true });
  writeFileSync(join(settings, 'bird.conf'), find(/bird\.conf: \|\n((?: {4}\w.*\n)+)/));
  const child = director.host.spawn(['bird', ...find(/sbin\/bird\]\n +args: \[(.*)\]/).split(', ')]);
  let log = '';
  child.stderr?.on('data', (text) => (log += String(text)));
  child.on('exit', (code) => {
    if (code !== null && code !== 0) throw new Error(`BIRD has exited: ${log}`);
  });
  return () => {
    child.kill();
    return once(child, 'exit');
  };
}
