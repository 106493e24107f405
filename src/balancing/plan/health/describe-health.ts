import { formatObjectRef } from '#api';
import { compareText, withoutZeroPort } from '#base';
import { describeCheck, describeCheckFailure, type FailureReason } from '#health/pure';
import type { HealthMemory, ServerHealth, ServiceHealth } from './health-types.ts';
import type { DesiredRealServer } from '../types.ts';

/** A real server that should get clients and does not, with the reason. */
export interface FailingServer {
  /** The result of `formatVirtualServiceKey`. */
  readonly service: string;
  /** The result of `formatRealServerKey`. */
  readonly realServer: string;
  /** `RealServer namespace/name`; for `sorryServer`, its VirtualService. */
  readonly object: string;
  /**
   * `NotAskedYet` means that no probe has completed yet. `Flapping` means that the server passes now, but has failed
   * too often to get clients yet.
   */
  readonly reason: FailureReason | 'NotAskedYet' | 'Flapping';
  /** The check and its result, such as `GET /healthz: 404, expected 200-399`. */
  readonly cause: string | undefined;
  /**
   * Whether the server is a pod in the namespace of the service, whose users may then see `cause`. For any other
   * address, that would let a tenant explore the network.
   */
  readonly isOwnPod: boolean;
  /** Since when it fails, on the monotonic clock that the threads of the director share. */
  readonly sinceMs: number;
}

/** The state of a service with failing servers. */
export type ServiceFault =
  /** Some servers are down, and the others are enough for the quorum. */
  | 'Degraded'
  | 'QuorumLost'
  /** The quorum is lost, and the sorry server responds. */
  | 'SorryServer'
  /** So few servers are up that health is ignored. */
  | 'HealthIgnored'
  | 'NoneUp';

export interface DegradedService {
  readonly service: string;
  /** `VirtualService namespace/name` */
  readonly object: string;
  readonly fault: ServiceFault;
  /**
   * Why the first failing pod of the service's namespace fails, such as `10.1.0.5:80 fails GET /: 404, expected
   * 200-399`.
   */
  readonly cause?: string;
  readonly up: number;
  readonly total: number;
}

/** A RealServer with addresses that fail on this director. */
export interface DegradedRealServer {
  readonly object: string;
  readonly failing: number;
  readonly total: number;
}

/** Lists only the exceptions: healthy services and servers are omitted. */
export interface HealthSummary {
  readonly failing: readonly FailingServer[];
  readonly services: readonly DegradedService[];
  readonly realServers: readonly DegradedRealServer[];
  /** The number of real servers that are checked. */
  readonly checked: number;
}

/** Summarises the failing servers and services for the status. `declared` is a service as its objects describe it. */
export function describeHealth({ services }: HealthMemory): HealthSummary {
  const failing: FailingServer[] = [];
  const degraded: DegradedService[] = [];
  const addresses = new Map<string, { readonly all: Set<string>; readonly down: Set<string> }>();
  let checked = 0;
  for (const [service, health] of services) {
    const examples: string[] = [];
    for (const [key, server] of health.declared.realServers) {
      const serverHealth = health.servers.get(key);
      if (server.check === undefined || serverHealth === undefined) continue;
      checked++;
      // The failure of a server that drains or has weight 0 does not matter.
      if (server.config.weight === 0) continue;
      const object = formatObjectRef(server.owner);
      // A standby is alive but declines clients, as a database replica does, which is no failure.
      const isAsExpected = serverHealth.isUp || health.standbys.has(key);
      if (server.owner.kind === 'RealServer')
        recordAddressHealth(addresses, object, server.key.rip, isAsExpected);
      if (isAsExpected) continue;
      const cause = describeFailure(server, serverHealth);
      const isOwnPod =
        server.checksOwnPod === true && server.owner.namespace === health.declared.owner.namespace;
      if (isOwnPod && cause !== undefined) examples.push(`${withoutZeroPort(key)} fails ${cause}`);
      failing.push({ service, realServer: key, object, cause, isOwnPod, ...reasonOf(serverHealth) });
    }
    const fault = faultOf(health);
    if (fault === undefined) continue;
    const [example] = examples.toSorted();
    degraded.push({
      service,
      object: formatObjectRef(health.declared.owner),
      fault,
      up: health.isAllSilent ? 0 : health.counts.up,
      total: health.counts.total,
      ...(example !== undefined && { cause: example }),
    });
  }
  // The lists are sorted, because the order of the maps depends on earlier edits, and messages name the first entries.
  return {
    failing: failing.toSorted(
      (a, b) => compareText(a.service, b.service) || compareText(a.realServer, b.realServer),
    ),
    services: degraded.toSorted((a, b) => compareText(a.service, b.service)),
    realServers: [...addresses].flatMap(([object, { all, down }]) =>
      down.size === 0 ? [] : [{ object, failing: down.size, total: all.size }],
    ),
    checked,
  };
}

/** Returns the check of a server and its result, such as `GET /healthz: 404, expected 200-399`, unless it passes. */
export function describeFailure(server: DesiredRealServer, { checkState }: ServerHealth): string | undefined {
  if (server.check === undefined || checkState?.reason === undefined || checkState.isUp) return undefined;
  return `${describeServerCheck(server)}: ${describeCheckFailure(server.check.probe.spec, checkState.reason, checkState.status)}`;
}

/** Names the check of a server, and where it goes unless that is the server's own address and port. */
export function describeServerCheck({ key, check }: DesiredRealServer): string | undefined {
  if (check === undefined) return undefined;
  const { spec, target } = check.probe;
  const port = target.port === 0 || target.port === key.port ? '' : ` on port ${target.port}`;
  return `${describeCheck(spec)}${port}${check.goesThroughService ? ' through the VIP' : ''}`;
}

function recordAddressHealth(
  addresses: Map<string, { readonly all: Set<string>; readonly down: Set<string> }>,
  object: string,
  rip: string,
  isUp: boolean,
): void {
  const sets = addresses.getOrInsertComputed(object, () => ({ all: new Set(), down: new Set() }));
  sets.all.add(rip);
  if (!isUp) sets.down.add(rip);
}

function reasonOf({
  checkState,
  heldUntilMs,
  flaps,
}: ServerHealth): Pick<FailingServer, 'reason' | 'sinceMs'> {
  // `fallsMs` has the times of the server's recent failures. `heldUntilMs` is set while flap damping keeps it out.
  const sinceMs = flaps.fallsMs.at(-1) ?? checkState?.sinceMs ?? 0;
  if (heldUntilMs !== undefined) return { reason: 'Flapping', sinceMs };
  return { reason: checkState?.reason ?? 'NotAskedYet', sinceMs };
}

function faultOf(health: ServiceHealth): ServiceFault | undefined {
  const { up, total } = health.counts;
  if (health.isPanicking) return 'HealthIgnored';
  if (health.isSorryServing) return 'SorryServer';
  // `isAllSilent` means that servers count as up only because the director is isolated, and none replies.
  if ((total > 0 && up === 0) || health.isAllSilent) return 'NoneUp';
  if (total > 0 && !health.isQuorumMet) return 'QuorumLost';
  return up < total ? 'Degraded' : undefined;
}
