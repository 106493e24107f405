/**
 * controller: the cluster-wide work of the elected leader.
 *
 * It resolves the endpoints of every RealServer from pods and EndpointSlices into slices, assigns and records the
 * addresses and ports of every VirtualService, creates VirtualServices for Services of type LoadBalancer, writes
 * statuses and events, and deletes Directors that have no node. Guarantees:
 * - The same objects give the same result in every process.
 * - An endpoint that remains is always in a slice.
 * - One incomplete list after startup removes nothing.
 * - No VirtualService gets an address while a director may still serve it for another one.
 * - Nothing is written while the cluster is idle. Only the leader writes, except for the pools and peers of the chart.
 *
 * It never touches a kernel, and writes a user's spec only as the chart's values give it.
 */
export { openControllerEndpoint } from './controller-endpoint.ts';
export { allMetrics, type ControllerMetrics } from './all-metrics.ts';
export { defaultLeaseName, runController, type Controller } from './run-controller.ts';
export { withdrawDirectors } from './directors/withdraw-directors.ts';
export { isMarkedAbsent } from './directors/absence-cause.ts';
export { isOurListenerSet } from './gateways/listener-set-status.ts';
export { findLastingWarnings } from './services/repeated-warnings.ts';
export { loadBalancerClass } from './services/service-objects.ts';
export { parseNodeSelector, type NodeSelector } from './directors/director-labels.ts';
export { validateForCluster } from './validate-cluster.ts';
export { compareVersions } from './directors/live-directors.ts';
export { virtualServiceNameOf } from './gateways/object-names.ts';
