/**
 * health, the pure half: what probe outcomes mean for a server and for its service.
 *
 * It has probe specs, check states, flap damping, isolation, quorum, panic and slow start. All are pure functions, and
 * nothing here opens a socket.
 */
export {
  failureReasons,
  isDecliningClients,
  mayBeNetworkFault,
  voidReasons,
  type FailureReason,
  type ProbeOutcome,
} from './policy/outcome.ts';
export {
  toCheckStart,
  firstCheckState,
  isSuspect,
  type CheckStart,
  type CheckState,
  type Thresholds,
} from './policy/check-state.ts';
export { dampCheckState, endHold, newFlapHistory, type FlapHistory } from './policy/flap-damping.ts';
export { detectIsolation, type Isolation, type ServiceProbeCounts } from './policy/isolation.ts';
export { defaultQuorum, isPanicking, isQuorumMet, type QuorumPolicy } from './policy/quorum.ts';
export { Ramp, type RampedWeights, type RampSettings, type Weights } from './policy/ramp.ts';
export { Damper } from './policy/damper.ts';
export { negligibleConnections, type RampReading } from './policy/ramp-server.ts';
export { slowStartWeight } from './policy/slow-start.ts';
export { isForbiddenTarget } from './probes/target-guard.ts';
export { describeCheck, describeCheckFailure } from './describe-check.ts';
export { probeSpecOf } from './probe-spec-of.ts';
export {
  maxProbePeriodMs,
  probeKey,
  tlsReferences,
  type Probe,
  type ProbeSpec,
  type Target,
  type TlsReferences,
} from './probe-spec.ts';
export type { Check } from './prober/share-probes.ts';
