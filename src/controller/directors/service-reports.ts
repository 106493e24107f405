import { lookUpReason, type ObjectKey, type Problem } from '#base';
import type { ClientPaths } from './client-paths.ts';
import { findUnservedClients, type UnservedClients } from './fleet-clients.ts';
import { describeServiceHealth, findServiceHealth, type ServiceHealth } from './fleet-health.ts';
import { describeDirectors, reportedProblems, type LiveDirector } from './live-directors.ts';

/** What directors report about one VirtualService. Backups can only add to `reported`. */
export interface ServiceReports {
  /** Undefined if no real server fails. */
  readonly health: ServiceHealth | undefined;
  /** Absent if no director sees clients fail. */
  readonly unserved?: UnservedClients | undefined;
  /** The directors that get its clients, and whose kernel has no server for it. @default none */
  readonly withoutServers?: readonly string[] | undefined;
  /** All other problems. It has `PortDown` only if each director that gets clients has a working port. @default none */
  readonly reported?: readonly Problem[] | undefined;
}

/** @param directors those that work and are not in maintenance */
export function sumUpReports(
  directors: readonly LiveDirector[],
  key: ObjectKey,
  { standbys }: ClientPaths,
): ServiceReports {
  const object = `VirtualService ${key}`;
  const active = directors.filter(({ name }) => !standbys.has(name));
  const says = ({ problems }: LiveDirector, reason: Problem['reason']): boolean =>
    problems?.get(object)?.some((one) => one.reason === reason) === true;
  const failed = active.filter((one) => hasFailedPort(one, key));
  const isPartial = failed.length > 0 && failed.every((one) => says(one, 'PortDown'));
  const health = findServiceHealth(active, key);
  const ofStandbys = findServiceHealth(
    directors.filter(({ name }) => standbys.has(name)),
    key,
  );
  const full = active.filter(({ faults }) => faults?.includes('ConntrackFull')).map(({ name }) => name);
  const reported = reportedProblems(directors, object).filter(
    ({ reason }) => reason !== 'NoRealServers' && (isPartial || reason !== 'PortDown'),
  );
  if (ofStandbys !== undefined && ofStandbys.failing > (health?.failing ?? 0))
    reported.push({
      reason: ofStandbys.worst.reason,
      message: `${describeServiceHealth(ofStandbys)} Other directors announce the VIP.`,
    });
  if (full.length > 0)
    reported.push({
      reason: 'ConntrackFull',
      message: `The conntrack table of ${describeDirectors(full)} is full, so new connections are dropped.`,
    });
  return {
    health,
    unserved: findUnservedClients(active, key),
    withoutServers: active.filter((one) => says(one, 'NoRealServers')).map(({ name }) => name),
    reported,
  };
}

function hasFailedPort({ troubledServices, unservedServices }: LiveDirector, key: ObjectKey): boolean {
  const { reason = 'Degraded' } = troubledServices.get(key) ?? {};
  return lookUpReason(reason).severity === 'error' || unservedServices?.get(key)?.outage === true;
}
