import type {
  DirectorOverview,
  OverviewEvent,
  PoolOverview,
  ReportedProblem,
  ServiceOverview,
} from './overview.ts';

/** The live figures of one director: a line of `lvs-operator stats`. Within a `schemaVersion`, fields are only added. */
export interface DirectorStats {
  readonly schemaVersion: 1;
  readonly readAt: string;
  readonly director: DirectorOverview;
  /** The other directors of `failover.directors`, as this director knows them from their messages. */
  readonly peers?: readonly DirectorOverview[] | undefined;
  readonly problems: readonly ReportedProblem[];
  readonly pools: readonly PoolOverview[];
  readonly events: readonly OverviewEvent[];
  /** Each is a VirtualService, and its `directors` has one entry. */
  readonly services: readonly ServiceOverview[];
}

/** The request for `DirectorStats`. */
export interface StatsQuery {
  /**
   * How much to report. With `Statuses`, only the VirtualServices in `focus` are listed. `Services` lists all with
   * their live figures, and `RealServers` adds their real servers.
   */
  readonly detail: 'Statuses' | 'Services' | 'RealServers';
  /** `namespace/name` of the VirtualServices that get their real servers whatever `detail` is. */
  readonly focus: readonly string[];
}

/** Returns the arguments of `lvs-operator` that print these figures once. */
export function formatStatsArguments({ detail, focus }: StatsQuery): readonly string[] {
  const level = { Statuses: 'director', Services: 'services', RealServers: 'servers' }[detail];
  return ['stats', `--detail=${level}`, '--', ...focus];
}

/** @returns undefined if the line is not a document of this version */
export function parseDirectorStats(line: string): DirectorStats | undefined {
  let value: Partial<DirectorStats> | null;
  try {
    value = JSON.parse(line) as typeof value;
  } catch {
    return undefined;
  }
  const hasKnownFormat =
    value?.schemaVersion === 1 &&
    typeof value.director?.name === 'string' &&
    [value.problems, value.pools, value.events, value.services].every((list) => Array.isArray(list));
  return hasKnownFormat ? (value as DirectorStats) : undefined;
}
