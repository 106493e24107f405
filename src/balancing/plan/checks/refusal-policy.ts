import { schedulerTraits } from '#api';
import { serviceFlags } from '#ipvs/pure';
import type { DesiredRealServer, DesiredVirtualService } from '../types.ts';

/**
 * Whether a server that refuses connections may lose its new clients to the others. It may not if a client must keep
 * its server, if the order of the servers matters, or if one weight covers many ports.
 */
export function avoidsRefusals({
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

/** Whether a server's refusals pass the director, and clients reach it at the port where the director does. */
export function isNatServer({ config, refuses }: DesiredRealServer): boolean {
  return config.forwarding === 'NAT' && refuses !== true;
}
