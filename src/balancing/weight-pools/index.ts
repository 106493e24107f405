/**
 * weight-pools: feeds `weight` with the load of the real servers of each VirtualService.
 *
 * The real servers of one VirtualService form a pool. This folder matches counters and samples to the pool's servers,
 * decides at which intervals metrics are read, and explains the pool's weights. The same inputs give the same weights,
 * whether the controller or a standalone director supplies them. It does not know where the servers are listed, or how
 * the weights get into kernels.
 */
export { explainPool, type ExplainedServer, type WeightsExplanation } from './weight-explanation.ts';
export { WeightMetrics, type WeightSource } from './weight-metrics.ts';
export { WeightPool, type EndpointWeight, type PoolServer, type ServerState } from './weight-pool.ts';
export { indexPools, toConnectionReadings, reportedSamples, type PoolsByAddress } from './weight-readings.ts';
