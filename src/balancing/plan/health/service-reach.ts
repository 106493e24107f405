import { Caches, emptyMap, keepIfEqual, type IpAddress } from '#base';
import { maxProbePeriodMs } from '#health/pure';
import { vipOrMarkOf, vipsByMark, type VipOrMark } from '../addresses/mark-allocation.ts';
import type { Allocations, DesiredState, DesiredVirtualService } from '../types.ts';
import type { HealthMemory, ServiceHealth } from './health-types.ts';
import { isQuorumMember } from './settling.ts';

/** Whether this director can serve one kernel service. `name` is the key of the service. */
interface ServiceReach {
  readonly name: string;
  readonly vips: readonly IpAddress[];
  /** Whether none of the regular servers, as opposed to sorry servers, works or can be reached. */
  readonly hasNoWorkingServer: boolean;
  /**
   * Whether clients are still handled: by a sorry server, in panic mode (which ignores the checks), or by routing their
   * traffic past an intercepting service.
   */
  readonly hasFallback: boolean;
  /** Whether a reachable server has a weight after the health checks, even if it fails its check. */
  readonly hasServerInUse: boolean;
  /** The longest time between two probes; 0 without a check. */
  readonly intervalMs: number;
  /** The longest time that the check needs to find a failure. */
  readonly detectionMs: number;
}

interface ReachOptions {
  /**
   * Whether other directors may have other objects, as when each reads its own files. Otherwise, a service without
   * servers has none on any director. It then says nothing about this director, and is omitted.
   */
  readonly mayPeersDiffer: boolean;
  /** Returns the interface that leads to a real server if its link is down. That is known without a health check. */
  readonly deadLinkTo: (rip: IpAddress) => string | undefined;
}

type ReachWithoutVips = Omit<ServiceReach, 'name' | 'vips'> & { readonly vipOrMark: VipOrMark };

/**
 * Reports for each virtual service whether this director has a working real server. Its VRRP priority depends on that.
 * @param declared the desired state as the objects describe it
 * @param unrouted the services without a route to any server
 */
export function listServiceReach(
  declared: DesiredState,
  health: HealthMemory,
  options: ReachOptions,
  caches = new Caches(),
  unrouted: ReadonlyMap<string, true> = emptyMap,
): readonly ServiceReach[] {
  const services = caches.join(reachOf, [declared.services, health.services], options);
  return caches.memo(withVips, services, { marks: declared.allocations.marks, unrouted });
}

function reachOf(
  service: DesiredVirtualService | undefined,
  health: ServiceHealth | undefined,
  { mayPeersDiffer, deadLinkTo }: ReachOptions,
  last: ReachWithoutVips | undefined,
): ReachWithoutVips | undefined {
  // No election can move the address of a node.
  if (service === undefined || service.isForProbes || service.isOnNode) return undefined;
  // An entry with `refuses` is no server: the director itself refuses its clients.
  const serversWithWeight = [...service.realServers.values()].filter(
    ({ config, refuses }) => config.weight > 0 && !refuses,
  );
  // `omitsPeers` means that the service has servers, which were left out because they are other directors.
  if (serversWithWeight.length === 0 && !mayPeersDiffer && !service.omitsPeers) return undefined;
  const members = serversWithWeight.filter(isQuorumMember);
  const { counts, isAllSilent = false, isSorryServing = false, isPanicking = false } = health ?? {};
  // A server with `graceUntilMs` does not respond, and counts as up only because the director is or was isolated. Such
  // a sorry server is no fallback.
  const hasSorryFallback =
    isSorryServing &&
    [...(health?.servers ?? [])].some(
      ([key, { isUp, graceUntilMs }]) =>
        service.realServers.get(key)?.isSorry && isUp && graceUntilMs === undefined,
    );
  const check = (members.length > 0 ? members : serversWithWeight).find(
    (server) => server.check !== undefined,
  )?.check;
  const intervalMs = check === undefined ? 0 : maxProbePeriodMs(check.probe);
  return keepIfEqual(last, {
    vipOrMark: vipOrMarkOf(service),
    hasNoWorkingServer:
      counts?.up === 0 || isAllSilent || members.every(({ key }) => deadLinkTo(key.rip) !== undefined),
    hasServerInUse: [...(health?.effective.realServers.values() ?? [])].some(
      ({ key, config, refuses }) => config.weight > 0 && !refuses && deadLinkTo(key.rip) === undefined,
    ),
    hasFallback: hasSorryFallback || isPanicking || service.policy.hasBypass === true,
    intervalMs,
    detectionMs: ((check?.policy.failureThreshold ?? 0) + 1) * intervalMs + (check?.probe.timeoutMs ?? 0),
  });
}

function withVips(
  services: ReadonlyMap<string, ReachWithoutVips>,
  { marks, unrouted }: Pick<Allocations, 'marks'> & { readonly unrouted: ReadonlyMap<string, true> },
): readonly ServiceReach[] {
  const vipsOfMark = vipsByMark(marks);
  const list: ServiceReach[] = [];
  services.forEach(
    ({ vipOrMark, hasNoWorkingServer, hasFallback, hasServerInUse, intervalMs, detectionMs }, name) => {
      const isRouted = !unrouted.has(name);
      list.push({
        name,
        vips: listVips(vipOrMark, vipsOfMark),
        hasNoWorkingServer: hasNoWorkingServer || !isRouted,
        hasFallback,
        hasServerInUse: hasServerInUse && isRouted,
        intervalMs,
        detectionMs,
      });
    },
  );
  return list;
}

/** Returns the longest interval of the health checks behind each VIP that has any. */
export function listCheckIntervals({ services, allocations }: DesiredState): ReadonlyMap<IpAddress, number> {
  const vipsOfMark = vipsByMark(allocations.marks);
  const intervals = new Map<IpAddress, number>();
  for (const service of services.values()) {
    const [check, vipOrMark] = [checkOf(service), vipOrMarkOf(service)];
    if (check === undefined) continue;
    for (const vip of listVips(vipOrMark, vipsOfMark))
      intervals.set(vip, Math.max(intervals.get(vip) ?? 0, maxProbePeriodMs(check.probe)));
  }
  return intervals;
}

/** Returns the VIPs of the services that wait for new servers to pass their first probe or their start delay. */
export function listStartingVips(
  health: HealthMemory,
  { allocations }: DesiredState,
): ReadonlySet<IpAddress> {
  const vipsOfMark = vipsByMark(allocations.marks);
  const vips = new Set<IpAddress>();
  health.services.forEach(({ declared, isSettling }) => {
    if (isSettling) for (const vip of listVips(vipOrMarkOf(declared), vipsOfMark)) vips.add(vip);
  });
  return vips;
}

function listVips(vipOrMark: VipOrMark, vipsOfMark: ReturnType<typeof vipsByMark>): readonly IpAddress[] {
  return typeof vipOrMark === 'number' ? (vipsOfMark.get(vipOrMark) ?? []) : [vipOrMark];
}

/**
 * Returns the services that this director may be unable to serve because it is isolated. That is normally all of them.
 * There is one exception: the only sign of isolation is that most checked servers fail, and these all belong to one of
 * several namespaces. Only the checked services are then returned, because their failures say nothing about the other
 * namespaces.
 */
export function listIsolatedServices(
  health: HealthMemory,
  { services }: Pick<DesiredState, 'services'>,
): 'All' | ReadonlyMap<string, true> {
  if (health.isolation !== 'MostServersFail') return health.isolation === undefined ? emptyMap : 'All';
  const checkedServices = [...health.services].filter(
    ([, { declared, servers }]) =>
      declared.policy.hasBypass !== true &&
      [...servers.values()].some(({ isUp, checkState }) => isUp && checkState !== undefined),
  );
  const namespaces = new Set(checkedServices.map(([, { declared }]) => declared.owner.namespace));
  const affectsAllServices =
    namespaces.size > 1 || [...services.values()].every(({ owner }) => namespaces.has(owner.namespace));
  return affectsAllServices ? 'All' : new Map(checkedServices.map(([key]) => [key, true]));
}

function checkOf({ realServers }: DesiredVirtualService) {
  for (const { check } of realServers.values()) if (check !== undefined) return check;
  return undefined;
}
