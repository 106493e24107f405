/**
 * IPVS finds a client's entry by its source port before it schedules. A client that keeps its port therefore stays with
 * its server for as long as that is in the kernel, whatever its weight.
 */
import { ipFamily } from '#base';
import type { PortSpan } from '#host-network/pure';
import {
  formatRealServerKey,
  formatVirtualServiceKey,
  type ConnectionCounts,
  type RealServerKey,
  type VirtualServiceKey,
} from '#ipvs/pure';
import { doPortsOverlap } from '../addresses/claims.ts';
import type { DesiredRealServer, DesiredState, DesiredVirtualService, DrainRecord } from '../types.ts';

export function hasFailed(server: DesiredRealServer | undefined): boolean {
  return server?.isDead === true || server?.absence !== undefined;
}

/** Whether a server has failed or is going away, as opposed to a healthy one that a user drains. */
export function isLost(server: DesiredRealServer | undefined): boolean {
  return server === undefined || hasFailed(server) || server.drainDeadlineMs !== undefined;
}

/** Selects the services with a dead server that has a written weight of 0. */
export function ifDeadAtZero({ realServers }: DesiredVirtualService): true | undefined {
  for (const { isDead, isDrained } of realServers.values()) if (isDead && !isDrained) return true;
  return undefined;
}

/** Whether UDP flows leave a server despite `udpSeconds`: it may not respond any more, and another one would. */
export function areFlowsStranded(
  server: DesiredRealServer | undefined,
  service: DesiredVirtualService | undefined,
): boolean {
  if (server?.isDead !== true && server?.absence !== 'Unready') return false;
  return service === undefined || [...service.realServers.values()].some(({ config }) => config.weight > 0);
}

/** A half-closed connection counts like a UDP flow, and gets this long to finish. */
const closingMs = 3000;

/**
 * Whether a server of a service for both TCP and UDP must be deleted before its drain ends. Nothing else moves its UDP
 * flows, but it also cuts the TCP connections, so it waits for those unless the server is silent.
 */
export function mustFreeFlows(
  { server, isStranded }: { readonly server: DesiredRealServer | undefined; readonly isStranded: boolean },
  { inactive }: ConnectionCounts,
  { sinceMs, idleSinceMs = Infinity, settings }: DrainRecord,
  nowMs: number,
): boolean {
  if (inactive === 0) return false;
  if (isStranded && server?.isSilent === true) return nowMs - sinceMs >= closingMs;
  const isDue =
    isStranded || ((server === undefined || hasFailed(server)) && nowMs - sinceMs >= settings.udpMs);
  return isDue && nowMs - idleSinceMs >= closingMs;
}

/**
 * Finds a server of a removed kernel service in the one that has taken over its VIPs and a port, as after a change of
 * `portGrouping`. IPVS cannot move connections between the two.
 */
export function findRegrouped(
  key: VirtualServiceKey,
  { rip, port }: RealServerKey,
  { services, allocations, acceptedServices }: DesiredState,
): DesiredRealServer | undefined {
  const marks = Object.values(allocations.marks);
  const spans: readonly PortSpan[] =
    key.kind === 'address'
      ? [{ ...key, endPort: key.port }]
      : marks.flatMap(({ mark, vip, claims }) =>
          mark === key.mark ? claims.map((claim) => ({ ...claim, vip })) : [],
        );
  if (!spans.every(({ vip }) => acceptedServices.vips.has(vip))) return undefined;
  return spans.flatMap((span) => {
    const heirs = marks
      .filter(({ vip, claims }) => vip === span.vip && claims.some((claim) => doPortsOverlap(claim, span)))
      .map(({ mark }): VirtualServiceKey => ({ kind: 'mark', family: ipFamily(span.vip), mark }));
    const target = port || span.port;
    const names = [target, ...(target === span.port ? [0] : [])].map((one) =>
      formatRealServerKey({ rip, port: one }),
    );
    return [...heirs, { ...span, kind: 'address' } as const].flatMap((heir) =>
      names.flatMap((name) => services.get(formatVirtualServiceKey(heir))?.realServers.get(name) ?? []),
    );
  })[0];
}
