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
  const ownNode = paths?.nodes.find(({ hardwareAddress }) => hardwareAddress === paths.hardwareAddress);
  if (ownNode === undefined) return service;
  const serving = [...service.realServers].filter(([, { config }]) => config.weight > 0);
  const ownEntry = serving.find(([, { key }]) => ownNode.addresses.includes(key.rip));
  if (ownEntry === undefined) return service;
  const leaving = [...observed.realServers].filter(
    ([key, { config }]) =>
      config.forwarding === 'NAT' && (service.bridged !== undefined || !service.realServers.has(key)),
  );
  if (leaving.length === 0) return service;
  const [name, server] = ownEntry;
  const realServers = new Map(service.realServers).set(name, {
    ...server,
    config: { ...server.config, weight: 0 },
  });
  for (const [key, natServer] of serving.length > 1 ? [] : leaving)
    realServers.set(key, { ...server, key: natServer.key, config: natServer.config, intent: 'ForceRemoved' });
  return { ...service, realServers };
}
