import { append, listEdits, summing } from '../../base/index.ts';
import type { Beginning, Check } from '../../health/pure.ts';
import type { IpvsTable, ObservedVirtualService } from '../../ipvs/pure.ts';
import { formatEntry } from '../format-entry.ts';
import type { ServerCheck, DesiredRealServer, DesiredState, DesiredVirtualService } from '../types.ts';

/** A real server that is checked, and the name of its check. */
export interface CheckedServer {
  /** `formatEntry` of the two keys. */
  readonly entry: string;
  readonly serviceKey: string;
  readonly serverKey: string;
  readonly check: ServerCheck;
  readonly server: DesiredRealServer;
}

/** With 10,000 real servers this saves a quarter of the CPU time of an edit. */
const checkedServers = new WeakMap<DesiredVirtualService, readonly CheckedServer[]>();

/** The checked real servers of a service. They include draining ones, because these may be needed again at once. */
function checkedOf(key: string, service: DesiredVirtualService): readonly CheckedServer[] {
  let list = checkedServers.get(service);
  if (list === undefined) {
    list = [...service.realServers].flatMap(([serverKey, server]) =>
      server.check === undefined
        ? []
        : [
            {
              entry: formatEntry(key, serverKey),
              serviceKey: key,
              serverKey,
              check: server.check,
              server,
            },
          ],
    );
    checkedServers.set(service, list);
  }
  return list;
}

const countChecked = summing((service: DesiredVirtualService, key: string) => checkedOf(key, service).length);

export function listCheckedServers(services: DesiredState['services']): readonly CheckedServer[] {
  if (countChecked(services) === 0) return [];
  const list: CheckedServer[] = [];
  services.forEach((service, key) => append(list, checkedOf(key, service)));
  return list;
}

/** Whether services are known to be an edit of earlier ones that changed no check. */
export function isEditWithSameChecks(
  before: DesiredState['services'],
  after: DesiredState['services'],
): boolean {
  const edits = listEdits(before, after);
  return edits?.every(({ key, was, is }) => isSameChecks(checkedOf(key, was), checkedOf(key, is))) === true;
}

/** Whether two lists contain the same checks of the same servers. Other fields of the servers may differ. */
export function isSameChecks(a: readonly CheckedServer[], b: readonly CheckedServer[]): boolean {
  return (
    a.length === b.length &&
    a.every(({ entry, check }, index) => entry === b[index]?.entry && check === b[index].check)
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
  table: IpvsTable,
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
