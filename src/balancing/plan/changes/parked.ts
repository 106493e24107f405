import type { ObservedRealServer } from '#ipvs/pure';
import { isServedAnywhere } from '../services/scheduled-alike.ts';
import {
  defaultDrainSettings,
  type DesiredRealServer,
  type DesiredState,
  type DesiredVirtualService,
} from '../types.ts';
import { hasUdp } from './drain.ts';

/**
 * Whether a server that may return stays at weight 0, without a drain and its deadline.
 *
 * - An unready pod keeps its open connections, as behind kube-proxy, unless the user has chosen a drain timeout.
 * - Under `sh`, a server without connections keeps its place, because its removal would move the clients of others.
 *   Directors that continue each other's connections by the hash must have equal tables, so they all remove it. So do
 *   all under `mh`, whose table depends on the last weight above 0, which not every director has seen.
 */
export function isParked(
  service: DesiredVirtualService,
  { absence, isDead }: DesiredRealServer,
  { config, connections: { active, inactive } }: ObservedRealServer,
  desired: DesiredState,
): boolean {
  if (absence === undefined || config.weight > 0) return false;
  const hasFlows = inactive > 0 && hasUdp(service.key, desired.allocations.marks);
  if (hasFlows && (isDead || active === 0)) return false;
  if (active > 0) return absence === 'Unready' && service.drain.timeoutMs === defaultDrainSettings.timeoutMs;
  return service.config.scheduler === 'sh' && !isServedAnywhere(service, desired);
}
