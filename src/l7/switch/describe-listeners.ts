import { failureReasons, type FailureReason } from '#health/pure';
import type { ListenerResponses, RealServerOverview, Responses, RouteOverview } from '#overview';
import { listHostTables } from './configuration/route-map.ts';
import type { NamedWeightedBackend, RuleIdentity } from './desired/backends.ts';
import type { DesiredSwitchState } from './desired/desired-state.ts';
import { listOutcomes, type HostTable } from './routes/route-table.ts';

/** The routes of one listener that HAProxy has, and the servers of their backends. */
export interface ListenerStats extends ListenerResponses {
  readonly routes: readonly RouteOverview[];
  readonly realServers: readonly RealServerOverview[];
}

/**
 * Describes the routes and servers of each wanted listener, for `status`, `inspect` and `ui`.
 * @param desired `rows` is HAProxy's route map, `allocations` are its backend sections with their server slots, and
 * `leavingDrainTimeouts` has the servers that drain
 * @param failing why each server is down, by the id of its check; undefined before its first probe
 */
export function describeListeners(
  desired: Pick<
    DesiredSwitchState,
    'configuration' | 'rows' | 'allocations' | 'leavingDrainTimeouts' | 'checks'
  >,
  failing: ReadonlyMap<string, FailureReason | undefined>,
  isWanted: (name: string) => boolean,
): readonly ListenerStats[] {
  const sections = Map.groupBy(desired.allocations, ({ name }) => name);
  const failingChecks = desired.checks.filter(({ id }) => failing.has(id));
  const failingByBackend = Map.groupBy(failingChecks, ({ backend }) => backend);
  const describeBackend = ({
    name,
    object,
  }: NamedWeightedBackend['backend']): readonly RealServerOverview[] => {
    const servers = new Map<string, RealServerOverview>();
    for (const { slots, weights } of sections.get(name) ?? [])
      for (const address of slots.filter((slot) => slot !== undefined)) {
        const isLeaving = desired.leavingDrainTimeouts.has(address);
        const [state, reason] = isLeaving
          ? (['Draining', 'Drained'] as const)
          : (['Serving', 'Configured'] as const);
        servers.set(address, {
          address,
          backend: name,
          object,
          state,
          reason,
          weight: weights?.[address] ?? 1,
        });
      }
    for (const { id, server: address } of failingByBackend.get(name) ?? []) {
      const reason = failing.get(id);
      const message = reason === undefined ? 'no probe has finished yet' : failureReasons[reason];
      const row = { ...servers.get(address), address, backend: name, object, health: { isUp: false } };
      servers.set(address, { ...row, state: 'Failing', reason: reason ?? 'NotAskedYet', message });
    }
    return [...servers.values()];
  };
  return desired.configuration.listeners.flatMap(({ name }, index) => {
    if (!isWanted(name)) return [];
    // The route map numbers the listeners from 1.
    const allUses = listBackendUses(listHostTables(desired.rows, index + 1));
    const usesByRoute = [...Map.groupBy(allUses, ({ rule }) => rule.route).values()];
    const backends = new Map(usesByRoute.flat().map(({ backend }) => [backend.name, backend]));
    const realServers = [...backends.values()].flatMap(describeBackend);
    return [{ name, routes: usesByRoute.flatMap(describeRoute), realServers }];
  });
}

/**
 * Adds the counts of responses to a listener and its backends.
 * @param responsesByName by the name of the listener or backend
 */
export function addResponses(
  listener: ListenerStats,
  responsesByName: ReadonlyMap<string, Responses>,
): ListenerStats {
  const backends = listener.routes
    .flatMap((route) => route.backends)
    .flatMap((name) => {
      const responses = responsesByName.get(name);
      return responses === undefined ? [] : [[name, responses] as const];
    });
  return {
    ...listener,
    responses: responsesByName.get(listener.name),
    backendResponses: Object.fromEntries(backends),
  };
}

/** A rule that sends requests for a host to a backend. */
type BackendUse = Pick<NamedWeightedBackend, 'backend'> & {
  readonly rule: RuleIdentity;
  readonly host: string;
};

/**
 * Lists the backends of each path. A path has a decision, whose outcomes are the sets of backends that its conditions
 * can select. A path of an Ingress may have a second decision, `byLength`, in which the longest match wins.
 */
function listBackendUses(
  tables: readonly HostTable<readonly NamedWeightedBackend[]>[],
): readonly BackendUse[] {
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
