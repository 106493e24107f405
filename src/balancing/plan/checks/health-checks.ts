import { emptyMap, isEqualJson, objectKey } from '#base';
import type { Beginning, Check, CheckState } from '#health/pure';
import type { IpvsTable, ObservedVirtualService } from '#ipvs/pure';
import { formatEntry } from '../format-entry.ts';
import type { DesiredRealServer, DesiredVirtualService, ServerCheck } from '../types.ts';

/** A real server that is checked, and the name of its check. */
export interface CheckedServer {
  /** `formatEntry` of the two keys. */
  readonly entry: string;
  readonly serviceKey: string;
  readonly serverKey: string;
  readonly check: ServerCheck;
  readonly server: DesiredRealServer;
  readonly service: DesiredVirtualService;
}

/** The checked real servers of a service. They include draining ones, because these may be needed again at once. */
export function listCheckedServers(
  serviceKey: string,
  service: DesiredVirtualService | undefined,
): readonly CheckedServer[] {
  if (service === undefined) return [];
  return [...service.realServers].flatMap(([serverKey, server]) => {
    const { check } = server;
    return check
      ? { entry: formatEntry(serviceKey, serverKey), serviceKey, serverKey, check, server, service }
      : [];
  });
}

/** Whether two lists contain the same checks of the same servers. Other fields of the servers may differ. */
export function isSameChecks(a: readonly CheckedServer[], b: readonly CheckedServer[]): boolean {
  return (
    a.length === b.length &&
    a.every(({ entry, check }, index) => entry === b[index]?.entry && isEqualJson(check, b[index].check))
  );
}

/** What is known of the servers besides their own entries in the kernel. */
interface History {
  /** From `describeFormer`. */
  readonly former?: ReadonlyMap<string, Beginning>;
  /** From `listMovingServers`. */
  readonly moving?: ReadonlySet<string>;
  readonly wasIsolated?: boolean | undefined;
}

/**
 * Returns the checks that should run. Until the first probes complete, a server in the kernel keeps its state there, so
 * a director restart or a new check neither empties the table nor readmits a failed server.
 * @param isFirst true in the first reconcile of this process: a server that is then missing from our services was
 * removed by the previous process
 */
export function describeChecks(
  checked: readonly CheckedServer[],
  table: Pick<IpvsTable, 'get'>,
  isFirst: boolean,
  { former = emptyMap, moving = new Set(), wasIsolated = false }: History = {},
): readonly Check[] {
  // The services whose weights show most about health come first, because checks that share a probe all begin like
  // the first. A weight proves health, except in panic or isolation. Its absence can have other causes, such as a drain.
  const doubt = ({ entry, serviceKey, serverKey, service }: CheckedServer): number => {
    const servers = table.get(serviceKey)?.realServers;
    if (!servers?.get(serverKey)?.config.weight && !moving.has(entry)) return servers ? 1 : 3;
    return wasIsolated || service.policy.panicThresholdPercent > 0 ? 2 : 0;
  };
  return (isFirst ? checked.toSorted((a, b) => doubt(a) - doubt(b)) : checked).map((one) => ({
    id: one.entry,
    probe: one.check.probe,
    tenant: one.server.owner.namespace,
    policy: one.check.policy,
    beginning:
      (former.size === 0 ? undefined : former.get(nameServer(one, 'address'))) ??
      (moving.has(one.entry)
        ? { kind: 'kept', isUp: true }
        : beginningOf(one, table.get(one.serviceKey), isFirst)),
  }));
}

/** A change of `portGrouping` replaces the kernel services, and their servers begin as healthy as they were. */
export function describeFormer(
  removed: readonly CheckedServer[],
  stateOf: (entry: string) => CheckState | undefined,
): ReadonlyMap<string, Beginning> {
  const former = new Map<string, Beginning>();
  for (const [name, ports] of Map.groupBy(removed, (one) => nameServer(one, 'mark'))) {
    const isUp = ports.every(({ entry }) => stateOf(entry)?.isUp === true);
    former.set(name, { kind: 'new', initialState: isUp ? 'Up' : 'Down' });
  }
  return former;
}

function nameServer({ server, service }: CheckedServer, kind: 'mark' | 'address'): string {
  return `${objectKey(server.owner)} ${server.key.rip} ${service.key.kind === kind}`;
}

function beginningOf(
  { serverKey, check, server, service: { policy } }: CheckedServer,
  service: ObservedVirtualService | undefined,
  isFirst: boolean,
): Beginning {
  const there = service?.realServers.get(serverKey);
  if (there === undefined) {
    const wasTakenOut = isFirst && service !== undefined;
    return { kind: 'new', initialState: wasTakenOut ? 'Down' : check.initialState };
  }
  // The kernel does not show its health, and assuming it down until the first response would move its clients.
  if (server.intent === 'Drained') return { kind: 'kept', isUp: true };
  const { weight } = there.config;
  // The object sets weight 0, so the weight in the kernel does not show the server's health.
  if (weight === 0 && server.config.weight === 0) return { kind: 'new', initialState: check.initialState };
  // A server at weight 0 returns after one probe, unless it has surely failed its check. It has not if this process was
  // running, or if `Remove` would have deleted it. A lost quorum also sets the weight 0.
  return weight === 0 && (!isFirst || policy.hasOwnQuorum || policy.onFailure === 'Remove')
    ? { kind: 'new', initialState: 'Down' }
    : { kind: 'kept', isUp: weight > 0 };
}
