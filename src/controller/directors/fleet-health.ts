import type { DirectorFailingService } from '#api';
import type { ObjectKey, Problem } from '#base';
import {
  describeDirectors,
  keyOfObjectRef,
  reportedProblems,
  worseServiceState,
  type FailedCheck,
  type LiveDirector,
} from './live-directors.ts';

/**
 * The failing real servers of a VirtualService as directors report them. It exists only if a director reports a
 * failure.
 */
export interface ServiceHealth {
  /** The highest number of failing servers on one port of one address that a director reports. */
  readonly failing: number;
  readonly worst: DirectorFailingService;
  /** Directors that report this state, by name. */
  readonly directors: readonly string[];
  /** The reasons of the failed probes. @default unknown */
  readonly reasons?: readonly string[];
}

/** The failing addresses of a RealServer as directors report them. It exists only if a director reports a failure. */
export interface RealServerHealth {
  /** The highest number of failing addresses that a director reports. */
  readonly failing: number;
  /** The names of the directors that report a failure. */
  readonly failingOn: readonly string[];
  /** The failed checks. The list may be incomplete, because a director reports at most 200. */
  readonly checks: readonly (FailedCheck & { readonly director: string })[];
}

/** The health reports of all serving directors (the fleet), by RealServer. */
export class FleetHealth {
  /** The number of directors that serve, are not in maintenance and have reported. */
  readonly directorCount: number;
  /** What directors have rejected of each RealServer, and what they warn of. */
  readonly problems = new Map<ObjectKey, readonly Problem[]>();
  readonly #realServers = new Map<ObjectKey, RealServerHealth>();

  constructor(directors: readonly LiveDirector[]) {
    // `isServing`: the node is still a director node. `programmedThrough` is set by the director's first report.
    const serving = directors.filter(
      ({ isServing, isInMaintenance, programmedThrough }) =>
        isServing && !isInMaintenance && programmedThrough !== undefined,
    );
    this.directorCount = serving.length;
    for (const object of new Set(serving.flatMap(({ problems }) => [...(problems?.keys() ?? [])])))
      if (object.startsWith('RealServer '))
        this.problems.set(keyOfObjectRef(object), reportedProblems(serving, object));
    for (const { name, failingAddressCounts, failedChecks } of serving) {
      const checks = Map.groupBy(
        [...(failedChecks?.values() ?? [])].flat().map((check) => ({ ...check, director: name })),
        ({ owner }) => owner,
      );
      for (const [key, failing] of failingAddressCounts) {
        const merged = this.#realServers.get(key);
        this.#realServers.set(key, {
          failing: Math.max(failing, merged?.failing ?? 0),
          failingOn: [...(merged?.failingOn ?? []), name],
          checks: [...(merged?.checks ?? []), ...(checks.get(key) ?? [])],
        });
      }
    }
  }

  healthOf(key: ObjectKey): RealServerHealth | undefined {
    return this.#realServers.get(key);
  }

  /**
   * Whether no director sends clients to this address and port of a RealServer, because of its health check. An ignored
   * failure does not count: so few servers are up that the server gets clients anyway.
   */
  isDown(key: ObjectKey, server: string): boolean {
    const failed = this.#realServers
      .get(key)
      ?.checks.filter((check) => check.server === server && !check.isIgnored);
    return (
      failed !== undefined && new Set(failed.map(({ director }) => director)).size === this.directorCount
    );
  }

  /** Returns the RealServers that have failing addresses. */
  realServers(): ReadonlyMap<ObjectKey, RealServerHealth> {
    return this.#realServers;
  }
}

/**
 * Combines the directors' health reports for one VirtualService. The worst director counts, because its clients are
 * affected whatever the others do.
 */
export function findServiceHealth(
  directors: readonly LiveDirector[],
  key: ObjectKey,
): ServiceHealth | undefined {
  const reports = directors.flatMap(({ degradedServices }) => degradedServices.get(key) ?? []);
  if (reports.length === 0) return undefined;
  const worst = reports.reduce(worseServiceState);
  return {
    failing: Math.max(...reports.map(({ total, up }) => total - up)),
    worst,
    directors: directors
      .filter((director) => director.degradedServices.get(key)?.reason === worst.reason)
      .map(({ name }) => name),
    reasons: directors
      .flatMap(({ failedChecks }) => failedChecks?.get(key) ?? [])
      .map(({ reason }) => reason),
  };
}

/** Describes the effect on clients in one sentence. */
export function describeServiceHealth({ worst, directors, reasons = [] }: ServiceHealth): string {
  const { up, total, service, reason, cause } = worst;
  const example = cause === undefined ? '' : ` ${cause}.`;
  return `${up} of ${total} real servers of ${service} are up on ${describeDirectors(directors)}; ${describeConsequence(reason)}.${example}${describeProbes(reasons)}`;
}

export function describeProbes(reasons: readonly string[]): string {
  return reasons.length === 0 ? '' : ` Probes report ${[...new Set(reasons)].toSorted().join(', ')}.`;
}

function describeConsequence(reason: string): string {
  switch (reason) {
    case 'HealthIgnored':
      return 'that is below panicThresholdPercent, so all of them get connections';
    case 'QuorumLost':
      return 'that is below the quorum, and they keep serving';
    case 'SorryServer':
      return 'that is below the quorum, and the backup or sorry server takes over';
    case 'NoneUp':
      return 'none passes its health check there';
    default:
      return 'they get all clients';
  }
}
