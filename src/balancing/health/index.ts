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
 * It knows neither the objects that checks belong to, nor the IPVS table.
 */
export { Checker, type CheckerOptions, type ProbeRecord, type ProberHealth } from './prober/checker.ts';
export { probeOnce } from './prober/probe-once.ts';
export { sharedNowMs } from './prober/shared-clock.ts';
export { startProbeWorker } from './prober/worker-thread.ts';
export { latencyBucketsMs, type ProbeTotals, type Punctuality } from './prober/worker-protocol.ts';
export {
  failureReasons,
  isDeclined,
  voidReasons,
  type FailureReason,
  type ProbeOutcome,
  type VoidReason,
} from './policy/outcome.ts';
export {
  beginningFrom,
  firstCheckState,
  isSuspect,
  nextCheckState,
  type Beginning,
  type CheckState,
  type Thresholds,
} from './policy/verdict.ts';
export { dampCheckState, newFlapHistory, type DampedState, type FlapHistory } from './policy/flap-damping.ts';
export {
  detectIsolation,
  type Isolation,
  type IsolationInput,
  type ServiceView,
} from './policy/isolation.ts';
export {
  defaultQuorum,
  isPanicking,
  isQuorumMet,
  type QuorumMember,
  type QuorumPolicy,
} from './policy/quorum.ts';
export { rampWeight, type RampPosition } from './policy/slow-start.ts';
export { isForbiddenTarget } from './probes/target-guard.ts';
export {
  probeKey,
  tlsReferences,
  type MarkedRoute,
  type Probe,
  type ProbeSpec,
  type Target,
  type TlsSettings,
  type TlsReferences,
} from './probe-spec.ts';
export { validateCaCertificates, validateKeyPair } from './probes/tls.ts';
export type { Check } from './prober/share-probes.ts';
