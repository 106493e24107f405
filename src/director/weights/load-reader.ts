import { metricsOf, type DirectorConfiguration } from '#api';
import { isSameList, type Clock, type Logger } from '#base';
import type { IpvsTable } from '#ipvs';
import { parseCounters, PrometheusClient, ReportPoller, type CountersDocument } from '#load-sources';
import type { DesiredState } from '#plan';
import {
  indexPools,
  toConnectionReadings,
  reportedSamples,
  WeightMetrics,
  type PoolsByAddress,
  type WeightPool,
} from '#weight-pools';
import { computeCounters, type CountersDocument as OwnCounters } from '../endpoint/counters-page.ts';
import { listReportTargets } from '../endpoint/report-targets.ts';
import { TrafficReader, type TrafficReaderOptions } from '../endpoint/traffic-reader.ts';
import type { HealthStats } from '../health/director-health.ts';

export interface LoadReaderOptions {
  readonly host: {
    readonly state: { readonly table: IpvsTable };
    readonly traffic: TrafficReaderOptions['host'];
    readonly failover?: { readonly syncGroup: string | undefined } | undefined;
  };
  readonly health: { readStats(): Pick<HealthStats, 'memory' | 'recordOf'> };
  readonly configuration: Pick<DirectorConfiguration, 'prometheus'>;
  readonly clock: Clock;
  readonly logger: Logger;
}

export const thisDirector = 'this director';

/**
 * Reads the kernel's counters and the metrics sources, and passes them to the weight pools, of which each computes the
 * weights of one VirtualService. It never waits for a source.
 */
export class LoadReader {
  readonly #options: LoadReaderOptions;
  readonly #traffic: TrafficReader;
  readonly #reports: ReportPoller;
  #prometheus: { readonly client: PrometheusClient; readonly metrics: WeightMetrics } | undefined;
  /** The desired state with only those services that share a server with a pool. */
  #countedState: DesiredState | undefined;
  #pools: readonly WeightPool[] = [];
  #poolsByAddress: PoolsByAddress = new Map();
  #targets: ReturnType<typeof listReportTargets> = [];

  constructor(options: LoadReaderOptions) {
    this.#options = options;
    const { host, clock, logger } = options;
    const current = () => ({ table: host.state.table, desired: this.#countedState });
    this.#traffic = new TrafficReader({ host: host.traffic, clock, current });
    this.#reports = new ReportPoller({ clock, logger });
  }

  /**
   * Limits the reading of counters to the services that have one of `serverAddresses`, because reading costs CPU time.
   */
  setDesired(desired: DesiredState, serverAddresses: ReadonlySet<string>): void {
    const services = [...desired.services].filter(([, { realServers }]) =>
      [...realServers.values()].some(({ key }) => serverAddresses.has(key.rip)),
    );
    this.#countedState = { ...desired, services: new Map(services) };
  }

  /**
   * Starts the requests that are due, and passes the results that have arrived to the pools.
   * @param pools the pools whose weights are computed on this director
   * @returns this director's counters
   * @throws LvsError when the kernel cannot be read
   */
  async read(pools: readonly WeightPool[]): Promise<OwnCounters> {
    const { health, clock } = this.#options;
    this.#pools = pools;
    this.#poolsByAddress = indexPools(pools);
    this.#queryPrometheus(pools.filter(({ spec }) => metricsOf(spec.weightPolicy)?.source === 'Prometheus'));
    this.#pollServers(pools);
    const traffic = await this.#traffic.read();
    const { recordOf: probeRecordOf } = health.readStats();
    const counters = computeCounters('', { traffic, reports: this.#reports.reports, probeRecordOf });
    const document = parseCounters(thisDirector, JSON.stringify(counters));
    this.#feedPools(thisDirector, document, clock.wallMs() - clock.monotonicMs());
    return counters;
  }

  /** Takes the counters of another director, which it has read a moment ago. */
  receiveCounters(director: string, document: CountersDocument): void {
    this.#feedPools(
      director,
      { ...document, reports: [] },
      this.#options.clock.wallMs() - document.monotonicMs,
    );
  }

  close(): void {
    this.#reports.close();
    this.#prometheus?.metrics.close();
    this.#prometheus?.client.close();
  }

  /** @param offsetMs converts the document's `monotonicMs` to this host's wall-clock time, when added to it */
  #feedPools(director: string, counters: CountersDocument, offsetMs: number): void {
    // The directors of one `failover.directors` list are one sync group.
    const document = { ...counters, syncGroup: this.#options.host.failover?.syncGroup };
    const report = { director, document, offsetMs, takenAtMs: document.monotonicMs + offsetMs };
    for (const [pool, readings] of toConnectionReadings(report, this.#poolsByAddress))
      pool.observeConnections(readings);
    if (document.reports.length === 0) return;
    for (const pool of this.#pools) pool.observeMetrics(reportedSamples(report, pool));
  }

  #pollServers(pools: readonly WeightPool[]): void {
    const keys = new Set(pools.map(({ key }) => key));
    const targets = listReportTargets(this.#countedState).filter(({ virtualService }) =>
      keys.has(virtualService),
    );
    if (!isSameList(targets, this.#targets)) this.#targets = targets;
    this.#reports.poll(this.#targets);
    const { failures } = this.#reports;
    for (const pool of pools) {
      const failure = failures.get(pool.key);
      if (failure !== undefined) pool.observeMetricsFailure(failure.replace(/\.$/, ''));
    }
  }

  #queryPrometheus(pools: readonly WeightPool[]): void {
    const { configuration, clock, logger } = this.#options;
    if (pools.length > 0 && this.#prometheus === undefined && configuration.prometheus !== undefined) {
      const client = new PrometheusClient({
        ...configuration.prometheus,
        nameOf: (field) => `prometheus.${field}`,
      });
      const options = { transport: undefined, prometheus: client, clock, logger, onFailure: () => {} };
      this.#prometheus = { client, metrics: new WeightMetrics(options) };
    }
    if (this.#prometheus !== undefined) this.#prometheus.metrics.poll(pools);
    else
      for (const pool of pools)
        pool.observeMetricsFailure('the director configuration has no prometheus.url');
  }
}
