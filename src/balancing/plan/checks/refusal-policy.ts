import { schedulerTraits } from '#api';
import { serviceFlags } from '#ipvs/pure';
import type { DesiredRealServer, DesiredVirtualService } from '../types.ts';

/**
 * Whether a server that refuses connections may get weight 0, so that its new clients go to the other servers. It may
 * not if a client must keep its server (hashing, persistence), if the scheduler reads weights as an order or as limits,
 * or if one weight covers many ports. The user can also turn it off by `ignoredClientFaults`.
 */
export function avoidsRefusingServers({
  key,
  config,
  ignoredClientFaults,
}: Pick<DesiredVirtualService, 'key' | 'config' | 'ignoredClientFaults'>): boolean {
  if (key.kind !== 'address' || key.protocol !== 'TCP') return false;
  const { weight = 'Order', usesDestination } = schedulerTraits(config.scheduler) ?? {};
  return (
    !['Buckets', 'Order', 'Limit'].includes(weight) &&
    usesDestination !== true &&
    (config.flags & serviceFlags.PERSISTENT) === 0 &&
    ignoredClientFaults?.includes('ConnectionsRefused') !== true
  );
}

/**
 * Whether a server uses NAT and is a real one, unlike an entry by which the director itself refuses clients
 * (`refuses`). Its TCP resets then pass the director, and the director can probe the same port that clients reach.
 */
export function isNatServer({ config, refuses }: DesiredRealServer): boolean {
  return config.forwarding === 'NAT' && refuses !== true;
}
