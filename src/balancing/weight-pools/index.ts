/**
 * weight-pools: feeds `weight` with the load of the real servers of each VirtualService.
 *
 * Owns the pool of a VirtualService, the matching of counters and samples to its servers, the intervals at which
 * metrics are read, and the explanation of its weights. Promises the same weights from the same inputs, whether the
 * controller or a standalone director supplies them. Refuses to know where the servers are listed and how the weights
 * get into kernels.
 */
export { explainPool, type ExplainedServer, type WeightsExplanation } from './weight-explanation.ts';
export { WeightMetrics, type WeightSource } from './weight-metrics.ts';
export { WeightPool, type EndpointWeight, type PoolServer, type ServerState } from './weight-pool.ts';
export { indexPools, readingsOf, reportedSamples, type PoolsByAddress } from './weight-readings.ts';
