/**
 * metrics: all metrics of all processes, and the text that Prometheus reads.
 *
 * `definitions.ts` is the table of names, types, labels and help texts, from which docs/reference/metrics.md is
 * generated. Other folders count events here, or pass a function that reads their values at each scrape. Error counters
 * start at zero, and the series of an object are removed with the object.
 */
export { Metrics } from './metrics.ts';
export { histogramSeries, type Series } from './streams.ts';
export { labels, withLabels, type LabelText } from './labels.ts';
export { controllerMetrics } from './controller-definitions.ts';
export { clusterMetrics, directorMetrics, metricGroups, processMetrics } from './definitions.ts';
export { healthMetrics } from './health-definitions.ts';
export { switchMetrics } from './switch-definitions.ts';
export { weightMetrics } from './weight-definitions.ts';
export type { MetricDefinition, MetricDefinitions, MetricGroup } from './definition.ts';
export type { RealServerLabel, ServiceLabel } from './label-sets.ts';
