import { parseQuantity } from './quantity.ts';
import { asModel, fieldsOf, listOf, textOf, type Unchecked } from '../read-fields.ts';
import type { KubeObject, V1Pod, V1ResourceRequirements } from '#kube';

/** The CPU and memory limits and requests that are in force. A value is undefined if it is not set. */
interface LimitsAndRequests {
  /** In cores. */
  readonly cpuLimit: number | undefined;
  readonly cpuRequest: number | undefined;
  /** In bytes. */
  readonly memoryLimit: number | undefined;
}

/** The resources of the container that counts as the application. */
export interface ContainerResources extends LimitsAndRequests {
  /**
   * The name of the container. It is needed to pick its metrics, which may also list the sandbox, an init container or
   * a debugger.
   */
  readonly container?: string;
  /** Whether it is the pod's default container. Absent if the pod has only one container. */
  readonly isDefault?: boolean;
  /** The limits and requests of all containers together. Absent if the pod has only one container. */
  readonly ofPod?: LimitsAndRequests;
}

interface Container extends ContainerResources {
  readonly container: string;
  /** The declared ports. None for a native sidecar, which is never the application unless a policy names it. */
  readonly ports: readonly number[];
}

/** The resources of a pod's default container, as kubectl chooses it. */
export interface PodResources extends ContainerResources {
  /** All containers, if there are several. */
  readonly containers?: readonly Container[];
}

/**
 * Chooses the container that does the work. Limits hold for each container, so their sum says little about a pod with
 * sidecars. The first match wins: the container called `name`, one that declares one of `ports`, the default container.
 */
export function findApplicationContainer(
  pod: PodResources,
  name: string | undefined,
  ports: readonly number[],
): ContainerResources {
  const { containers } = pod;
  if (containers === undefined) return pod;
  const listeningContainers = containers.filter((container) =>
    container.ports.some((port) => ports.includes(port)),
  );
  const namedContainer = containers.find(({ container }) => container === name);
  // Several containers may listen on the ports, such as the application and a metrics exporter. The default container
  // then wins.
  const candidates = listeningContainers.length > 0 ? listeningContainers : containers;
  return namedContainer ?? candidates.find(({ isDefault }) => isDefault === true) ?? candidates[0] ?? pod;
}

/** The cache is cleared at this size. Replicas of a workload share one entry. */
const maxCacheSize = 4096;

/** Reads the resources of pods and interns them: pods with equal resources share one object, which saves memory. */
export class PodResourcesCache {
  readonly #cache = new Map<string, PodResources>();

  read(pod: KubeObject): PodResources {
    const resources = readResources(pod);
    const key = JSON.stringify(resources);
    const cached = this.#cache.get(key);
    if (cached !== undefined) return cached;
    if (this.#cache.size >= maxCacheSize) this.#cache.clear();
    this.#cache.set(key, resources);
    return resources;
  }
}

/** The status has the resources in force. The spec differs while an in-place resize is pending. */
function readResources(object: KubeObject): PodResources {
  const { metadata, spec, status } = asModel<V1Pod>(object);
  const { containers, initContainers, resources } = fieldsOf(spec);
  const { containerStatuses, initContainerStatuses, resources: podResourcesInForce } = fieldsOf(status);
  const podBounds = readBounds(resources === undefined ? undefined : (podResourcesInForce ?? resources));
  const statuses = [...listOf(containerStatuses), ...listOf(initContainerStatuses)].map(fieldsOf);
  // A native sidecar is an init container with `restartPolicy: Always` (KEP-753).
  const sidecars = listOf(initContainers).filter(
    (container) => fieldsOf(container).restartPolicy === 'Always',
  );
  const allContainers = [...listOf(containers), ...sidecars].map((entry): Container => {
    const { name, ports, resources: specResources } = fieldsOf(entry);
    const containerBounds = readBounds(
      statuses.find((containerStatus) => containerStatus.name === name)?.resources ?? specResources,
    );
    const declaredPorts = sidecars.includes(entry) ? [] : listOf(ports);
    return {
      container: textOf(name) ?? '',
      ports: declaredPorts.map((port) => Number(fieldsOf(port).containerPort)),
      cpuLimit: lowerLimit(containerBounds.cpuLimit, podBounds.cpuLimit),
      cpuRequest: containerBounds.cpuRequest ?? podBounds.cpuRequest,
      memoryLimit: lowerLimit(containerBounds.memoryLimit, podBounds.memoryLimit),
    };
  });
  const defaultContainerName = fieldsOf(metadata.annotations)['kubectl.kubernetes.io/default-container'];
  const defaultContainer =
    allContainers.find(({ container }) => container === defaultContainerName) ?? allContainers[0];
  const { cpuLimit, cpuRequest, memoryLimit } = defaultContainer ?? podBounds;
  const bounds = { cpuLimit, cpuRequest, memoryLimit };
  if (defaultContainer === undefined) return bounds;
  const defaultResources = { ...bounds, container: defaultContainer.container };
  if (allContainers.length === 1) return defaultResources;
  const podTotal: LimitsAndRequests = {
    cpuLimit: podBounds.cpuLimit ?? sumOf(allContainers, 'cpuLimit'),
    cpuRequest: podBounds.cpuRequest ?? sumOf(allContainers, 'cpuRequest'),
    memoryLimit: podBounds.memoryLimit ?? sumOf(allContainers, 'memoryLimit'),
  };
  return {
    ...defaultResources,
    containers: allContainers.map((container) => ({
      ...container,
      isDefault: container === defaultContainer,
      ofPod: podTotal,
    })),
  };
}

/** If one container has no such bound, the pod has none. */
function sumOf(containers: readonly LimitsAndRequests[], bound: keyof LimitsAndRequests): number | undefined {
  const sum = containers.reduce((total, container) => total + (container[bound] ?? Number.NaN), 0);
  return Number.isNaN(sum) ? undefined : sum;
}

function readBounds(resources: Unchecked<V1ResourceRequirements>): LimitsAndRequests {
  const read = (kind: 'limits' | 'requests', resource: string): number | undefined => {
    const value = parseQuantity(fieldsOf(fieldsOf(resources)[kind])[resource]);
    return value !== undefined && value > 0 ? value : undefined;
  };
  return {
    cpuLimit: read('limits', 'cpu'),
    cpuRequest: read('requests', 'cpu'),
    memoryLimit: read('limits', 'memory'),
  };
}

function lowerLimit(a: number | undefined, b: number | undefined): number | undefined {
  return a === undefined || b === undefined ? (a ?? b) : Math.min(a, b);
}
