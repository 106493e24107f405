import { lookUpReason } from '#base';
import type { ServiceFault, DegradedService } from '#plan';

/** The severity of each problem for clients. A higher number is worse. */
const severityRanks: Readonly<Record<ServiceFault, number>> = {
  Degraded: 0,
  HealthIgnored: 1,
  QuorumLost: 2,
  SorryServer: 3,
  NoneUp: 4,
};

/** Whether service `a` has a fault that harms its clients more than that of `b`. */
export function isWorse(a: DegradedService, b: DegradedService): boolean {
  return severityRanks[a.fault] > severityRanks[b.fault];
}

/** Whether a service with this fault still serves its clients. */
export function canServeDespite(reason: ServiceFault): boolean {
  return lookUpReason(reason).severity !== 'error';
}

/**
 * Returns the reason and message for a service with failing real servers. A sorry server is the fallback that gets the
 * clients when too few servers are up.
 */
export function describeDegradation(
  degraded: DegradedService | undefined,
): { readonly reason: ServiceFault; readonly message: string } | undefined {
  if (degraded === undefined) return undefined;
  const { fault: reason, up, total, service } = degraded;
  return {
    reason,
    message: `${service}: ${up} of ${total} real servers are up; ${consequences[reason]}.`,
  };
}

const consequences: Readonly<Record<ServiceFault, string>> = {
  Degraded: 'these get all clients',
  HealthIgnored: 'this is below panicThresholdPercent, so failing servers get clients too',
  QuorumLost: 'this is below the quorum, and these get all clients',
  SorryServer: 'this is below the quorum, so the sorry server gets all clients',
  NoneUp: 'clients get no response',
};
