/**
 * kube: the client of a Kubernetes API server, for objects of any kind.
 *
 * Provides credentials and their rotation, connections, lists and watches, stores, tracked reads, the work queue,
 * leader election, events and status.
 *
 * A watch is retried with backoff after every error, while the store keeps the known objects. A
 * store changes only by a complete list or a single event. Two workers never have the same key. A process that has lost
 * the lease knows it before its next write. This folder knows none of this project's kinds, decides nothing by
 * wall-clock time, and does not retry a write by itself.
 */
export type {
  DiscoveryV1EndpointPort,
  V1Condition,
  V1ConfigMap,
  V1ContainerStatus,
  V1Endpoint,
  V1EndpointSlice,
  V1Ingress,
  V1IngressBackend,
  V1IngressClass,
  V1IngressRule,
  V1LoadBalancerIngress,
  V1Namespace,
  V1Node,
  V1ObjectMeta,
  V1ObjectReference,
  V1Pod,
  V1PodSpec,
  V1PodStatus,
  V1ResourceRequirements,
  V1Service,
  V1ServiceCIDR,
  V1ServicePort,
} from '@kubernetes/client-node';
export { KubeClient, type ListOptions } from './client.ts';
export { inClusterCredentials, type CredentialSource } from './credentials.ts';
export { EventRecorder, type EventNote, type ObjectReference } from './events.ts';
export { isKubeError, KubeError } from './kube-error.ts';
export {
  apiVersionOf,
  resourcePath,
  type KubeObject,
  type ObjectMeta,
  type ResourceType,
} from './kube-object.ts';
export { kubeconfigCredentials, readKubeContext, type KubeconfigOptions } from './kubeconfig.ts';
export { fencedTransport, LeaderElection, leaseType } from './lease.ts';
export { LineSplitter } from './line-splitter.ts';
export { execInPod, type PodCommand, type PodCommandResult } from './pod-exec.ts';
export { Reflector } from './reflector.ts';
export type { ReflectorCounters, ReflectorHealth } from './reflector-health.ts';
export { ServerClock } from './server-clock.ts';
export { StatusWriter } from './status.ts';
export {
  isOlderVersion,
  beforeAndAfterOf,
  Store,
  type IndexFunction,
  type MalformedObject,
  type ReadableStore,
  type StoreChange,
  type StoreEntry,
  type StoreOptions,
} from './store.ts';
export { RateLimit } from './rate-limit.ts';
export { systemTimers } from './timers.ts';
export { TrackedReads, type TrackedStore } from './tracked-reads.ts';
export { openTransport, type ApiResponse, type KubeRequest, type KubeTransport } from './transport.ts';
export { WorkQueue, type FinishedWork, type WorkQueueOptions, type WorkResult } from './work-queue.ts';
