import { lookUpReason } from '#base';
import type { ServiceTrouble, TroubledService } from '#plan';

/** The severity of each problem for clients. A higher number is worse. */
const ranks: Readonly<Record<ServiceTrouble, number>> = {
  Degraded: 0,
  HealthIgnored: 1,
  QuorumLost: 2,
  SorryServer: 3,
  NoneUp: 4,
};

export function isWorse(a: TroubledService, b: TroubledService): boolean {
  return ranks[a.trouble] > ranks[b.trouble];
}

export function canServe(trouble: ServiceTrouble): boolean {
  return lookUpReason(trouble).severity !== 'error';
}

/** The reason and message for a service with failing real servers. */
export function describeTrouble(
  troubled: TroubledService | undefined,
): { readonly reason: ServiceTrouble; readonly message: string } | undefined {
  if (troubled === undefined) return undefined;
  const { trouble, up, total, service } = troubled;
  return {
    reason: trouble,
    message: `${service}: ${up} of ${total} real servers are up; ${consequences[trouble]}.`,
  };
}

const consequences: Readonly<Record<ServiceTrouble, string>> = {
  Degraded: 'these get all clients',
  HealthIgnored: 'this is below panicThresholdPercent, so failing servers get clients too',
  QuorumLost: 'this is below the quorum, and these get all clients',
  SorryServer: 'this is below the quorum, so the sorry server gets all clients',
  NoneUp: 'clients get no response',
};
