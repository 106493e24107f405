import { ipBits, ipFamily } from '#base';
import { routedVipDevice } from '#host-network/pure';
import { schedulerFlags } from '#ipvs/pure';
import type { DesiredState, DesiredVirtualService } from '../types.ts';

/**
 * Whether every director picks the same real server for a connection, as `mh` does. With persistence, a director hashes
 * only the first connection that it sees of a client or a network. All connections of that client or network must
 * therefore have the same hash.
 */
export function picksSameServerEverywhere({
  key,
  config,
}: Pick<DesiredVirtualService, 'key' | 'config'>): boolean {
  if (config.scheduler !== 'mh') return false;
  if (config.persistenceTimeoutSeconds === 0) return true;
  const family = key.kind === 'mark' ? key.family : ipFamily(key.vip);
  return (
    (config.flags & schedulerFlags['mh-port']) === 0 && config.persistencePrefixLength === ipBits(family)
  );
}

/**
 * Whether the connections of a service survive on any director that routers send them to, because every director picks
 * the same real server. With NAT they do not, because the replies would come to this director.
 */
export function survivesDirectorChange(
  { key, config, realServers }: DesiredVirtualService,
  { vips }: DesiredState,
): boolean {
  return (
    key.kind === 'address' &&
    picksSameServerEverywhere({ key, config }) &&
    vips.some(({ vip, device }) => vip === key.vip && device === routedVipDevice) &&
    [...realServers.values()].every((server) => server.config.forwarding !== 'NAT')
  );
}
