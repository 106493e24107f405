import { Caches, keepIfEqual, type IpAddress } from '../../base/index.ts';
import { longestTurnMs } from '../../health/pure.ts';
import { entranceOf, vipsByMark, type Entrance } from '../addresses/mark-allocation.ts';
import type { Allocations, DesiredState, DesiredVirtualService } from '../types.ts';
import { isMember } from './evaluate-service.ts';
import type { HealthMemory, ServiceHealth } from './health-types.ts';

interface Reach {
  readonly name: string;
  readonly vips: readonly IpAddress[];
  readonly isLost: boolean;
  readonly hasFallback: boolean;
  readonly intervalMs: number;
  readonly detectionMs: number;
}

interface ReachRules {
  /**
   * Whether other directors may have other objects. If not, a service without real servers has none anywhere, and is
   * omitted.
   */
  readonly hasOwnObjects: boolean;
  /** Returns the link to a real server if it is down, which shows without a health check. */
  readonly deadLinkTo: (rip: IpAddress) => string | undefined;
}

type OwnReach = Omit<Reach, 'name' | 'vips'> & { readonly entrance: Entrance };

/**
 * Tells for each virtual service whether this director has a working real server, for the election.
 * @param declared the desired state as the objects describe it
 */
export function listServiceReach(
  declared: DesiredState,
  health: HealthMemory,
  rules: ReachRules,
  caches = new Caches(),
): readonly Reach[] {
  const services = caches.join(reachOf, [declared.services, health.services], rules);
  return caches.memo(withVips, services, { marks: declared.allocations.marks });
}

function reachOf(
  service: DesiredVirtualService | undefined,
  health: ServiceHealth | undefined,
  { hasOwnObjects, deadLinkTo }: ReachRules,
  last: OwnReach | undefined,
): OwnReach | undefined {
  if (service === undefined || service.isForProbes === true) return undefined;
  const members = [...service.realServers.values()].filter(isMember);
  if (members.length === 0 && !hasOwnObjects) return undefined;
  const { counts, isSorryServing = false, isPanicking = false } = health ?? {};
  const check = members.find((server) => server.check !== undefined)?.check;
  const intervalMs = check === undefined ? 0 : longestTurnMs(check.probe);
  return keepIfEqual(last, {
    entrance: entranceOf(service),
    isLost: counts?.up === 0 || members.every(({ key }) => deadLinkTo(key.rip) !== undefined),
    hasFallback: isSorryServing || isPanicking || service.policy.hasBypass === true,
    intervalMs,
    detectionMs: ((check?.policy.failureThreshold ?? 0) + 1) * intervalMs + (check?.probe.timeoutMs ?? 0),
  });
}

function withVips(
  services: ReadonlyMap<string, OwnReach>,
  { marks }: Pick<Allocations, 'marks'>,
): readonly Reach[] {
  const vipsOfMark = vipsByMark(marks);
  const list: Reach[] = [];
  services.forEach(({ entrance, isLost, hasFallback, intervalMs, detectionMs }, name) => {
    const vips = typeof entrance === 'number' ? (vipsOfMark.get(entrance) ?? []) : [entrance];
    list.push({ name, vips, isLost, hasFallback, intervalMs, detectionMs });
  });
  return list;
}
