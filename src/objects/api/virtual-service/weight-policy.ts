import type * as z from 'zod';
import { choice, decimal, fields, integer, label, text, freeText } from '../schema/fields.ts';
import type { Immutable } from '../schema/immutable.ts';
import { listSchedulersWithout, loadWeightProblems } from './schedulers.ts';

export const weightPolicyTypes = [
  'Static',
  'CPULimit',
  'CapacityEstimate',
  'InFlight',
  'LVSDynamicFeedback',
] as const;
export const weightMetricsSources = ['PodMetrics', 'Prometheus', 'Endpoint'] as const;

const share = (description: string, defaultValue: number) =>
  decimal(0, 1).optional().describe(`${description} Default: ${defaultValue}.`);

const prometheusSchema = fields({
  query: freeText('a PromQL query', 2048).describe(
    'PromQL instant query. It must return one sample for each pod, with the label `pod` and optionally ' +
      '`namespace`, or one for each static address, with the label `instance`. Several samples of a pod must ' +
      'differ in the label `container`. A controller flag sets the URL of Prometheus, or without a cluster the ' +
      'director configuration.',
  ),
  windowSeconds: integer(5, 120).describe(
    'Averaging window of a sample. It is the range of rate() in the query, and must hold two scrapes.',
  ),
  unit: choice(['Cores', 'Utilisation'])
    .default('Cores')
    .describe(
      'Unit of the samples. Cores is CPU seconds per second. Utilisation is the used fraction of the capacity, ' +
        'where 1 is full.',
    ),
});

const endpointSchema = fields({
  protocol: choice(['ORCA', 'AgentCheck'])
    .default('ORCA')
    .describe(
      'Protocol of the load report. ORCA is an HTTP GET that returns JSON with application_utilization or ' +
        'cpu_utilization, and optionally mem_utilization, eps (errors per second) and rps_fractional (requests per ' +
        'second). AgentCheck is one line in the agent-check format of HAProxy, where a percentage is the free ' +
        'capacity.',
    ),
  port: integer(1, 65535).describe(
    'Port on which the real server reports its load. Do not expose it to clients.',
  ),
  path: text('a path such as /load', /^\/[\x21-\x7e]{0,254}$/, 255)
    .optional()
    .describe('Path of the HTTP GET. Valid only with protocol ORCA. Default: /load.'),
  intervalSeconds: integer(5, 60)
    .default(10)
    .describe('Interval at which each director polls. A response is cached for the same time.'),
});

const metricsSchema = fields({
  source: choice(weightMetricsSources)
    .default('PodMetrics')
    .describe(
      'Source of the metrics. PodMetrics reads pod CPU usage from metrics.k8s.io (metrics-server). Prometheus ' +
        'runs a query. With Endpoint, directors poll the real servers.',
    ),
  prometheus: prometheusSchema
    .optional()
    .describe('The Prometheus query. Required with source Prometheus and not allowed otherwise.'),
  endpoint: endpointSchema
    .optional()
    .describe(
      'Where real servers report their load. Required with source Endpoint and not allowed otherwise.',
    ),
});

const dynamicFeedbackSchema = fields({
  shares: fields({
    input: share('R1: new connections in the period, relative to the mean of all servers.', 0.1),
    cpu: share('R2: CPU utilisation.', 0.4),
    disk: share('R3: disk utilisation.', 0.1),
    memory: share('R4: memory utilisation.', 0.1),
    processes: share('R5: number of processes, relative to the intended number.', 0.1),
    response: share('R6: response time, relative to the mean of all servers.', 0.2),
  })
    .optional()
    .describe(
      'Share of each input in the load, normalised by their sum. Inputs that no source reports are ignored.',
    ),
  gain: decimal(0.01, 1000)
    .optional()
    .describe('Gain (A): how much a weight changes in one period. Default: 5.'),
  target: decimal(0.01, 10).optional().describe('Load at which the weight does not change. Default: 0.95.'),
  scale: decimal(1, 100)
    .optional()
    .describe('Maximum weight, as a multiple of the initial weight. Default: 10.'),
  floor: decimal(0.01, 100)
    .optional()
    .describe('Minimum weight, as a multiple of the initial weight. Default: 1.'),
  threshold: decimal(0, 1000).optional().describe('Smallest weight change that is applied. Default: 1.'),
  periodSeconds: integer(5, 300).optional().describe('Interval between weight updates. Default: 10.'),
});

export const weightPolicySchema = fields({
  type: choice(weightPolicyTypes)
    .default('Static')
    .describe(
      'Static uses the configured weights of the RealServers. CPULimit weighs pods in proportion to their CPU ' +
        'limits. CapacityEstimate uses the connections that each server completes per CPU, and its backlog. ' +
        'InFlight uses connection counts alone. LVSDynamicFeedback is the formula published by the authors of LVS. ' +
        'CPULimit and the source PodMetrics require a cluster. All types except Static require one of the schedulers ' +
        `${listSchedulersWithout(loadWeightProblems)}.`,
    ),
  base: choice(['Prior', 'Policy'])
    .optional()
    .describe(
      'Role of the configured weight. With Prior, it is the initial weight, used until the load is known and ' +
        'whenever metrics are missing. With Policy, it is a constant factor on the computed weight. Valid only ' +
        'with CapacityEstimate and InFlight. Default: Prior, except that a RealServer with `weightOf: Group` keeps ' +
        'its share unless Prior is written.',
    ),
  minPercent: integer(1, 100)
    .optional()
    .describe(
      'Minimum weight, as a percentage of the initial weight. Valid only with CapacityEstimate and InFlight. ' +
        'Default: 10.',
    ),
  maxPercent: integer(100, 1000)
    .optional()
    .describe(
      'Maximum weight, as a percentage of the initial weight. Valid only with CapacityEstimate and InFlight. ' +
        'Default: 400.',
    ),
  container: label('the name of a container')
    .optional()
    .describe(
      'Container whose CPU limit and usage count in a pod that has several. Not valid with Static. Default: the ' +
        'container that declares the target port, or else the default container of kubectl.',
    ),
  metrics: metricsSchema
    .optional()
    .describe(
      'Source of the load metrics. Valid only with CapacityEstimate and LVSDynamicFeedback. Default: PodMetrics.',
    ),
  dynamicFeedback: dynamicFeedbackSchema
    .optional()
    .describe('Parameters of the formula. Valid only with type LVSDynamicFeedback.'),
});

export type WeightPolicySpec = Immutable<z.output<typeof weightPolicySchema>>;
export type WeightMetricsSpec = NonNullable<WeightPolicySpec['metrics']>;
export type PrometheusMetricsSpec = NonNullable<WeightMetricsSpec['prometheus']>;
export type EndpointMetricsSpec = NonNullable<WeightMetricsSpec['endpoint']>;

/** Whether the weights are computed, instead of being the configured ones. */
export function hasAdvisedWeights({
  weightPolicy,
}: {
  readonly weightPolicy?: WeightPolicySpec | undefined;
}): boolean {
  return weightPolicy !== undefined && weightPolicy.type !== 'Static';
}

/** Returns the metrics source of a policy, or undefined if the policy needs no metrics. */
export function metricsOf(policy: WeightPolicySpec | undefined): WeightMetricsSpec | undefined {
  const needsMetrics = policy?.type === 'CapacityEstimate' || policy?.type === 'LVSDynamicFeedback';
  return needsMetrics ? (policy.metrics ?? { source: 'PodMetrics' }) : undefined;
}

/** Whether a policy needs the connection counts of the directors. */
export function usesConnectionCounts(policy: WeightPolicySpec | undefined): boolean {
  return policy !== undefined && policy.type !== 'Static' && policy.type !== 'CPULimit';
}

interface WithPolicy {
  readonly weightPolicy?: WeightPolicySpec | undefined;
}

/**
 * Whether the weight policy itself raises the weight of a new server gradually. That applies only if the directors do
 * not do so (`isRampedByDirectors`).
 */
export function isRampedByPolicy({ weightPolicy }: WithPolicy): boolean {
  return weightPolicy?.type === 'CapacityEstimate' || weightPolicy?.type === 'InFlight';
}

/**
 * Whether a RealServer with `weightOf: Group` keeps its total share, so that load moves weight only between its own
 * servers.
 */
export function keepsGroupShares({ weightPolicy }: WithPolicy): boolean {
  return weightPolicy?.base !== 'Prior';
}
