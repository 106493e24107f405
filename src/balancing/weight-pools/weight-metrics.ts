import { metricsOf, type PrometheusMetricsSpec } from '#api';
import { formatErrorForUser, parseObjectKey, tryParseIpAddress, type Clock, type Logger } from '#base';
import type { KubeTransport } from '#kube';
import {
  loadError,
  PodMetricsClient,
  usageOf,
  type PodMetric,
  type PrometheusClient,
  type PrometheusSample,
} from '#load-sources';
import type { MetricSample } from '#weight';
import type { PoolServer, WeightPool } from './weight-pool.ts';

export interface WeightMetricsOptions {
  /** Undefined: there is no cluster. */
  readonly transport: Pick<KubeTransport, 'request'> | undefined;
  /** Undefined: no Prometheus is configured. */
  readonly prometheus: Pick<PrometheusClient, 'query'> | undefined;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Called when a source gives no usable response. */
  readonly onFailure: (source: WeightSource) => void;
}

/**
 * The sources of load. Metrics that the servers report themselves arrive with the counters of directors, and so count
 * as `Directors`.
 */
export type WeightSource = 'PodMetrics' | 'Prometheus' | 'Directors';

/** metrics-server updates its values every 15 s at most. */
const podMetricsIntervalMs = 10_000;
const minQueryIntervalMs = 10_000;
const maxQueryIntervalMs = 60_000;
/**
 * Negative values down to this count as 0. Scrapes are not exactly on time, so `1 - rate(idle seconds)` of an idle host
 * is often slightly negative.
 */
const idleTolerance = 0.05;

/**
 * Reads each source of metrics at its own interval, for the pools (the servers of one VirtualService each) that use it.
 * Never sends the same request twice at the same time.
 */
export class WeightMetrics {
  readonly #options: WeightMetricsOptions;
  readonly #podMetrics: PodMetricsClient | undefined;
  readonly #abort = new AbortController();
  readonly #lastRequestMs = new Map<string, number>();
  readonly #running = new Set<string>();
  readonly #failures = new Map<string, string>();

  constructor(options: WeightMetricsOptions) {
    this.#options = options;
    this.#podMetrics = options.transport && new PodMetricsClient(options.transport);
  }

  /** Starts the requests that are due. The pools receive the responses asynchronously. */
  poll(pools: readonly WeightPool[]): void {
    const namespaces = new Map<string, WeightPool[]>();
    for (const pool of pools.filter((candidate) => sourceOf(candidate) === 'PodMetrics')) {
      const podNamespaces = namespacesOf(pool);
      if (podNamespaces.size === 0 && listServingServers(pool).length > 0)
        pool.observeMetricsFailure(
          'PodMetrics knows only pods, and no server is one; use the source Prometheus or Endpoint',
        );
      for (const namespace of podNamespaces)
        namespaces.set(namespace, [...(namespaces.get(namespace) ?? []), pool]);
    }
    for (const [namespace, namespacePools] of namespaces)
      this.#requestIfDue(
        'PodMetrics',
        `metrics.k8s.io ${namespace}`,
        podMetricsIntervalMs,
        namespacePools,
        () => this.#readPods(namespace, namespacePools),
      );
    const keys = new Set([...namespaces.keys()].map((namespace) => `metrics.k8s.io ${namespace}`));
    for (const pool of pools) {
      const spec = metricsOf(pool.spec.weightPolicy);
      if (spec?.source !== 'Prometheus' || spec.prometheus === undefined) continue;
      const key = `query of ${pool.key}`;
      keys.add(key);
      const { prometheus } = spec;
      const windowMs = prometheus.windowSeconds * 1000;
      // While too few servers have fresh samples, as at the start, waiting a whole window would delay the first
      // weights.
      const preferredIntervalMs = pool.advice?.hasFewFreshMetrics === true ? 0 : windowMs;
      const intervalMs = Math.min(maxQueryIntervalMs, Math.max(minQueryIntervalMs, preferredIntervalMs));
      this.#requestIfDue('Prometheus', key, intervalMs, [pool], () => this.#query(pool, prometheus));
    }
    for (const key of this.#lastRequestMs.keys()) if (!keys.has(key)) this.#forget(key);
  }

  close(): void {
    this.#abort.abort();
  }

  #forget(key: string): void {
    this.#lastRequestMs.delete(key);
    this.#failures.delete(key);
  }

  #requestIfDue(
    source: 'Prometheus' | 'PodMetrics',
    key: string,
    intervalMs: number,
    pools: readonly WeightPool[],
    read: () => Promise<void>,
  ): void {
    const nowMs = this.#options.clock.monotonicMs();
    const lastMs = this.#lastRequestMs.get(key) ?? Number.NEGATIVE_INFINITY;
    if (this.#running.has(key) || nowMs - lastMs < intervalMs) return;
    this.#lastRequestMs.set(key, nowMs);
    this.#running.add(key);
    void read()
      .then(
        () => this.#logStateChange(key, undefined),
        (error: unknown) => {
          if (this.#abort.signal.aborted) return;
          const message = formatErrorForUser(error).replace(/\.$/, '');
          this.#options.onFailure(source);
          this.#logStateChange(key, message);
          for (const pool of pools) pool.observeMetricsFailure(message);
        },
      )
      .finally(() => this.#running.delete(key));
  }

  #logStateChange(key: string, failure: string | undefined): void {
    if (this.#failures.get(key) === failure) return;
    if (failure === undefined) {
      this.#failures.delete(key);
      this.#options.logger.info('a metrics source responds again', { source: key });
    } else {
      this.#failures.set(key, failure);
      const reason = failure;
      this.#options.logger.warn('a metrics source does not respond; weights are frozen', {
        source: key,
        reason,
      });
    }
  }

  async #readPods(namespace: string, pools: readonly WeightPool[]): Promise<void> {
    if (this.#podMetrics === undefined) throw loadError('PodMetrics', 'needs a cluster');
    const metrics = await this.#podMetrics.read(namespace, this.#abort.signal);
    for (const pool of pools) {
      const samples = podSamplesOf(metrics, namespace, pool);
      if (samples.length > 0) pool.observeMetrics(samples);
      else
        pool.observeMetricsFailure(
          `metrics.k8s.io has none of these pods of namespace ${namespace}; new ones take a minute, or else check that its server reaches their kubelets`,
        );
    }
  }

  async #query(pool: WeightPool, spec: PrometheusMetricsSpec): Promise<void> {
    const { prometheus } = this.#options;
    if (prometheus === undefined)
      throw loadError('Prometheus', 'is not configured in the controller; start it with --prometheus-url');
    const samples = await prometheus.query(spec.query, this.#abort.signal);
    const matched = matchSamples(samples, pool, spec);
    // If the samples cover whole pods, their usage is compared with the limits of all containers together.
    pool.setCountsWholePods(pool.spec.weightPolicy?.container === undefined && isOfWholePods(samples, spec));
    pool.observeMetrics(matched);
  }
}

/** Whether a query adds up all containers of each pod, as `sum by (namespace, pod)` does unless it selects one. */
function isOfWholePods(
  samples: readonly PrometheusSample[],
  { query, unit }: PrometheusMetricsSpec,
): boolean {
  const selectsContainer = /\bcontainer\s*(?:=\s*["'`][^"'`]|=~\s*["'`](?!\.[+*]["'`]))/.test(query);
  return (
    unit === 'Cores' && !selectsContainer && samples.every(({ labels }) => labels['container'] === undefined)
  );
}

function sourceOf(pool: WeightPool): string | undefined {
  return metricsOf(pool.spec.weightPolicy)?.source;
}

function listServingServers(pool: WeightPool): readonly PoolServer[] {
  return [...pool.servers].filter(({ isServing }) => isServing);
}

/** The namespaces of a pool's serving pods. Behind a Gateway, they may differ from its own. */
function namespacesOf(pool: WeightPool): ReadonlySet<string> {
  return new Set(listServingServers(pool).flatMap(({ podNamespace }) => podNamespace ?? []));
}

/**
 * Finds servers by the name of their pod, and by its namespace if that is known. A terminating pod and a new one may
 * share a name, and the serving one wins.
 */
function podFinder(pool: WeightPool): (name: string, namespace: unknown) => PoolServer | undefined {
  const byName = Map.groupBy(pool.servers, ({ podName }) => podName);
  return (name, namespace) => {
    const found = (byName.get(name) ?? []).filter(
      ({ podNamespace }) => namespace === undefined || podNamespace === namespace,
    );
    const isAmbiguous = found.some(({ podNamespace }) => podNamespace !== found[0]?.podNamespace);
    return isAmbiguous ? undefined : (found.find(({ isServing }) => isServing) ?? found[0]);
  };
}

function podSamplesOf(
  metrics: readonly PodMetric[],
  namespace: string,
  pool: WeightPool,
): readonly MetricSample[] {
  const findPod = podFinder(pool);
  return metrics.flatMap((metric) => {
    const { podName, timestampMs, windowMs } = metric;
    const server = findPod(podName, namespace);
    if (server === undefined) return [];
    const { container, memoryLimit = Number.NaN } = server.resources ?? {};
    const { cpuCores, memoryBytes } = usageOf(metric, container);
    const memory = memoryBytes / memoryLimit;
    return [
      {
        realServer: server.name,
        timestampMs,
        windowMs,
        cpuCores,
        ...(Number.isNaN(memory) ? {} : { memory }),
      },
    ];
  });
}

/**
 * Matches samples to the pool's servers. A query may also return other series, even from other namespaces. Of several
 * samples for a pod, that of the application's container counts. Otherwise they are ambiguous, and none is used.
 *
 * @throws LvsError LVS_LOAD_SOURCE if no server has a sample
 */
function matchSamples(
  samples: readonly PrometheusSample[],
  pool: WeightPool,
  spec: PrometheusMetricsSpec,
): readonly MetricSample[] {
  if (samples.length === 0)
    throw loadError(
      'Prometheus',
      'has no samples for the query; check its labels, and that the range of rate() holds two scrapes',
    );
  const byServer = groupByServer(samples, pool);
  if (byServer.size === 0)
    throw loadError(
      'Prometheus',
      'has samples only of other servers; new ones need two scrapes, or else check the labels namespace, pod and instance',
    );
  // Unless it tells series apart, the label `container` may be anything, such as the exporter that was scraped.
  const isByContainer = [...byServer.values()].some(
    (serverSamples) => new Set(serverSamples.map(({ labels }) => labels['container'])).size > 1,
  );
  let missingContainer: string | undefined;
  const matched: MetricSample[] = [];
  for (const [{ name, resources }, serverSamples] of byServer) {
    const container = isByContainer ? resources?.container : undefined;
    const [sample, ...others] = serverSamples.filter(
      ({ labels }) => container === undefined || labels['container'] === container,
    );
    if (sample === undefined) missingContainer = container;
    else if (others.length === 0) matched.push(toMetricSample(name, sample, spec));
  }
  if (matched.length > 0) return matched;
  throw loadError(
    'Prometheus',
    missingContainer === undefined
      ? 'has several samples for each server; select container!="" and sum by (namespace, pod, container), or average hosts by (instance)'
      : `has samples of these pods, but none of the container ${missingContainer}; correct the query or weightPolicy.container`,
  );
}

function groupByServer(
  samples: readonly PrometheusSample[],
  pool: WeightPool,
): ReadonlyMap<PoolServer, readonly PrometheusSample[]> {
  const findPod = podFinder(pool);
  const findInstance = instanceFinder(pool);
  const ownNamespace = parseObjectKey(pool.key).namespace ?? '';
  const groupBy = (find: (labels: PrometheusSample['labels']) => PoolServer | undefined) =>
    new Map(
      [...Map.groupBy(samples, ({ labels }) => find(labels))].flatMap(([server, serverSamples]) =>
        server === undefined ? [] : [[server, serverSamples] as const],
      ),
    );
  const byServer = groupBy(({ namespace, pod, instance }) => {
    if (typeof pod === 'string') return findPod(pod, namespace);
    const server = findInstance(instance);
    return namespace === undefined || namespace === (server?.podNamespace ?? ownNamespace)
      ? server
      : undefined;
  });
  if (byServer.size > 0 || [...pool.servers].some(({ podName }) => podName !== undefined)) return byServer;
  // In kube-prometheus, the series of a host have the namespace and the pod of its exporter.
  return groupBy(({ instance }) => findInstance(instance));
}

function toMetricSample(
  realServer: string,
  { timestampMs, value }: PrometheusSample,
  { unit, windowSeconds }: PrometheusMetricsSpec,
): MetricSample {
  const load = value < 0 && value >= -idleTolerance ? 0 : value;
  const measured = unit === 'Cores' ? { cpuCores: load } : { utilisation: load };
  return { realServer, timestampMs, windowMs: windowSeconds * 1000, ...measured };
}

/** Finds the server of an `instance` by its address, its host name, or the first label of that name. */
function instanceFinder(pool: WeightPool): (instance: unknown) => PoolServer | undefined {
  const byName = new Map([...pool.servers].map((server) => [server.hostName, server]));
  return (instance) => {
    if (typeof instance !== 'string') return undefined;
    const host = hostOf(instance).toLowerCase();
    const address = tryParseIpAddress(host);
    if (address !== undefined) return pool.addresses.get(address);
    return byName.get(host) ?? byName.get(host.replace(/\..*/s, ''));
  };
}

/** Extracts the host from `192.0.2.1:9100`, `[2001:db8::1]:9100` or a bare address. */
function hostOf(instance: string): string {
  const [, bracketed, host] = /^(?:\[([^\]]+)\]|([^:]+))(?::\d+)?$/.exec(instance) ?? [];
  return bracketed ?? host ?? instance;
}
