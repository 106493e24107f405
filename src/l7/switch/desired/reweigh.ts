import type { DesiredSwitchState } from './desired-state.ts';
import type { WeightOf } from './weighted-pools.ts';

/**
 * Returns the same desired state with the current load-based weights of its servers. `allocations` are the `backend`
 * sections of HAProxy's configuration, and a `pool` is the group of servers whose weights are computed together.
 */
export function withCurrentWeights<State extends Pick<DesiredSwitchState, 'allocations' | 'configuration'>>(
  desired: State,
  weightOf: WeightOf,
): State {
  const allocations = desired.allocations.map((allocation) => {
    const { pool, weights } = allocation;
    if (pool === undefined || weights === undefined) return allocation;
    const currentWeights = Object.entries(weights).map(
      // A weight of 0 stays, because that server only keeps its sessions.
      ([server, weight]) => [server, weight === 0 ? 0 : (weightOf(pool, server) ?? weight)] as const,
    );
    if (currentWeights.every(([server, weight]) => weights[server] === weight)) return allocation;
    return { ...allocation, weights: Object.fromEntries(currentWeights) };
  });
  return { ...desired, allocations, configuration: { ...desired.configuration, backends: allocations } };
}
