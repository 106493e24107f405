import { once } from 'node:events';
import type { LabHost } from './host.ts';

/** Holds the xtables lock, as a busy kube-proxy or firewall does. @returns a function that releases it */
export async function lockIptables(host: LabHost): Promise<() => Promise<void>> {
  const holder = host.spawn(['flock', '--no-fork', '/run/xtables.lock', 'sh', '-c', 'echo; exec sleep 3600']);
  await once(holder.stdout, 'data');
  return async () => {
    holder.kill();
    await once(holder, 'exit');
  };
}
