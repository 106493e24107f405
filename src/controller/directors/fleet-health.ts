import type { DirectorTroubledService } from '#api';
import type { ObjectKey } from '#base';
import { describeDirectors, severityOf, type FailedCheck, type LiveDirector } from './live-directors.ts';

/** The failing real servers of a VirtualService as directors report them. Only exists if a director reports trouble. */
export interface ServiceHealth {
  /** The highest number of failing servers on one port of one address that a director reports. */
  readonly failing: number;
  readonly worst: DirectorTroubledService;
  /** Directors that report this state, by name. */
  readonly directors: readonly string[];
}

/** The failing addresses of a RealServer as directors report them. Only exists if a director reports trouble. */
export interface RealServerHealth {
  /** The highest number of failing addresses that a director reports. */
  readonly failing: number;
  /** Directors that report trouble, by name. */
  readonly troubled: readonly string[];
  /** It may be incomplete, because a director lists at most 200. */
  readonly checks: readonly (FailedCheck & { readonly director: string })[];
}

/** The health reports of all serving directors, by object. */
export class FleetHealth {
  /** The number of directors that serve, are not in maintenance and have reported. */
  readonly directors: number;
  readonly #services = new Map<ObjectKey, ServiceHealth>();
  readonly #realServers = new Map<ObjectKey, RealServerHealth>();

  constructor(directors: readonly LiveDirector[]) {
    const serving = directors.filter(
      ({ isServing, isInMaintenance, through }) => isServing && !isInMaintenance && through !== undefined,
    );
    this.directors = serving.length;
    for (const { name, troubledServices, troubledRealServers, failedChecks } of serving) {
      const checks = Map.groupBy(
        [...(failedChecks?.values() ?? [])].flat().map((one) => ({ ...one, director: name })),
        ({ owner }) => owner,
      );
      for (const [key, troubled] of troubledServices) this.#addService(key, name, troubled);
      for (const [key, failing] of troubledRealServers) {
        const known = this.#realServers.get(key);
        this.#realServers.set(key, {
          failing: Math.max(failing, known?.failing ?? 0),
          troubled: [...(known?.troubled ?? []), name],
          checks: [...(known?.checks ?? []), ...(checks.get(key) ?? [])],
        });
      }
    }
  }

  serviceOf(key: ObjectKey): ServiceHealth | undefined {
    return this.#services.get(key);
  }

  realServerOf(key: ObjectKey): RealServerHealth | undefined {
    return this.#realServers.get(key);
  }

  /** Whether no director sends clients to this address and port of a RealServer, because of its health check. */
  isDown(key: ObjectKey, server: string): boolean {
    const failed = this.#realServers
      .get(key)
      ?.checks.filter((one) => one.server === server && !one.isIgnored);
    return failed !== undefined && new Set(failed.map(({ director }) => director)).size === this.directors;
  }

  /** Returns the RealServers that have failing addresses. */
  realServers(): ReadonlyMap<ObjectKey, RealServerHealth> {
    return this.#realServers;
  }

  #addService(key: ObjectKey, director: string, troubled: DirectorTroubledService): void {
    const known = this.#services.get(key);
    const failing = Math.max(troubled.total - troubled.up, known?.failing ?? 0);
    const step = known === undefined ? 1 : severityOf(troubled) - severityOf(known.worst);
    if (known === undefined || step > 0)
      this.#services.set(key, { failing, worst: troubled, directors: [director] });
    else {
      const directors = step === 0 ? [...known.directors, director] : known.directors;
      this.#services.set(key, { ...known, failing, directors });
    }
  }
}

/** Describes the effect on clients in one sentence. */
export function describeServiceHealth({ worst, directors }: ServiceHealth): string {
  const { up, total, service, reason, cause } = worst;
  const example = cause === undefined ? '' : ` ${cause}.`;
  return `${up} of ${total} real servers of ${service} are up on ${describeDirectors(directors)}; ${sequelOf(reason)}.${example}`;
}

function sequelOf(reason: string): string {
  switch (reason) {
    case 'HealthIgnored':
      return 'that is below panicThresholdPercent, so all of them get connections';
    case 'QuorumLost':
      return 'that is below the quorum, and they keep serving';
    case 'SorryServer':
      return 'that is below the quorum, and the sorry server takes over';
    case 'NoneUp':
      return 'none passes its health check there';
    default:
      return 'they serve all clients';
  }
}
