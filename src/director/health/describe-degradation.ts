import { formatDrainedNote, lookUpReason } from '#base';
import type { DegradedService, HealthMemory, ServiceFault } from '#plan';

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
  { services }: Pick<HealthMemory, 'services'>,
): { readonly reason: ServiceFault; readonly message: string } | undefined {
  if (degraded === undefined) return undefined;
  const { fault: reason, up, total, service } = degraded;
  // Drained servers do not count in `total`, but a drain may be the reason why too few servers are left.
  const drained = [...(services.get(service)?.declared.realServers.values() ?? [])]
    .filter(
      ({ intent, isSorry, config }) =>
        !isSorry && config.weight === 0 && (intent === 'Drained' || intent === 'Standby'),
    )
    .map(({ key }) => key.rip);
  const drainedNote = reason === 'Degraded' ? '' : formatDrainedNote(drained);
  return {
    reason,
    message: `${service}: ${up} of ${total} real servers are up; ${consequences[reason]}.${drainedNote}`,
  };
}

const consequences: Readonly<Record<ServiceFault, string>> = {
  Degraded: 'these get all clients',
  HealthIgnored: 'this is below panicThresholdPercent, so failing servers get clients too',
  QuorumLost: 'this is below the quorum, and these get all clients',
  SorryServer: 'this is below the quorum, so the sorry server gets all clients',
  NoneUp: 'clients get no response',
};
