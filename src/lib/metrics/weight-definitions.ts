import type { MetricDefinitions } from './definition.ts';

/** Only for VirtualServices with a dynamic weightPolicy. */
const perAddress = ['virtual_service', 'address'] as const;

/** The reasons of `src/balancing/weight`. This folder may not import them, so a test compares the two. */
const weightReasons = [
  'Configured',
  'CPULimit',
  'NoCPULimit',
  'StartWeight',
  'FromLoad',
  'InFlight',
  'Ramp',
  'StaleMetrics',
  'FewFreshMetrics',
  'ReturningToStartWeight',
  'NoConnectionReadings',
  'LittleLoad',
  'NoResponseTimes',
  'SlowerThanBefore',
  'SchedulerIgnoresWeights',
];

/** The reasons of `src/balancing/weight` for ignoring an input, compared by the same test. */
const ignoredInputReasons = [
  'NotANumber',
  'Negative',
  'Huge',
  'ClockAhead',
  'TooOld',
  'WindowOutOfRange',
  'NothingToCompareWith',
  'NotWatched',
  'TooYoung',
  'ImpossibleReading',
];

/** The metrics of the leading controller about dynamic weights and their inputs. */
export const weightMetrics = {
  lvs_controller_weight_pools: {
    type: 'gauge',
    help:
      'VirtualServices with a dynamic weightPolicy, by state: following the load, frozen, fading to the base ' +
      'weights, or at the base weights.',
    labels: ['state'],
  },
  lvs_controller_virtual_service_weights: {
    type: 'gauge',
    help:
      'Always 1 for a VirtualService with a dynamic weightPolicy. The reason is that of its WeightsFromLoad ' +
      'condition.',
    labels: ['virtual_service', 'reason'],
  },
  lvs_controller_load_source_failing: {
    type: 'gauge',
    help: 'Is 1 while a source of the weightPolicy is missing, forbidden, stale or empty. Otherwise absent.',
    labels: ['virtual_service', 'reason'],
  },
  lvs_controller_real_server_weight: {
    type: 'gauge',
    help: 'Weight that the controller sets, before health checks apply. 0 drains the server.',
    labels: perAddress,
  },
  lvs_controller_real_server_capacity_estimate: {
    type: 'gauge',
    help:
      'Completed connections per CPU, relative to the mean of all servers. With LVSDynamicFeedback, it is the ' +
      'aggregate load. Absent until known.',
    labels: perAddress,
  },
  lvs_controller_real_server_in_flight_factor: {
    type: 'gauge',
    help: 'Backlog factor of the server. It is 1 without a backlog and lower with one.',
    labels: perAddress,
  },
  lvs_controller_real_server_metric_age_seconds: {
    type: 'gauge',
    help: 'Age of the last usable metric sample. Absent until there is one.',
    labels: perAddress,
  },
  lvs_controller_weight_writes_total: {
    type: 'counter',
    help: 'Load-based weight changes, by the reason for the new weight.',
    labels: ['reason'],
    seeds: weightReasons.map((reason) => ({ reason })),
  },
  lvs_controller_weight_inputs_ignored_total: {
    deprecatedName: 'lvs_controller_weight_inputs_left_out_total',
    type: 'counter',
    help: 'Metric samples and connection counts that could not be used, by reason. Repeated samples are not counted.',
    labels: ['reason'],
    seeds: ignoredInputReasons.map((reason) => ({ reason })),
  },
  lvs_controller_weight_source_errors_total: {
    type: 'counter',
    help: 'Failed requests for metrics or connection counts, by source.',
    labels: ['source'],
    seeds: ['PodMetrics', 'Prometheus', 'Directors'].map((source) => ({ source })),
  },
} as const satisfies MetricDefinitions;
