import type { ObservedVirtualService } from '#ipvs/pure';
import type { NodePaths } from '#host-network/pure';
import type { DesiredVirtualService } from '../types.ts';

/**
 * Adjusts a service that has switched from NAT to node delivery, on a director that hosts some of its pods.
 *
 * While NAT servers drain, conntrack tracks all packets of the service. Packets for local pods enter the host twice,
 * and kube-proxy translates only what conntrack sees for the first time. Local pods therefore wait until the drains
 * have ended. If no other node serves, the drains end at once.
 */
export function holdBackOwnPods(
  service: DesiredVirtualService,
  observed: ObservedVirtualService,
  paths: NodePaths | undefined,
): DesiredVirtualService {
  const own = paths?.nodes.find(({ hardwareAddress }) => hardwareAddress === paths.hardwareAddress);
  if (own === undefined) return service;
  const serving = [...service.realServers].filter(([, { config }]) => config.weight > 0);
  const found = serving.find(([, { key }]) => own.addresses.includes(key.rip));
  if (found === undefined) return service;
  const leaving = [...observed.realServers].filter(
    ([key, { config }]) =>
      config.forwarding === 'NAT' && (service.bridged !== undefined || !service.realServers.has(key)),
  );
  if (leaving.length === 0) return service;
  const [name, server] = found;
  const realServers = new Map(service.realServers).set(name, {
    ...server,
    config: { ...server.config, weight: 0 },
  });
  for (const [key, there] of serving.length > 1 ? [] : leaving)
    realServers.set(key, { ...server, key: there.key, config: there.config, intent: 'ForceRemoved' });
  return { ...service, realServers };
}
