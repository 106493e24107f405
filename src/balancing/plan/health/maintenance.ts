import { Caches, cacheSlot } from '#base';
import type { IpvsTable, ObservedRealServer, ObservedVirtualService } from '#ipvs/pure';
import { formatEntry } from '../format-entry.ts';
import type { DesiredRealServer, DesiredState, DesiredVirtualService } from '../types.ts';

const lastQuiesced = cacheSlot<DesiredState>();

/**
 * Returns the desired state of a director in maintenance: every real server has weight 0, so new clients have to use
 * another director. Services, addresses and iptables rules stay, and no real server is removed. Draining real servers
 * continue to drain, even those that serve only because no other does (`lastResort`). Probes still reach their servers,
 * and so do the clients of the node's own address.
 */
export function quiesceDirector(desired: DesiredState, caches = new Caches()): DesiredState {
  return caches.keep(lastQuiesced, { ...desired, services: caches.map(quiesceService, desired.services) });
}

function quiesceService(service: DesiredVirtualService): DesiredVirtualService {
  // Services for the director's own probes (`isForProbes`) and on its node's address (`isOnNode`) keep their weights.
  if (service.isForProbes || service.isOnNode) return service;
  const realServers = new Map([...service.realServers].map(([key, server]) => [key, quiesceServer(server)]));
  return { ...service, realServers };
}

function quiesceServer(server: DesiredRealServer): DesiredRealServer {
  // This host is a server itself, and other directors send it clients, which it must go on serving.
  if (server.servesPeers) return server;
  // A `Drained` server would keep its persistent clients. As `Standby` it does not, so that they move to another
  // director.
  if (server.config.weight === 0)
    return server.intent === 'Drained' ? { ...server, intent: 'Standby' } : server;
  const config = { ...server.config, weight: 0 };
  return server.lastResort
    ? { ...server, config, intent: 'LastResort' }
    : { ...server, config, isInMaintenance: true };
}

/**
 * Returns the table as it would be without maintenance, from which the caller reads which servers are healthy. A server
 * with weight 0 that was not already draining gets the weight from its object.
 *
 * @param desired the desired state as the objects describe it
 * @param hasDrainRecord whether the state file has a drain for an entry (`formatEntry`)
 */
export function tableWithoutMaintenance(
  table: IpvsTable,
  desired: DesiredState,
  hasDrainRecord: (entry: string) => boolean,
): Pick<IpvsTable, 'get' | 'entries'> {
  const restoredServices = new Map<string, ObservedVirtualService>();
  return {
    entries: () => table.entries(),
    get(key) {
      const [service, desiredService] = [table.get(key), desired.services.get(key)];
      if (service !== undefined && desiredService !== undefined && !restoredServices.has(key))
        restoredServices.set(key, withRestoredWeights(key, service, desiredService, hasDrainRecord));
      return restoredServices.get(key) ?? service;
    },
  };
}

function withRestoredWeights(
  key: string,
  service: ObservedVirtualService,
  desiredService: DesiredVirtualService,
  hasDrainRecord: (entry: string) => boolean,
): ObservedVirtualService {
  const realServers = new Map<string, ObservedRealServer>();
  for (const [serverKey, observed] of service.realServers) {
    const weight = desiredService.realServers.get(serverKey)?.config.weight ?? 0;
    const isZeroedByMaintenance =
      observed.config.weight === 0 && weight > 0 && !hasDrainRecord(formatEntry(key, serverKey));
    realServers.set(
      serverKey,
      isZeroedByMaintenance ? { ...observed, config: { ...observed.config, weight } } : observed,
    );
  }
  return { ...service, realServers };
}
