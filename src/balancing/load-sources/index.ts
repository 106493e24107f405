/**
 * load-sources: reads how busy real servers are, in the form that `weight` needs.
 *
 * Owns the sources: counters of directors, pod metrics of the cluster, Prometheus, and servers that report their own
 * load. Promises that a bad source affects no other: every response is limited in size and time, no redirect is
 * followed, and an unreadable response is an error that names its source. Refuses to compute a weight, to know which
 * virtual service needs the data, and to validate numbers: `weight` does that.
 */
export { parseCounters, type PolledServerReport, type CountersDocument } from './counters.ts';
export { DirectorPoller, type CountersReport, type PolledDirector } from './director-poller.ts';
export { loadError } from './load-error.ts';
export { PodMetricsClient, usageOf, type PodMetric } from './pod-metrics.ts';
export type { PrometheusOptions } from './prometheus-access.ts';
export { PrometheusClient, type PrometheusSample } from './prometheus.ts';
export { ReportPoller, type ReportTarget } from './report-poller.ts';
