import { labels, type Series } from '#metrics';
import type { WeightReason, WeightBasis } from '#weight';
import type { ControllerMetrics } from '../all-metrics.ts';
import type { ServerState, WeightPool } from '#weight-pools';

/**
 * The values of the metric's label `state`, for a weight pool (the servers of one VirtualService with load-based
 * weights). `following`: the weights follow the load. `held`: they stay because data is missing. `fading`: they return
 * to the start weights, which are those that apply while no load is known. `base`: they do not come from load.
 */
const poolStates = ['following', 'held', 'fading', 'base'] as const;
type PoolState = (typeof poolStates)[number];

/**
 * Provides the metrics of load-based weights, per pool and per endpoint. A process that does not lead reports none.
 *
 * @param pools the current pools; empty in a process that does not lead
 */
export function provideWeightMetrics(metrics: ControllerMetrics, pools: () => readonly WeightPool[]): void {
  metrics.provide('lvs_controller_weight_pools', () => {
    const counts = new Map<PoolState, number>(poolStates.map((state) => [state, 0]));
    for (const { basis } of pools()) {
      const state = stateOf(basis);
      counts.set(state, (counts.get(state) ?? 0) + 1);
    }
    return [...counts].map(([state, count]) => [{ state }, count] as const);
  });
  metrics.provideSeries('lvs_controller_virtual_service_weights', () =>
    pools().map(({ key, basis }) => [
      labels({ virtual_service: key, reason: basis?.reason ?? 'StartWeight' }),
      1,
    ]),
  );
  metrics.provideSeries('lvs_controller_load_source_failing', function* () {
    for (const { key, fault } of pools())
      if (fault !== undefined) yield [labels({ virtual_service: key, reason: fault.reason }), 1];
  });
  const seriesOfServers = function* (
    value: (state: ServerState) => number | undefined,
  ): Series<'virtual_service' | 'address'> {
    for (const pool of pools()) {
      for (const state of pool.states()) {
        const current = value(state);
        const { address } = state.server;
        if (current !== undefined) yield [labels({ virtual_service: pool.key, address }), current];
      }
    }
  };
  metrics.provideSeries('lvs_controller_real_server_weight', () =>
    seriesOfServers(({ weight }) => weight.effectiveWeight),
  );
  metrics.provideSeries('lvs_controller_real_server_capacity_estimate', () =>
    seriesOfServers(({ advised }) => advised?.capacityEstimate),
  );
  metrics.provideSeries('lvs_controller_real_server_in_flight_factor', () =>
    seriesOfServers(({ advised }) => advised?.inFlightFactor),
  );
  metrics.provideSeries('lvs_controller_real_server_metric_age_seconds', () =>
    seriesOfServers(({ advised }) =>
      advised?.metricAgeMs === undefined ? undefined : advised.metricAgeMs / 1000,
    ),
  );
}

/** @param basis whether and why the weights of a pool follow the load, or undefined if that is not known yet */
function stateOf(basis: WeightBasis | undefined): PoolState {
  if (basis === undefined) return 'base';
  if (basis.isFromLoad) return 'following';
  if (basis.reason === 'ReturningToStartWeight') return 'fading';
  return heldReasons.has(basis.reason) ? 'held' : 'base';
}

const heldReasons: ReadonlySet<WeightReason> = new Set(['FewFreshMetrics', 'NoConnectionReadings']);
