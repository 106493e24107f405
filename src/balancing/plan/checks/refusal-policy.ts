import { schedulerTraits } from '#api';
import { serviceFlags } from '#ipvs/pure';
import type { DesiredRealServer, DesiredVirtualService } from '../types.ts';

/**
 * Whether a server that refuses connections may lose its new clients to the others. It may not if a client must keep
 * its server (hashing, persistence), if the scheduler reads weights as an order or as limits, or if one weight covers
 * many ports.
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
 * Whether a server is a real one behind NAT. Its TCP resets then pass the director, and the director can probe the same
 * port that clients reach.
 */
export function isNatServer({ config, refuses }: DesiredRealServer): boolean {
  return config.forwarding === 'NAT' && refuses !== true;
}
