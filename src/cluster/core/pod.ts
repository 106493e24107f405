import type { IpAddress } from '../../base/index.ts';
import type { KubeObject, ListOptions, V1Pod } from '../../kube/index.ts';
import { readAddresses } from './networks.ts';
import { drainAnnotation } from './node.ts';
import { SharedResources, type PodResources } from './pod-resources.ts';
import { asModel, fieldsOf, listOf, textMapOf, textOf } from '../read-fields.ts';

type Labels = Readonly<Record<string, string>>;

/** The cache is cleared at this size. Labels in use stay in the store, and later pods share new entries. */
const poolMax = 4096;

/**
 * Interns equal labels. JSON parsing allocates new objects and strings for every pod, but the replicas of a workload
 * differ only in their names, so 10,000 pods need a few hundred label sets.
 */
class SharedLabels {
  readonly #pool = new Map<string, Labels>();

  share(labels: Labels): Labels {
    const text = JSON.stringify(labels);
    const known = this.#pool.get(text);
    if (known !== undefined) return known;
    if (this.#pool.size >= poolMax) this.#pool.clear();
    this.#pool.set(text, labels);
    return labels;
  }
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
  /** Whether it shares its node's addresses, along with every other host-network pod there. */
  readonly isHostNetwork: boolean;
  /** Pods with equal resources share one object. */
  readonly resources: PodResources;
}

/** Filters out finished pods on the server, because Jobs leave thousands of them behind. */
export const livePods: ListOptions = { fieldSelector: 'status.phase!=Succeeded,status.phase!=Failed' };

/** Creates a parser that interns labels and resources, which hundreds of pods have in common. Use one per store. */
export function podParser(): (object: KubeObject) => PodRecord {
  const shared = new SharedLabels();
  const resources = new SharedResources();
  return (object) => parsePod(object, shared, resources);
}

function parsePod(object: KubeObject, shared: SharedLabels, resources: SharedResources): PodRecord {
  const { metadata, spec, status } = asModel<V1Pod>(object);
  const { nodeName, hostNetwork } = fieldsOf(spec);
  const { phase, podIP, podIPs, conditions } = fieldsOf(status);
  const addresses = listOf(podIPs).map((entry) => textOf(fieldsOf(entry).ip) ?? '');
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
    isHostNetwork: hostNetwork === true,
    resources: resources.read(object),
  };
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
