/**
 * Input for the grace period: the time for which a server that does not reply stays in use, because this director is or
 * was isolated, so that the fault is probably its own.
 */
import { isSuspect, maxProbePeriodMs, mayBeNetworkFault, type CheckState } from '#health/pure';
import { formatEntry } from '../format-entry.ts';
import type { DesiredVirtualService, ServerCheck } from '../types.ts';
import type { HealthMemory, HealthObservations } from './health-types.ts';

export interface GraceInput extends Pick<HealthMemory, 'isolation' | 'isolatedUntilMs'> {
  /** The result of `formatVirtualServiceKey`. */
  readonly key: string;
  readonly service: DesiredVirtualService;
  readonly observations: HealthObservations;
  /** The current monotonic time, from the clock that also timestamps the check states. */
  readonly nowMs: number;
}

/** Whether a server gave no response to its last probe, or is down and has not been probed since a restart. */
export function isUnresponsive({ probe }: ServerCheck, { isUp, reason }: CheckState): boolean {
  return reason === undefined ? !isUp : mayBeNetworkFault(probe.spec.type, reason);
}

/**
 * Returns since when a server or backup of the service has been passing its check while the director is isolated, or
 * Infinity if none does. From then on, the servers that do not reply are no longer needed. A server without a check
 * counts as having always passed.
 */
export function findPassingSinceMs({ key, service, observations, isolation }: GraceInput): number {
  let sinceMs = Infinity;
  // The other kind of isolation is a lost uplink, with which no server passes.
  if (isolation !== 'MostServersFail') return sinceMs;
  for (const [serverKey, { config, check, refuses }] of service.realServers) {
    // An entry with `refuses` is no server: the director itself refuses its clients.
    if (config.weight === 0 || refuses) continue;
    if (check === undefined) return -Infinity;
    const state = observations.stateOf(formatEntry(key, serverKey));
    // The state must come from probes (`isProven`), and the latest probe must not have failed (`isSuspect`).
    if (state?.isUp === true && state.isProven && !isSuspect(state))
      sinceMs = Math.min(sinceMs, state.sinceMs);
  }
  return sinceMs;
}

/**
 * Returns until when a silent server stays up, or undefined if it goes down. When a network returns, its servers do not
 * all pass at the same moment, so each gets the time for `successThreshold` probes.
 * @param replaceableSinceMs since when the silent server has been failing while another server of its service passes,
 * or Infinity
 */
export function findGraceEndMs(
  { policy, probe }: ServerCheck,
  replaceableSinceMs: number,
  { isolation, isolatedUntilMs = -Infinity, nowMs }: GraceInput,
): number | undefined {
  const startMs = isolation === undefined ? isolatedUntilMs : replaceableSinceMs;
  // One more interval, because a probe may have been lost in transit.
  const untilMs = startMs + (policy.successThreshold + 1) * maxProbePeriodMs(probe) + probe.timeoutMs;
  return nowMs < untilMs ? untilMs : undefined;
}
