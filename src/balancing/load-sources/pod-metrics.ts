import { isRecord } from '#base';
import { parseQuantity, podMetricsType } from '#cluster';
import { isKubeError, KubeError, resourcePath, type KubeTransport } from '#kube';
import { ConcurrencyLimiter } from './concurrency-limiter.ts';
import { loadError } from './load-error.ts';

/** The metrics of a pod from metrics.k8s.io. */
export interface PodMetric {
  readonly podName: string;
  /** The end of the window. */
  readonly timestampMs: number;
  readonly windowMs: number;
  readonly containers: readonly ContainerUsage[];
}

interface ContainerUsage {
  readonly name: unknown;
  /** Mean over the window. */
  readonly cpuCores: number;
  /** The working set at the end of the window. */
  readonly memoryBytes: number;
}

/**
 * Limits concurrent requests. The API server only proxies them to the metrics server, and if that hangs, each occupies
 * one of our connections.
 */
const maxRequests = 4;
const timeoutMs = 5000;

/** Reads metrics.k8s.io, a few namespaces at a time. */
export class PodMetricsClient {
  readonly #transport: Pick<KubeTransport, 'request'>;
  readonly #requests = new ConcurrencyLimiter(maxRequests);

  constructor(transport: Pick<KubeTransport, 'request'>) {
    this.#transport = transport;
  }

  /**
   * Reads the metrics of all pods of a namespace; the API has no pagination. An unreadable value becomes NaN, so that
   * `weight` can report the sample as unreadable.
   *
   * @throws LvsError LVS_LOAD_SOURCE, a KubeError, or the signal's reason
   */
  async read(namespace: string, signal: AbortSignal): Promise<readonly PodMetric[]> {
    const source = `metrics.k8s.io of namespace ${namespace}`;
    const path = resourcePath(podMetricsType, { namespace });
    const list = await this.#requests
      .run(() => this.#transport.request({ method: 'GET', path, timeoutMs, signal }))
      .catch((error: unknown) => {
        const failure = describeFailure(error);
        throw failure === undefined ? error : loadError(source, failure, error);
      });
    // Unlike other Kubernetes lists, this one has no resourceVersion.
    if (!isRecord(list) || !Array.isArray(list['items']))
      throw loadError(source, 'sent something that is not a list');
    return list['items'].flatMap(readItem);
  }
}

function describeFailure(error: unknown): string | undefined {
  const remedy = 'check the server of the APIService v1beta1.metrics.k8s.io';
  if (isKubeError(error, 'LVS_KUBE_NOT_FOUND'))
    return 'is not available: the cluster has no metrics API, install metrics-server';
  if (error instanceof KubeError && error.status === 403)
    return 'is forbidden; let the service account of the controller list pods.metrics.k8s.io';
  if (isKubeError(error, 'LVS_KUBE_TIMEOUT'))
    return `did not respond within ${timeoutMs / 1000} s; ${remedy}`;
  return error instanceof KubeError && error.status === 503 ? `is not available; ${remedy}` : undefined;
}

/** The usage of one container, or of the whole pod if none is named. NaN if the metrics lack it. */
export function usageOf(
  { containers }: PodMetric,
  container: string | undefined,
): Omit<ContainerUsage, 'name'> {
  const counted = containers.filter(({ name }) => container === undefined || name === container);
  const sum = (field: 'cpuCores' | 'memoryBytes'): number =>
    counted.length === 0 ? Number.NaN : counted.reduce((total, usage) => total + usage[field], 0);
  return { cpuCores: sum('cpuCores'), memoryBytes: sum('memoryBytes') };
}

function readItem(item: unknown): PodMetric[] {
  if (!isRecord(item) || !isRecord(item['metadata'])) return [];
  const { name } = item['metadata'];
  if (typeof name !== 'string') return [];
  return [
    {
      podName: name,
      timestampMs: typeof item['timestamp'] === 'string' ? Date.parse(item['timestamp']) : Number.NaN,
      windowMs: parseDurationMs(item['window']) ?? Number.NaN,
      containers: Array.isArray(item['containers']) ? item['containers'].map(readContainer) : [],
    },
  ];
}

function readContainer(container: unknown): ContainerUsage {
  const { name, usage } = isRecord(container) ? container : {};
  const { cpu, memory } = isRecord(usage) ? usage : {};
  return {
    name,
    cpuCores: parseQuantity(cpu) ?? Number.NaN,
    memoryBytes: parseQuantity(memory) ?? Number.NaN,
  };
}

const unitMs: Readonly<Record<string, number>> = {
  ns: 1e-6,
  us: 1e-3,
  µs: 1e-3,
  ms: 1,
  s: 1000,
  m: 60_000,
  h: 3_600_000,
};

/** Parses a Go duration such as `15.025s` or `1m0s`. */
export function parseDurationMs(value: unknown): number | undefined {
  if (
    typeof value !== 'string' ||
    value.length > 64 ||
    !/^(?:\d+(?:\.\d+)?(?:ns|us|µs|ms|s|m|h))+$/.test(value)
  )
    return undefined;
  let sum = 0;
  for (const [, digits, unit = ''] of value.matchAll(/(\d+(?:\.\d+)?)(ns|us|µs|ms|s|m|h)/g))
    sum += Number(digits) * (unitMs[unit] ?? Number.NaN);
  return sum;
}
