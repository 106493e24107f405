import { Caches, withEdits } from '#base';
import type { DesiredRealServer, DesiredState, DesiredVirtualService } from '../types.ts';

/** The weights that a standalone director has computed for one VirtualService, in the unit of the kernel. */
export interface AdvisedWeights {
  readonly byAddress: ReadonlyMap<string, number>;
  /**
   * The kernel weight for a configured weight of 1. A RealServer with `refuse` stands for a share of clients that the
   * director itself refuses. Its weight is multiplied by this scale, so that its share stays as configured.
   */
  readonly scale: number;
  /**
   * Whether each RealServer with `weightOf: Group` keeps its configured share, so that load shifts weight only within
   * it.
   */
  readonly hasFixedGroupShares: boolean;
}

/**
 * Replaces the configured weights by computed ones. Weight 0 stays 0, and sorry servers stay as they are. A service
 * keeps its identity while its weights do.
 *
 * @param advice by the name of the IPVS service
 */
export function applyAdvisedWeights(
  declaredState: DesiredState,
  advice: ReadonlyMap<string, AdvisedWeights>,
  caches = new Caches(),
): DesiredState {
  const services = new Map<string, DesiredVirtualService>();
  for (const [name, weights] of advice) {
    const service = declaredState.services.get(name);
    if (service !== undefined) services.set(name, caches.memo(withAdvisedWeights, service, weights));
  }
  return { ...declaredState, services: withEdits(declaredState.services, services) };
}

function withAdvisedWeights(
  service: DesiredVirtualService,
  { byAddress, scale, hasFixedGroupShares }: AdvisedWeights,
): DesiredVirtualService {
  const realServers = new Map<string, DesiredRealServer>();
  for (const [name, { hasGroupWeight, ...server }] of service.realServers) {
    const { key, config, configuredWeight, isSorry, refuses } = server;
    const advised = refuses ? Math.max(1, Math.round(configuredWeight * scale)) : byAddress.get(key.rip);
    const weight = isSorry || config.weight === 0 ? config.weight : (advised ?? config.weight);
    realServers.set(name, {
      ...server,
      ...(hasFixedGroupShares && hasGroupWeight && { hasGroupWeight }),
      isAdvised: true,
      config: { ...config, weight },
    });
  }
  return { ...service, realServers };
}
