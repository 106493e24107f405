import type { ObservedVirtualService } from '#ipvs/pure';
import type { NodePaths } from '#host-network/pure';
import type { DesiredVirtualService } from '../types.ts';

/**
 * Adjusts a service that has switched from NAT to `deliverTo: Node`, on a director that hosts some of its pods.
 *
 * While NAT servers drain, conntrack tracks all packets of the service. Packets for local pods enter the host twice,
 * first for IPVS and then for kube-proxy, and kube-proxy translates only what conntrack sees for the first time. This
 * node therefore has weight 0 until the drains have ended. If no other node serves, the drains end at once.
 */
export function holdBackOwnPods(
  service: DesiredVirtualService,
  observed: ObservedVirtualService,
  paths: NodePaths | undefined,
): DesiredVirtualService {
  // `paths` has an entry for each director, with the addresses at which IPVS reaches that node's pods. This host's
  // entry has its own MAC address.
  const ownNode = paths?.nodes.find(({ hardwareAddress }) => hardwareAddress === paths.hardwareAddress);
  if (ownNode === undefined) return service;
  const servingServers = [...service.realServers].filter(([, { config }]) => config.weight > 0);
  const ownEntry = servingServers.find(([, { key }]) => ownNode.addresses.includes(key.rip));
  if (ownEntry === undefined) return service;
  // A service is `bridged` while old servers are kept in it through a half-written edit. Its NAT servers are then about
  // to leave too.
  const leavingNatServers = [...observed.realServers].filter(
    ([key, { config }]) =>
      config.forwarding === 'NAT' && (service.bridged !== undefined || !service.realServers.has(key)),
  );
  if (leavingNatServers.length === 0) return service;
  const [name, server] = ownEntry;
  const realServers = new Map(service.realServers).set(name, {
    ...server,
    config: { ...server.config, weight: 0 },
  });
  // If no other node serves, the NAT servers leave at once with their connections (`ForceRemoved`).
  for (const [key, natServer] of servingServers.length > 1 ? [] : leavingNatServers)
    realServers.set(key, { ...server, key: natServer.key, config: natServer.config, intent: 'ForceRemoved' });
  return { ...service, realServers };
}
