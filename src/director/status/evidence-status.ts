import { clientFaults, formatObjectRef, type UndatedCondition, type DirectorUnservedService } from '#api';
import {
  conntrackFullMessage,
  describeSamplingProblem,
  noEvidence,
  type Evidence,
} from '../evidence/evidence.ts';
import type { ProblemStatus } from '../source/desired-source.ts';
import type { VirtualServiceStatus } from './director-status.ts';
import { findDownPorts } from './port-faults.ts';
import type { ReconcileResult } from './status-parts.ts';

/** The reasons of the director's condition `ClientsServed`. `ClientsFailing` only repeats the problems of services. */
export const clientsFailingReason = 'ClientsFailing';
export const conntrackFullReason = 'ConntrackFull';
export const notObservedReason = 'NotObserved';

/** Whether the reason says that clients of a real server fail, such as `ConnectionsRefused`. */
export function isEvidenceReason(reason: string): boolean {
  return clientFaults.some((fault) => fault === reason);
}

/**
 * Returns the condition `ClientsServed` if it is False or Unknown. Returns undefined while the director samples traffic
 * and sees no client fail.
 */
export function describeClientsServed({
  services,
  isConntrackFull,
  samplingProblem,
}: Evidence): UndatedCondition<'ClientsServed'> | undefined {
  const failed = { type: 'ClientsServed', status: 'False' } as const;
  if (isConntrackFull) return { ...failed, reason: conntrackFullReason, message: conntrackFullMessage };
  const [first] = services;
  if (first === undefined)
    return samplingProblem === undefined
      ? undefined
      : {
          ...failed,
          status: 'Unknown',
          reason: notObservedReason,
          message: describeSamplingProblem(samplingProblem),
        };
  const more = services.size > 1 ? ' Clients of other VirtualServices fail too.' : '';
  return { ...failed, reason: clientsFailingReason, message: `${first[0]}: ${first[1].message}${more}` };
}

/**
 * Lists the services whose clients fail. These problems are kept apart from `collectProblems`, where an error means
 * that an object is not programmed.
 */
export function listEvidenceProblems({
  evidence = noEvidence,
  locate,
}: ReconcileResult): readonly ProblemStatus[] {
  return [...evidence.services].map(([name, { object, reason, message, isOutage }]) => ({
    where: locate(object, []) ?? name,
    object: name,
    severity: isOutage ? 'error' : 'warning',
    reason,
    message,
  }));
}

export function listUnservedServices({
  evidence = noEvidence,
}: ReconcileResult): readonly DirectorUnservedService[] {
  return [...evidence.services].map(([object, { reason, message, isOutage }]) => ({
    object,
    reason,
    message,
    outage: isOutage,
  }));
}

/**
 * Adds what traffic shows to the status of a VirtualService. A cause that the director knows from its own state, such
 * as a rejection, takes precedence, because it explains more than its effect on clients.
 */
export function withEvidence(status: VirtualServiceStatus, reconcile: ReconcileResult): VirtualServiceStatus {
  const { evidence = noEvidence } = reconcile;
  const name = formatObjectRef(status.object);
  // `provenBy` says what has shown that the service serves clients: their traffic, or a probe through the VIP.
  const statusWithProof = { ...status, provenBy: evidence.proofs.get(name) ?? 'None' };
  const fault = evidence.services.get(name);
  if (!status.ready) return statusWithProof;
  // If only some ports of the service are down, the service stays ready.
  if (fault?.isOutage === true && !findDownPorts(reconcile).has(name))
    return { ...statusWithProof, ready: false, reason: fault.reason, message: fault.message };
  // Failing clients come first, because "2 of 3 real servers are up" suggests that they are served.
  if (fault !== undefined && status.reason === 'Degraded')
    return { ...statusWithProof, message: `${fault.message} ${status.message}` };
  const message = fault?.message ?? (evidence.isConntrackFull ? conntrackFullMessage : undefined);
  return message === undefined || status.reason !== 'Serving'
    ? statusWithProof
    : { ...statusWithProof, reason: 'Degraded', message };
}
