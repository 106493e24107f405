/** What the overview keeps of each object. Statuses are parsed once, when an object changes. */
import {
  readAddressPoolStatus,
  readDirectorStatus,
  readRealServerStatus,
  readVirtualServiceStatus,
  type ObjectRef,
} from '#api';
import { objectKey } from '#base';
import {
  fieldsOf,
  listOf,
  parseBackendRef,
  parseDirectorPod,
  parseGatewayRoute,
  parserOf,
  textOf,
  type BackendRef,
} from '#cluster';
import { isMarkedAbsent } from '#controller';
import type { KubeObject } from '#kube';
import type { ExplainedState, OverviewEvent, ReportedProblem } from '#overview';

export function readVirtualService(object: KubeObject) {
  const resource = parserOf('VirtualService')(object);
  return { ...resource, status: readVirtualServiceStatus(resource) };
}

export function readRealServer(object: KubeObject) {
  const resource = parserOf('RealServer')(object);
  return {
    ...resource,
    version: object.metadata.resourceVersion ?? '0',
    status: readRealServerStatus(resource),
  };
}

export function readPool(object: KubeObject) {
  const resource = parserOf('AddressPool')(object);
  const ranges = listOf(fieldsOf(object['spec'])['addresses']).map(String);
  return { ...resource, ranges, status: readAddressPoolStatus(resource) };
}

export function readDirector(object: KubeObject) {
  const resource = parserOf('Director')(object);
  return {
    name: resource.metadata.name,
    // The controller marks a director that has stopped reporting. The status of such a director is out of date.
    isAbsent: isMarkedAbsent(resource),
    status: readDirectorStatus(resource),
  };
}

export function readDirectorPod(object: KubeObject) {
  return { ...parseDirectorPod(object), hasHostNetwork: fieldsOf(object['spec'])['hostNetwork'] === true };
}

export function readRoute(object: KubeObject) {
  const route = parseGatewayRoute(object.kind ?? '', object);
  const { hostnames, rules } = fieldsOf(object['spec']);
  const refs = listOf(rules)
    .flatMap((rule) => listOf(fieldsOf(rule)['backendRefs']))
    .map((backend) => parseBackendRef(fieldsOf(backend), route));
  return { ...route, hostnames: listOf(hostnames).map(String), ...listBackends(refs) };
}

/** Names each backend once, and finds the Services among them. */
export function listBackends(refs: readonly BackendRef[]) {
  const backends = refs.map((ref) => [formatBackend(ref), ref] as const);
  return {
    backends: [...new Map(backends).keys()],
    services: new Map<string, BackendRef>(
      backends.filter(([, { group, kind }]) => group === '' && kind === 'Service'),
    ),
  };
}

export function formatBackend(ref: BackendRef): string {
  const port = ref.port ?? ref.portName;
  return `${ref.kind} ${objectKey(ref)}${port === undefined ? '' : `:${port}`}`;
}

export function readLease({ metadata, spec }: KubeObject) {
  const { holderIdentity, leaseDurationSeconds, renewTime } = fieldsOf(spec);
  // The API server stamps managed fields by its own clock, whereas renewTime comes from the clock of the controller's
  // node.
  const stamps = listOf(metadata['managedFields']).flatMap((entry) => textOf(fieldsOf(entry)['time']) ?? []);
  const times = stamps.length > 0 ? stamps : [textOf(renewTime) ?? ''];
  return {
    namespace: metadata.namespace ?? '',
    name: metadata.name,
    isHeld: Boolean(holderIdentity),
    durationMs: (Number(leaseDurationSeconds) || 0) * 1000,
    renewedMs: Math.max(...times.map((time) => Date.parse(time) || 0)),
  };
}

/** Reads an Event of the core group, in which the API server also shows those of events.k8s.io. */
export function readEvent(event: KubeObject): OverviewEvent & { readonly object: ObjectRef } {
  const { kind, namespace, name } = fieldsOf(event['involvedObject']);
  const { count, lastObservedTime } = fieldsOf(event['series']);
  return {
    at: textOf(lastObservedTime ?? event['eventTime'] ?? event.metadata['creationTimestamp']) ?? '',
    type: event['type'] === 'Warning' ? 'Warning' : 'Normal',
    object: { kind: String(kind), ...(typeof namespace === 'string' && { namespace }), name: String(name) },
    reason: textOf(event['reason']) ?? '',
    message: textOf(event['message']) ?? '',
    count: typeof count === 'number' ? count : undefined,
  };
}

export type VirtualServiceRecord = ReturnType<typeof readVirtualService>;
export type RealServerRecord = ReturnType<typeof readRealServer>;
export type PoolRecord = ReturnType<typeof readPool>;
export type DirectorRecord = ReturnType<typeof readDirector>;
export type RouteRecord = ReturnType<typeof readRoute> & {
  /** An Ingress has no conditions, so its state and problems are derived from its spec and events. */
  readonly derived?: {
    readonly explainedState: ExplainedState;
    readonly problems: readonly ReportedProblem[];
  };
};
export type LeaseRecord = ReturnType<typeof readLease>;
