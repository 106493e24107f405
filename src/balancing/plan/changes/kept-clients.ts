import type { Caches } from '#base';
import { serviceFlags, type ObservedVirtualService, type VirtualServiceConfig } from '#ipvs/pure';
import type { ChangesInput, DesiredVirtualService } from '../types.ts';

export function hasPersistence({ flags }: Pick<VirtualServiceConfig, 'flags'>): boolean {
  return (flags & serviceFlags.PERSISTENT) !== 0;
}

function findKeeper(
  desired: DesiredVirtualService | undefined,
  there: ObservedVirtualService | undefined,
): string | undefined {
  if (desired === undefined || !hasPersistence(desired.config)) return undefined;
  return [...(there?.realServers.keys() ?? [])].find((key) => desired.realServers.get(key)?.keepsClients);
}

/** Whether the kernel has a drained server that keeps its clients. */
export function isKeepingClients(
  { desired, observed }: Pick<ChangesInput, 'desired' | 'observed'>,
  caches: Caches,
): boolean {
  return caches.join(findKeeper, [desired.services, observed.table]).size > 0;
}
