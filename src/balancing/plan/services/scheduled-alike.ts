import { ipBits, ipFamily } from '#base';
import { schedulerFlags } from '#ipvs/pure';
import type { DesiredVirtualService } from '../types.ts';

/**
 * Whether every director picks the same real server for a connection. With persistence, each one hashes only the first
 * connection that it sees of a client or a network, so all of their connections must have the same hash.
 */
export function isScheduledAlike({ key, config }: Pick<DesiredVirtualService, 'key' | 'config'>): boolean {
  if (config.scheduler !== 'mh') return false;
  if (config.persistenceTimeoutSeconds === 0) return true;
  const family = key.kind === 'mark' ? key.family : ipFamily(key.vip);
  return (
    (config.flags & schedulerFlags['mh-port']) === 0 && config.persistencePrefixLength === ipBits(family)
  );
}
