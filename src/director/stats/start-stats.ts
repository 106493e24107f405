import type { Clock } from '#base';
import type { StatsQuery } from '#overview';
import type { DirectorHealth } from '../health/director-health.ts';
import type { Host } from '../host/host.ts';
import type { StatusReporter } from '../status/status-reporter.ts';
import type { StatsInput } from './write-stats.ts';

/** The parts of a running director that supply its live statistics. */
export interface StatsSources extends Pick<StatsInput, 'name'> {
  readonly clock: Clock;
  readonly statusReporter: Pick<StatusReporter, 'describeFullStatus'>;
  readonly host: Pick<Host, 'traffic'>;
  readonly health: Pick<DirectorHealth, 'readStats'>;
  readonly weights: { readonly explain: StatsInput['explainWeights'] } | undefined;
}

/**
 * Yields the JSON text of `DirectorStats` in parts.
 * @returns undefined before the first reconcile
 */
export function streamStats(
  { name, clock, statusReporter, host, health, weights }: StatsSources,
  query: StatsQuery,
): AsyncIterable<string> | undefined {
  const fullStatus = statusReporter.describeFullStatus();
  if (fullStatus === undefined) return undefined;
  const healthStats = health.readStats();
  const input: StatsInput = {
    ...fullStatus,
    name,
    clock,
    kernel: host.traffic,
    probeRecordOf: (entry) => healthStats.recordOf(entry),
    explainWeights: (key) => weights?.explain(key),
  };
  return loadAndWrite(input, query);
}

/**
 * Imports write-stats.ts only at the first request, so that a director that is never queried does not load that code.
 */
async function* loadAndWrite(input: StatsInput, query: StatsQuery): AsyncGenerator<string> {
  const { writeStats } = await import('./write-stats.ts');
  yield* writeStats(input, query);
}
