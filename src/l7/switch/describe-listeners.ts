import { failureReasons, type FailureReason } from '#health/pure';
import type { ListenerResponses, RealServerOverview, Responses, RouteOverview } from '#overview';
import { listTables } from './configuration/route-map.ts';
import type { NamedShare, RuleName } from './desired/backends.ts';
import type { DesiredSwitchState } from './desired/desired-state.ts';
import { listOutcomes, type HostTable } from './routes/route-table.ts';

/** The routes of one listener that HAProxy has, and the servers of their backends. */
export interface ListenerStats extends ListenerResponses {
  readonly routes: readonly RouteOverview[];
  readonly realServers: readonly RealServerOverview[];
}

/**
 * Describes the routes and servers of each wanted listener, for `status`, `inspect` and `ui`.
 * @param failing why each server is down, by the id of its check; undefined before its first probe
 */
export function describeListeners(
  desired: Pick<DesiredSwitchState, 'configuration' | 'rows' | 'allocations' | 'leaving' | 'checks'>,
  failing: ReadonlyMap<string, FailureReason | undefined>,
  isWanted: (name: string) => boolean,
): readonly ListenerStats[] {
  const sections = Map.groupBy(desired.allocations, ({ name }) => name);
  const failed = desired.checks.filter(({ id }) => failing.has(id));
  const down = Map.groupBy(failed, ({ backend }) => backend);
  const describeBackend = ({ name, object }: NamedShare['backend']): readonly RealServerOverview[] => {
    const rows = new Map<string, RealServerOverview>();
    for (const { slots, weights } of sections.get(name) ?? [])
      for (const address of slots.filter((slot) => slot !== undefined)) {
        const isLeaving = desired.leaving.has(address);
        const [state, reason] = isLeaving
          ? (['Draining', 'Drained'] as const)
          : (['Serving', 'Configured'] as const);
        rows.set(address, { address, backend: name, object, state, reason, weight: weights?.[address] ?? 1 });
      }
    for (const { id, server: address } of down.get(name) ?? []) {
      const reason = failing.get(id);
      const message = reason === undefined ? 'no probe has finished yet' : failureReasons[reason];
      const row = { ...rows.get(address), address, backend: name, object, health: { isUp: false } };
      rows.set(address, { ...row, state: 'Failing', reason: reason ?? 'NotAskedYet', message });
    }
    return [...rows.values()];
  };
  return desired.configuration.listeners.flatMap(({ name }, index) => {
    if (!isWanted(name)) return [];
    const all = listUses(listTables(desired.rows, index + 1));
    const uses = [...Map.groupBy(all, ({ rule }) => rule.route).values()];
    const backends = new Map(uses.flat().map(({ backend }) => [backend.name, backend]));
    const realServers = [...backends.values()].flatMap(describeBackend);
    return [{ name, routes: uses.flatMap(describeRoute), realServers }];
  });
}

/**
 * Adds the counts of responses to a listener and its backends.
 * @param counted by the name of the listener or backend
 */
export function addResponses(
  listener: ListenerStats,
  counted: ReadonlyMap<string, Responses>,
): ListenerStats {
  const backends = listener.routes
    .flatMap((route) => route.backends)
    .flatMap((name) => {
      const responses = counted.get(name);
      return responses === undefined ? [] : [[name, responses] as const];
    });
  return {
    ...listener,
    responses: counted.get(listener.name),
    backendResponses: Object.fromEntries(backends),
  };
}

/** A rule that sends requests for a host to a backend. */
type BackendUse = Pick<NamedShare, 'backend'> & { readonly rule: RuleName; readonly host: string };

function listUses(tables: readonly HostTable<readonly NamedShare[]>[]): readonly BackendUse[] {
  return tables.flatMap(({ host, paths }) =>
    [...paths.values()]
      .flatMap((decision) => [decision, decision.byLength ?? []].flat())
      .flatMap((decision) => listOutcomes(decision).flat())
      .flatMap(({ rule, backend }) => (rule === undefined ? [] : [{ rule, host, backend }])),
  );
}

/** @param uses of one route */
function describeRoute(uses: readonly BackendUse[]): readonly RouteOverview[] {
  const object = uses[0]?.rule.object;
  const hostnames = [...new Set(uses.map(({ host }) => host))];
  const backends = [...new Set(uses.map(({ backend }) => backend.name))];
  return object ? [{ object, state: 'Ready', reason: 'Accepted', message: '', hostnames, backends }] : [];
}
