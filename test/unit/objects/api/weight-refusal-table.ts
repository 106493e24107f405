import { virtualService, type RefusalRow } from './objects.ts';

/** Why a change of weights does no good under a scheduler. */
export const weightObstacles: Readonly<Record<string, string>> = {
  rr: 'ignores weights',
  lc: 'ignores weights',
  fo: 'sends all clients to the highest weight, so they would move together',
  ovf: 'reads weights as an order and as limits of connections',
  dh: 'ignores weights',
  sh: 'hashes clients to real servers, so every change of a weight would move some of them',
  mh: 'hashes clients to real servers, so every change of a weight would move some of them',
};

const at = 'spec.weightPolicy';
const policy = (weightPolicy: object, spec: object = {}) => virtualService({ weightPolicy, ...spec });
const overload = 'reads weights as the number of connections from which on a server is overloaded';
const adaptive = 'applies to type CapacityEstimate and InFlight only, and the type is';
const measured = 'applies to type CapacityEstimate and LVSDynamicFeedback only, and the type is';
const metrics = (fields: object) => policy({ type: 'CapacityEstimate', metrics: fields });
const prometheus = { query: 'up', windowSeconds: 30 };

/** What one can get wrong about weights that follow the load. */
export const weightRefusals: readonly RefusalRow[] = [
  ...Object.entries({ ...weightObstacles, lblc: overload, lblcr: overload }).map(
    ([scheduler, why]): RefusalRow => [
      `weights that follow the load under ${scheduler}`,
      policy({ type: 'CapacityEstimate' }, { scheduler }),
      `SchedulerIgnoresWeights: ${at}.type cannot be CapacityEstimate: ${scheduler} ${why}; use wlc`,
    ],
  ),
  [
    'a weight policy that does not exist',
    policy({ type: 'CapacityEstimates' }),
    `InvalidValue: ${at}.type must be one of Static, CPULimit, CapacityEstimate, InFlight, LVSDynamicFeedback, ` +
      'not "CapacityEstimates"; did you mean "CapacityEstimate"?',
  ],
  [
    'limits and metrics of weights that stay as they are',
    policy({ base: 'Prior', minPercent: 50, maxPercent: 200, metrics: {} }),
    `WeightPolicyMismatch: ${at}.base ${adaptive} Static`,
    `WeightPolicyMismatch: ${at}.minPercent ${adaptive} Static`,
    `WeightPolicyMismatch: ${at}.maxPercent ${adaptive} Static`,
    `WeightPolicyMismatch: ${at}.metrics ${measured} Static`,
  ],
  [
    'metrics for InFlight',
    policy({ type: 'InFlight', metrics: {} }),
    `WeightPolicyMismatch: ${at}.metrics ${measured} InFlight`,
  ],
  [
    'parameters of another formula',
    policy({ type: 'CapacityEstimate', dynamicFeedback: { gain: 2 } }),
    `WeightPolicyMismatch: ${at}.dynamicFeedback applies to type LVSDynamicFeedback only, and the type is CapacityEstimate`,
  ],
  [
    'minPercent 0',
    policy({ type: 'InFlight', minPercent: 0 }),
    `InvalidValue: ${at}.minPercent must be a whole number from 1 to 100, not 0`,
  ],
  [
    'maxPercent 99',
    policy({ type: 'InFlight', maxPercent: 99 }),
    `InvalidValue: ${at}.maxPercent must be a whole number from 100 to 1000, not 99`,
  ],
  [
    'Prometheus without a query',
    metrics({ source: 'Prometheus' }),
    `WeightMetricsMismatch: ${at}.metrics.prometheus is required with source Prometheus: the PromQL query`,
  ],
  [
    'a query for PodMetrics',
    metrics({ prometheus }),
    `WeightMetricsMismatch: ${at}.metrics.prometheus applies to source Prometheus only, and the source is PodMetrics`,
  ],
  [
    'a query without its window',
    metrics({ source: 'Prometheus', prometheus: { query: 'up' } }),
    `MissingField: ${at}.metrics.prometheus.windowSeconds is required: a whole number from 5 to 120`,
  ],
  [
    'servers that report without a port',
    metrics({ source: 'Endpoint' }),
    `WeightMetricsMismatch: ${at}.metrics.endpoint is required with source Endpoint: the port where real servers report`,
  ],
  [
    'a port of reports for a query',
    metrics({ source: 'Prometheus', prometheus, endpoint: { port: 9000 } }),
    `WeightMetricsMismatch: ${at}.metrics.endpoint applies to source Endpoint only, and the source is Prometheus`,
  ],
  [
    'a path for an agent check',
    metrics({ source: 'Endpoint', endpoint: { protocol: 'AgentCheck', port: 9000, path: '/load' } }),
    `WeightMetricsMismatch: ${at}.metrics.endpoint.path applies to protocol ORCA only: an agent check has no path`,
  ],
  [
    'reports at the port of the kubelet',
    metrics({ source: 'Endpoint', endpoint: { port: 10250 } }),
    `WeightMetricsMismatch: ${at}.metrics.endpoint.port belongs to the control plane; choose the port on which real servers report their load`,
  ],
  [
    'a path that is a whole URL',
    metrics({ source: 'Endpoint', endpoint: { port: 9000, path: 'http://example.org/' } }),
    `InvalidValue: ${at}.metrics.endpoint.path must be a path such as /load, not "http://example.org/"`,
  ],
  [
    'a floor above the scale',
    policy({ type: 'LVSDynamicFeedback', dynamicFeedback: { floor: 11 } }),
    `WeightLimitsCrossed: ${at}.dynamicFeedback.floor is above ${at}.dynamicFeedback.scale; ` +
      'it must be lower or equal',
  ],
  [
    'a share above 1',
    policy({ type: 'LVSDynamicFeedback', dynamicFeedback: { shares: { cpu: 2 } } }),
    `InvalidValue: ${at}.dynamicFeedback.shares.cpu must be a number from 0 to 1, not 2`,
  ],
];
