/**
 * health: probes real servers and decides which are up.
 *
 * `Checker` runs probes of all types on a dedicated thread. The pure half (`pure.ts`) has specs, check states and the
 * policy of services. Guarantees:
 * - Every probe finishes on time, with an outcome from a fixed list.
 * - Time and memory are bounded, whatever a server sends.
 * - Problems of the prober itself never count as failures of a server.
 * - No byte of a response leaves this folder, only its status code.
 *
 * It knows neither the objects that checks belong to, nor the IPVS table. The prober's thread starts from this file. So
 * this file does not re-export `pure.ts`, which would load zod on that thread.
 */
export { Checker, type ProbeRecord, type ProberHealth } from './prober/checker.ts';
export { probeOnce } from './prober/probe-once.ts';
export { sharedNowMs } from './prober/shared-clock.ts';
export { startProbeWorker } from './prober/worker-thread.ts';
export { latencyBucketsMs, type ProbeTotals } from './prober/worker-protocol.ts';
export { validateCaCertificates, validateKeyPair } from './probes/tls.ts';
