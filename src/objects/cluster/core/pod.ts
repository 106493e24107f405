import type { IpAddress, Problem } from '#base';
import type { KubeObject, ListOptions, V1Pod } from '#kube';
import { readAddresses } from './networks.ts';
import { drainAnnotation, readAnnotationWarning } from './node.ts';
import { PodResourcesCache, type PodResources } from './pod-resources.ts';
import { asModel, fieldsOf, listOf, textMapOf, textOf, textsOf } from '../read-fields.ts';

/**
 * The cache is cleared at this size. Pods that were parsed before keep their values, and later pods share new entries.
 */
const maxCacheSize = 4096;

/**
 * Interns equal values. JSON parsing allocates new objects and strings for every pod, but the replicas of a workload
 * differ only in their names, so 10,000 pods need a few hundred sets of labels and ports.
 */
class ValueInterner {
  readonly #cache = new Map<string, object>();

  share<Value extends object>(value: Value): Value {
    const text = JSON.stringify(value);
    const cached = this.#cache.get(text);
    if (cached !== undefined) return cached as Value;
    if (this.#cache.size >= maxCacheSize) this.#cache.clear();
    this.#cache.set(text, value);
    return value;
  }
}

interface NamedPort {
  readonly name: string;
  readonly protocol: string;
  readonly port: number;
}

export type PodPhase = 'Pending' | 'Running' | 'Succeeded' | 'Failed' | 'Unknown';

/** The fields of a Pod that the operator needs: about a fiftieth of its size, since there may be 100,000 pods. */
export interface PodRecord {
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
  readonly labels: Readonly<Record<string, string>>;
  /** The first is the primary one. Empty until the pod has a network. */
  readonly ips: readonly IpAddress[];
  readonly nodeName: string | undefined;
  /** The Ready condition, from readiness probes and gates. A terminating pod may still be ready. */
  readonly isReady: boolean;
  readonly phase: PodPhase;
  /**
   * When the kubelet kills the pod: `deletionTimestamp`, which includes the grace period. Undefined unless terminating.
   */
  readonly deletionDeadlineMs: number | undefined;
  /** Set if it has the annotation of `lvs-operator drain server`. */
  readonly isDraining?: true;
  /** The warning about an annotation of ours that has no effect on the pod, or not the one that its value suggests. */
  readonly annotationWarning?: Problem;
  /** Whether it shares its node's addresses, along with every other host-network pod there. */
  readonly isHostNetwork: boolean;
  /** Set if a container is privileged or has NET_ADMIN, so that it could add a VIP or a tunnel. */
  readonly isNetworkAdmin?: true;
  /** Absent if there are none. */
  readonly namedPorts?: readonly NamedPort[];
  /** Pods with equal resources share one object. */
  readonly resources: PodResources;
}

/** Filters out finished pods on the server, because Jobs leave thousands of them behind. */
export const livePodSelector: ListOptions = { fieldSelector: 'status.phase!=Succeeded,status.phase!=Failed' };

/** Creates a parser that interns labels and resources, which hundreds of pods have in common. Use one per store. */
export function podParser(): (object: KubeObject) => PodRecord {
  const shared = new ValueInterner();
  const resources = new PodResourcesCache();
  return (object) => parsePod(object, shared, resources);
}

function parsePod(object: KubeObject, shared: ValueInterner, resources: PodResourcesCache): PodRecord {
  const { metadata, spec, status } = asModel<V1Pod>(object);
  const { nodeName, hostNetwork } = fieldsOf(spec);
  const { phase, podIP, podIPs, conditions } = fieldsOf(status);
  const addresses = listOf(podIPs).map((entry) => textOf(fieldsOf(entry).ip) ?? '');
  const namedPorts = readNamedPorts(object);
  return {
    namespace: metadata.namespace ?? '',
    name: metadata.name,
    uid: metadata.uid ?? '',
    labels: shared.share(textMapOf(metadata.labels)),
    ips: readAddresses(addresses.length > 0 ? addresses : [textOf(podIP) ?? '']),
    nodeName: textOf(nodeName),
    isReady: listOf(conditions).some((condition) => {
      const { type, status: value } = fieldsOf(condition);
      return type === 'Ready' && value === 'True';
    }),
    phase: phases.find((known) => known === phase) ?? (phase === undefined ? 'Pending' : 'Unknown'),
    deletionDeadlineMs: readTimeMs(metadata.deletionTimestamp),
    ...(Object.hasOwn(fieldsOf(metadata.annotations), drainAnnotation) && { isDraining: true }),
    ...readAnnotationWarning('Pod', object),
    isHostNetwork: hostNetwork === true,
    ...(isNetworkAdmin(object) && { isNetworkAdmin: true }),
    ...(namedPorts.length > 0 && { namedPorts: shared.share(namedPorts) }),
    resources: resources.read(object),
  };
}

/** As for the targetPort of a Service, the ports of native sidecars count after those of the containers. */
function readNamedPorts(pod: KubeObject): readonly NamedPort[] {
  const { containers, initContainers } = fieldsOf(asModel<V1Pod>(pod).spec);
  const sidecars = listOf(initContainers).filter(
    (container) => fieldsOf(container).restartPolicy === 'Always',
  );
  return [...listOf(containers), ...sidecars]
    .flatMap((container) => listOf(fieldsOf(container).ports))
    .flatMap((entry) => {
      const { name, protocol, containerPort: port } = fieldsOf(entry);
      return typeof name === 'string' && typeof port === 'number'
        ? { name, protocol: textOf(protocol) ?? 'TCP', port }
        : [];
    });
}

function isNetworkAdmin(pod: KubeObject): boolean {
  const { containers, initContainers } = fieldsOf(asModel<V1Pod>(pod).spec);
  return [...listOf(containers), ...listOf(initContainers)].some((container) => {
    const { privileged, capabilities } = fieldsOf(fieldsOf(container).securityContext);
    return (
      privileged === true ||
      textsOf(fieldsOf(capabilities).add).some((name) => /^(?:(?:CAP_)?NET_ADMIN|ALL)$/i.test(name))
    );
  });
}

const phases: readonly PodPhase[] = ['Pending', 'Running', 'Succeeded', 'Failed', 'Unknown'];

/** An unparsable timestamp still means that the pod is terminating, so it reads as already expired. */
function readTimeMs(value: unknown): number | undefined {
  if (typeof value !== 'string') return undefined;
  const timeMs = Date.parse(value);
  return Number.isNaN(timeMs) ? 0 : timeMs;
}

export type PodIndex = 'namespace' | 'label' | 'address';

/** How pods are found: by namespace, by one label of it (`labelIndexValue`), and by address in the whole cluster. */
export const podIndexes: Readonly<Record<PodIndex, (pod: PodRecord) => readonly string[]>> = {
  namespace: ({ namespace }) => [namespace],
  label: ({ namespace, labels }) =>
    Object.entries(labels).map(([key, value]) => labelIndexValue(namespace, key, value)),
  address: ({ ips }) => ips,
};

export function labelIndexValue(namespace: string, key: string, value: string): string {
  return `${namespace}/${key}=${value}`;
}
