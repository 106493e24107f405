import { isEqualJson } from '#base';
import type { Beginning, Check } from '#health/pure';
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
}

/** The checked real servers of a service. They include draining ones, because these may be needed again at once. */
export function listCheckedServers(
  serviceKey: string,
  service: DesiredVirtualService | undefined,
): readonly CheckedServer[] {
  return [...(service?.realServers ?? [])].flatMap(([serverKey, server]) => {
    const { check } = server;
    return check === undefined
      ? []
      : [{ entry: formatEntry(serviceKey, serverKey), serviceKey, serverKey, check, server }];
  });
}

/** Whether two lists contain the same checks of the same servers. Other fields of the servers may differ. */
export function isSameChecks(a: readonly CheckedServer[], b: readonly CheckedServer[]): boolean {
  return (
    a.length === b.length &&
    a.every(({ entry, check }, index) => entry === b[index]?.entry && isEqualJson(check, b[index].check))
  );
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
): readonly Check[] {
  return checked.map((one) => ({
    id: one.entry,
    probe: one.check.probe,
    tenant: one.server.owner.namespace,
    policy: one.check.policy,
    beginning: beginningOf(one, table.get(one.serviceKey), isFirst),
  }));
}

function beginningOf(
  { serverKey, check, server }: CheckedServer,
  service: ObservedVirtualService | undefined,
  isFirst: boolean,
): Beginning {
  const there = service?.realServers.get(serverKey);
  if (there === undefined) {
    const wasTakenOut = isFirst && service !== undefined;
    return { kind: 'new', initialState: wasTakenOut ? 'Down' : check.initialState };
  }
  // The kernel does not show its health, and assuming it down until the first response would move its clients.
  if (server.keepsClients) return { kind: 'kept', isUp: true };
  const { weight } = there.config;
  // The object sets weight 0, so the weight in the kernel does not show the server's health.
  return weight === 0 && server.config.weight === 0
    ? { kind: 'new', initialState: check.initialState }
    : { kind: 'kept', isUp: weight > 0 };
}
