import { lookUpReason, type ObjectKey, type Problem } from '#base';
import type { ClientPaths } from './client-paths.ts';
import { findUnservedClients, type UnservedClients } from './fleet-clients.ts';
import { describeServiceHealth, findServiceHealth, type ServiceHealth } from './fleet-health.ts';
import { describeDirectors, reportedProblems, type LiveDirector } from './live-directors.ts';

/**
 * What directors report about one VirtualService. A standby is a director that gets none of the service's clients, and
 * its reports appear only in `reported`.
 */
export interface ServiceReports {
  /** Undefined if no real server fails. */
  readonly health: ServiceHealth | undefined;
  /** Absent if no director sees clients fail. */
  readonly unserved?: UnservedClients | undefined;
  /** The directors that get its clients, and whose kernel has no server for it. @default none */
  readonly withoutServers?: readonly string[] | undefined;
  /**
   * All other problems. `PortDown` (some ports of the service fail) is among them only if each director that gets
   * clients still has a working port.
   * @default none
   */
  readonly reported?: readonly Problem[] | undefined;
}

/**
 * Combines the directors' reports about one VirtualService. Standbys are the directors that get none of its clients.
 * @param directors the directors that work and are not in maintenance
 */
export function combineServiceReports(
  directors: readonly LiveDirector[],
  key: ObjectKey,
  { standbys }: ClientPaths,
): ServiceReports {
  const object = `VirtualService ${key}`;
  const active = directors.filter(({ name }) => !standbys.has(name));
  const reportsReason = ({ problems }: LiveDirector, reason: Problem['reason']): boolean =>
    problems?.get(object)?.some((problem) => problem.reason === reason) === true;
  const directorsWithFailedPort = active.filter((director) => hasFailedPort(director, key));
  const areOnlySomePortsDown =
    directorsWithFailedPort.length > 0 &&
    directorsWithFailedPort.every((director) => reportsReason(director, 'PortDown'));
  const health = findServiceHealth(active, key);
  const standbyHealth = findServiceHealth(
    directors.filter(({ name }) => standbys.has(name)),
    key,
  );
  const withFullConntrack = active
    .filter(({ faults }) => faults?.includes('ConntrackFull'))
    .map(({ name }) => name);
  const reported = reportedProblems(directors, object).filter(
    ({ reason }) => reason !== 'NoRealServers' && (areOnlySomePortsDown || reason !== 'PortDown'),
  );
  if (standbyHealth !== undefined && standbyHealth.failing > (health?.failing ?? 0))
    reported.push({
      reason: standbyHealth.worst.reason,
      message: `${describeServiceHealth(standbyHealth)} Other directors announce the VIP.`,
    });
  if (withFullConntrack.length > 0)
    reported.push({
      reason: 'ConntrackFull',
      message: `The conntrack table of ${describeDirectors(withFullConntrack)} is full, so new connections are dropped.`,
    });
  return {
    health,
    unserved: findUnservedClients(active, key),
    withoutServers: active
      .filter((director) => reportsReason(director, 'NoRealServers'))
      .map(({ name }) => name),
    reported,
  };
}

/** Whether a port of the service fails on this director, by its health checks or by what clients experience. */
function hasFailedPort({ degradedServices, unservedServices }: LiveDirector, key: ObjectKey): boolean {
  const { reason = 'Degraded' } = degradedServices.get(key) ?? {};
  return lookUpReason(reason).severity === 'error' || unservedServices?.get(key)?.outage === true;
}
