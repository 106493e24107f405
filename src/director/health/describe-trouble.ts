import { lookUpReason } from '#base';
import type { ServiceFault, DegradedService } from '#plan';

/** The severity of each problem for clients. A higher number is worse. */
const ranks: Readonly<Record<ServiceFault, number>> = {
  Degraded: 0,
  HealthIgnored: 1,
  QuorumLost: 2,
  SorryServer: 3,
  NoneUp: 4,
};

export function isWorse(a: DegradedService, b: DegradedService): boolean {
  return ranks[a.fault] > ranks[b.fault];
}

export function canServe(trouble: ServiceFault): boolean {
  return lookUpReason(trouble).severity !== 'error';
}

/** The reason and message for a service with failing real servers. */
export function describeTrouble(
  troubled: DegradedService | undefined,
): { readonly reason: ServiceFault; readonly message: string } | undefined {
  if (troubled === undefined) return undefined;
  const { fault: trouble, up, total, service } = troubled;
  return {
    reason: trouble,
    message: `${service}: ${up} of ${total} real servers are up; ${consequences[trouble]}.`,
  };
}

const consequences: Readonly<Record<ServiceFault, string>> = {
  Degraded: 'these get all clients',
  HealthIgnored: 'this is below panicThresholdPercent, so failing servers get clients too',
  QuorumLost: 'this is below the quorum, and these get all clients',
  SorryServer: 'this is below the quorum, so the sorry server gets all clients',
  NoneUp: 'clients get no response',
};
