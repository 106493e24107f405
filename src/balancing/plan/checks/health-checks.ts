import { emptyMap, isEqualJson, objectKey } from '#base';
import type { CheckStart, Check, CheckState } from '#health/pure';
import type { IpvsTable, ObservedVirtualService } from '#ipvs/pure';
import { formatEntry } from '../format-entry.ts';
import type { DesiredRealServer, DesiredVirtualService, ServerCheck } from '../types.ts';

/** A real server that has a health check, with its service. */
export interface CheckedServer {
  /** The keys of service and server joined (`formatEntry`). It is also the id of the check. */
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
interface CheckHistory {
  /**
   * The health that servers had in the kernel services that a change of `portGrouping` has replaced
   * (`inheritCheckStates`).
   */
  readonly formerHealth?: ReadonlyMap<string, CheckStart>;
  /** The entries that still get their clients from such a replaced service (`listRegroupedEntries`). */
  readonly movingEntries?: ReadonlySet<string>;
  /** Whether the previous process was isolated, so that it kept silent servers in use. */
  readonly wasIsolated?: boolean | undefined;
}

/**
 * Returns the checks that should run, each with the state in which it starts. A `kept` state continues as if probes had
 * proved it. A `new` state is only assumed until the first probe. A server that is in the kernel starts in the state
 * that its weight there shows, so that a director restart or a new check neither empties the table nor readmits a
 * failed server.
 * @param isFirstReconcile true in the first reconcile of this process: a server that is then missing from our services
 * was removed by the previous process
 */
export function describeChecks(
  checked: readonly CheckedServer[],
  table: Pick<IpvsTable, 'get'>,
  isFirstReconcile: boolean,
  { formerHealth = emptyMap, movingEntries = new Set(), wasIsolated = false }: CheckHistory = {},
): readonly Check[] {
  // Checks that share a probe all begin with the state of the first. So the entries whose kernel weight says most about
  // health come first:
  // 0: it has a weight, which proves that it was healthy.
  // 1: it has none, which can have other causes too, such as a drain.
  // 2: it has a weight, but panic mode or isolation may have kept a failing server in use.
  // 3: the kernel does not have the service.
  const uncertainty = ({ entry, serviceKey, serverKey, service }: CheckedServer): number => {
    const servers = table.get(serviceKey)?.realServers;
    if (!servers?.get(serverKey)?.config.weight && !movingEntries.has(entry)) return servers ? 1 : 3;
    return wasIsolated || service.policy.panicThresholdPercent > 0 ? 2 : 0;
  };
  return (isFirstReconcile ? checked.toSorted((a, b) => uncertainty(a) - uncertainty(b)) : checked).map(
    (checkedServer) => ({
      id: checkedServer.entry,
      probe: checkedServer.check.probe,
      tenant: checkedServer.server.owner.namespace,
      policy: checkedServer.check.policy,
      start:
        (formerHealth.size === 0
          ? undefined
          : formerHealth.get(keyAcrossRegrouping(checkedServer, 'address'))) ??
        (movingEntries.has(checkedServer.entry)
          ? { kind: 'kept', isUp: true }
          : initialHealthOf(checkedServer, table.get(checkedServer.serviceKey), isFirstReconcile)),
    }),
  );
}

/**
 * Returns the states in which checks start after a change of `portGrouping`. That change replaces the kernel services,
 * and their servers begin as healthy as they were.
 */
export function inheritCheckStates(
  removed: readonly CheckedServer[],
  stateOf: (entry: string) => CheckState | undefined,
): ReadonlyMap<string, CheckStart> {
  const former = new Map<string, CheckStart>();
  for (const [name, ports] of Map.groupBy(removed, (checkedServer) =>
    keyAcrossRegrouping(checkedServer, 'mark'),
  )) {
    const isUp = ports.every(({ entry }) => stateOf(entry)?.isUp === true);
    former.set(name, { kind: 'new', initialState: isUp ? 'Up' : 'Down' });
  }
  return former;
}

/**
 * Returns a key by which a server finds its own former health after a change of `portGrouping`. Removed servers are
 * keyed with `mark`, and new ones with `address`. So the two get the same key only if their kernel services are of
 * different kinds.
 */
function keyAcrossRegrouping({ server, service }: CheckedServer, kind: 'mark' | 'address'): string {
  return `${objectKey(server.owner)} ${server.key.rip} ${service.key.kind === kind}`;
}

/** Derives the state in which a check starts from the server's entry in the kernel. */
function initialHealthOf(
  { serverKey, check, server, service: { policy } }: CheckedServer,
  service: ObservedVirtualService | undefined,
  isFirstReconcile: boolean,
): CheckStart {
  const observed = service?.realServers.get(serverKey);
  if (observed === undefined) {
    const wasTakenOut = isFirstReconcile && service !== undefined;
    return { kind: 'new', initialState: wasTakenOut ? 'Down' : check.initialState };
  }
  // The kernel does not show the health of a drained server. Assuming it down until the first response would move its
  // persistent clients.
  if (server.intent === 'Drained') return { kind: 'kept', isUp: true };
  const { weight } = observed.config;
  // The object sets weight 0, so the weight in the kernel does not show the server's health.
  if (weight === 0 && server.config.weight === 0) return { kind: 'new', initialState: check.initialState };
  // Weight 0 proves a failed check only in the first reconcile, and only if the service has neither `onFailure:
  // Remove`, which would have deleted the server, nor a configured quorum, whose loss may have set the weight. Without
  // that proof, the server starts as `new`, and so returns after one good probe.
  return weight === 0 && (!isFirstReconcile || policy.hasConfiguredQuorum || policy.onFailure === 'Remove')
    ? { kind: 'new', initialState: 'Down' }
    : { kind: 'kept', isUp: weight > 0 };
}
