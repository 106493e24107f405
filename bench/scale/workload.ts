/** The objects of users, kubelets and kube-controller-manager: Services of ten pods, fifty in a namespace. */
import { randomUUID } from 'node:crypto';
import { parseIpAddress, type IpAddress } from '#base';

export const podsPerService = 10;
export const newServices = 7;
/** Long enough for the statuses and reports that follow a change, which count as its cost. */
export const pauseMs = 1500;
export const port = 80;
export const targetPort = 8080;
export const directorNode = 'director';
/** In the default network of slirp4netns. */
export const directorAddress = '10.0.2.15';

export interface Workload {
  readonly namespace: string;
  readonly name: string;
  /** The first three bytes of the addresses of its pods, with the dot. */
  readonly podNetwork: string;
  /** What the pool gives it, if all Services before it exist. */
  readonly vip: IpAddress;
}

/** @param index below 32,768 */
export function workloadOf(index: number): Workload {
  const [high, low] = [index >> 8, index & 255];
  return {
    namespace: `team-${Math.floor(index / 50)}`,
    name: `web-${index}`,
    podNetwork: `10.${128 + high}.${low}.`,
    vip: parseIpAddress(`198.18.${high}.${low}`),
  };
}

/** The first pod of each goes away, and comes back. */
export function changedWorkloads(size: number): readonly Workload[] {
  return Array.from({ length: 6 }, (_, i) => workloadOf((i * 37) % size));
}

export function podAddress({ podNetwork }: Workload, pod: number): IpAddress {
  return parseIpAddress(`${podNetwork}${11 + pod}`);
}

/** An object, and its key in etcd. */
export type Stored = readonly [key: string, json: string];

function metadataOf(namespace: string | undefined, name: string, uid: string = randomUUID()) {
  return { namespace, name, uid, creationTimestamp: '2026-01-01T00:00:00Z' };
}

export function storedNamespace({ namespace }: Workload): Stored {
  const metadata = metadataOf(undefined, namespace);
  const object = { apiVersion: 'v1', kind: 'Namespace', metadata, status: { phase: 'Active' } };
  return [`/registry/namespaces/${namespace}`, JSON.stringify(object)];
}

/** The uid follows from the address, so that a pod can be written again. */
function podUid(workload: Workload, pod: number): string {
  return `pod-${podAddress(workload, pod)}`;
}

export function storedPod(workload: Workload, pod: number, isReady = true): Stored {
  const { namespace, name: app } = workload;
  const ip = podAddress(workload, pod);
  const object = {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { ...metadataOf(namespace, `${app}-${pod}`, podUid(workload, pod)), labels: { app } },
    spec: { nodeName: `worker-${pod}`, containers: [{ name: 'web', image: 'web' }] },
    status: {
      phase: 'Running',
      podIP: ip,
      podIPs: [{ ip }],
      conditions: [{ type: 'Ready', status: isReady ? 'True' : 'False' }],
    },
  };
  return [`/registry/pods/${namespace}/${app}-${pod}`, JSON.stringify(object)];
}

export function storedPods(workload: Workload): readonly Stored[] {
  return Array.from({ length: podsPerService }, (_, pod) => storedPod(workload, pod));
}

/** @param unready the pod that is not ready, if any */
export function storedEndpointSlice(workload: Workload, unready?: number): Stored {
  const { namespace, name } = workload;
  const labels = {
    'kubernetes.io/service-name': name,
    'endpointslice.kubernetes.io/managed-by': 'endpointslice-controller.k8s.io',
  };
  const object = {
    apiVersion: 'discovery.k8s.io/v1',
    kind: 'EndpointSlice',
    metadata: { ...metadataOf(namespace, name, `slice-${name}`), labels },
    addressType: 'IPv4',
    ports: [{ name: '', protocol: 'TCP', port: targetPort }],
    endpoints: Array.from({ length: podsPerService }, (_, pod) => ({
      addresses: [podAddress(workload, pod)],
      conditions: { ready: pod !== unready, serving: pod !== unready, terminating: false },
      nodeName: `worker-${pod}`,
      targetRef: { kind: 'Pod', namespace, name: `${name}-${pod}`, uid: podUid(workload, pod) },
    })),
  };
  return [`/registry/endpointslices/${namespace}/${name}`, JSON.stringify(object)];
}

export function serviceOf({ name }: Workload): object {
  return {
    metadata: { name },
    spec: {
      type: 'LoadBalancer',
      loadBalancerClass: 'networking.lvs-operator.io/lvs',
      allocateLoadBalancerNodePorts: false,
      selector: { app: name },
      ports: [{ port, targetPort }],
    },
  };
}
