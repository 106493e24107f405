import {
  findEmptySelectorWarning,
  listAnnotationWarnings,
  type EndpointPhase,
  type LabelSelector,
  type RealServerResource,
  type VirtualServiceResource,
} from '#api';
import { compareText, ipFamily, type IpAddress, type Problem, type Reason } from '#base';
import type {
  EndpointRecord,
  EndpointSliceRecord,
  NodeRecord,
  PodRecord,
  ServicePortsRecord,
} from '#cluster';
import {
  confirmPod,
  servingState,
  stateOfEndpoint,
  stateOfPod,
  stateOnNode,
  type ServerPolicy,
  type ServerRejection,
} from '#plan';
import { findContainerPorts, type FoundPorts } from './container-ports.ts';
import { listServerPortRanges } from './endpoint-policy.ts';
import type { GrantState } from './granted-services.ts';
import { matchSlicePorts, matchTargetPort, type SlicePort } from './join-slice-ports.ts';
import { warnOfPodForwarding, type ForwardingLookup } from './pod-forwarding.ts';
import { findServicePort } from './service-port.ts';
import { effectivePorts, neededFamilies } from './virtual-service-needs.ts';
import { completePorts, findTargetPorts, withTargetPorts, type TargetedPort } from './target-ports.ts';

/** One endpoint of a RealServer, before it is in a slice. */
export interface ResolvedEndpoint {
  readonly address: IpAddress;
  readonly ports: readonly SlicePort[];
  /** A key that is equal for equal ports. */
  readonly portsKey: string;
  readonly phase: EndpointPhase;
  /** The wall-clock drain deadline. If undefined, the VirtualService's drain setting applies. */
  readonly deadlineMs: number | undefined;
  readonly nodeName: string | undefined;
  /** The `healthCheckNodePort` of its Service, if that has one. */
  readonly nodeHealthPort?: number;
  /** The verified pod with this address; undefined: a static address. */
  readonly pod: { readonly name: string; readonly uid: string } | undefined;
  /** It drains and is still ready, so directors send it new connections while no other endpoint serves (KEP-1669). */
  readonly isLastResort: boolean;
  /** Whether it drains only because it is not ready, and not because a user drains or deletes it. */
  readonly isOnlyUnready?: boolean;
  /** Why it does not serve. */
  readonly reason: string | undefined;
}

/** An endpoint that exists and must not be used. */
export interface RejectedEndpoint {
  readonly address: IpAddress;
  readonly reason: Reason;
  /** The explanation, worded to follow the address in a sentence. */
  readonly why: string;
  readonly podName: string | undefined;
  readonly nodeName: string | undefined;
}

/** The result of finding the endpoints of a RealServer. */
export interface Resolution {
  /** Sorted, with one entry for each address and set of ports. */
  readonly endpoints: readonly ResolvedEndpoint[];
  /** The rejected endpoints, sorted by address. */
  readonly refused: readonly RejectedEndpoint[];
  /** Why there is no endpoint. With `hasNoPods`, the cause may be a workload that is scaled to zero. */
  readonly whyEmpty: (Problem & { readonly hasNoPods?: boolean }) | undefined;
  /** Likely mistakes that reject nothing, one for each reason. @default none */
  readonly warnings?: readonly Problem[];
}

/** The parts of the stores that concern one RealServer. */
export interface EndpointLookup extends ForwardingLookup {
  podsSelectedBy(namespace: string, selector: LabelSelector): readonly PodRecord[];
  pod(namespace: string, name: string): PodRecord | undefined;
  podsWithAddress(ip: IpAddress): readonly PodRecord[];
  endpointSlicesOf(namespace: string, serviceName: string): readonly EndpointSliceRecord[];
  service(namespace: string, name: string): ServicePortsRecord | undefined;
  node(name: string): Pick<NodeRecord, 'isDraining' | 'isUnschedulable' | 'annotationWarning'> | undefined;
  /** The ports of the RealServer's slices. */
  storedPorts?(): readonly SlicePort[];
  /** The rules for which addresses may be real servers. */
  readonly policy: ServerPolicy;
  /** Whether the RealServer may use its Service, if that is of another namespace. */
  readonly grant: GrantState;
}

type Candidate = Omit<ResolvedEndpoint, 'portsKey'>;

interface PartialResolution {
  readonly candidates: Candidate[];
  readonly refused: RejectedEndpoint[];
  readonly warnings: (Problem | undefined)[];
  whyEmpty: Resolution['whyEmpty'];
}

/**
 * Finds the endpoints of a RealServer, each with its state (`endpoint-state.ts` of `plan`). Directors decide whether a
 * terminating pod is needed as a last resort, since only they know the other RealServers and their health.
 *
 * An endpoint of a Service counts as a pod only if a pod of the same namespace has its address. All others are static
 * addresses. Both must pass the same rules as in the director.
 */
export function resolveEndpoints(realServer: RealServerResource, lookup: EndpointLookup): Resolution {
  const partial: PartialResolution = { candidates: [], refused: [], warnings: [], whyEmpty: undefined };
  const { addresses, podSelector, serviceRef } = realServer.spec;
  if (addresses !== undefined) gatherStatic(realServer, addresses, lookup, partial);
  else if (podSelector !== undefined) gatherPods(realServer, podSelector, lookup, partial);
  else if (serviceRef !== undefined) gatherService(realServer, serviceRef.name, lookup, partial);

  const endpoints = new Map<string, ResolvedEndpoint>();
  const keys = new Map<readonly SlicePort[], string>();
  for (const candidate of partial.candidates) {
    const portsKey = keys.get(candidate.ports) ?? formatPortsKey(candidate.ports);
    keys.set(candidate.ports, portsKey);
    const endpoint: ResolvedEndpoint = { ...candidate, portsKey };
    const key = `${endpoint.address} ${portsKey}`;
    const existing = endpoints.get(key);
    if (existing === undefined || isBetter(endpoint, existing)) endpoints.set(key, endpoint);
  }
  return {
    endpoints: [...endpoints].toSorted(([a], [b]) => compareText(a, b)).map(([, endpoint]) => endpoint),
    refused: partial.refused.toSorted((a, b) => compareText(a.address, b.address)),
    whyEmpty: endpoints.size === 0 ? partial.whyEmpty : undefined,
    warnings: oneForEachReason([
      findEmptySelectorWarning(realServer.spec),
      ...listAnnotationWarnings('RealServer', realServer.metadata),
      ...partial.warnings,
    ]),
  };
}

/**
 * Keeps one warning for each reason. They are sorted first, so that the choice does not depend on the order of the
 * pods.
 */
function oneForEachReason(warnings: readonly (Problem | undefined)[]): readonly Problem[] {
  const sorted = warnings
    .filter((warning) => warning !== undefined)
    .toSorted((a, b) => compareText(a.message, b.message));
  return [...new Map(sorted.map((warning) => [warning.reason, warning])).values()];
}

export function formatPortsKey(ports: readonly SlicePort[]): string {
  return ports.map(({ name, port }) => `${name ?? ''}:${port}`).join(',');
}

/**
 * Returns the virtual ports with their `targetPort`, which applies by default. There are none if the RealServer names
 * its own ports.
 */
function listDefaultTargetPorts(
  { spec }: RealServerResource,
  lookup: EndpointLookup,
): readonly TargetedPort[] {
  if (spec.ports.length > 0 || spec.serviceRef?.port !== undefined) return [];
  return withTargetPorts(
    effectivePorts(lookup.virtualService, spec) ?? [],
    lookup.virtualService?.spec.ports ?? [],
    () => (spec.serviceRef === undefined && lookup.storedPorts?.()) || [],
  );
}

function findPorts(
  { spec }: RealServerResource,
  targets: readonly TargetedPort[],
  pod?: PodRecord,
): FoundPorts {
  if (spec.ports.length > 0) return { ports: spec.ports, missingPortsText: undefined };
  return spec.containerPorts !== undefined && pod !== undefined
    ? findContainerPorts(spec.containerPorts, pod, targets)
    : findTargetPorts(targets, pod);
}

function gatherStatic(
  realServer: RealServerResource,
  addresses: readonly IpAddress[],
  lookup: EndpointLookup,
  partial: PartialResolution,
): void {
  const { ports, missingPortsText } = findPorts(realServer, listDefaultTargetPorts(realServer, lookup));
  if (missingPortsText !== undefined && ports.length > 0)
    partial.warnings.push({
      reason: 'PortNotFound',
      message: `An address ${missingPortsText}, so it serves only the other ports.`,
    });
  for (const address of addresses) {
    const rejection =
      missingPortsText !== undefined && ports.length === 0
        ? ({ reason: 'PortNotFound', why: missingPortsText } as const)
        : rejectionOf(realServer, { address, pod: undefined, ports }, lookup);
    if (rejection === undefined) partial.candidates.push(servingStatic(address, ports, undefined));
    else partial.refused.push({ ...rejection, address, podName: undefined, nodeName: undefined });
  }
}

function gatherPods(
  realServer: RealServerResource,
  selector: LabelSelector,
  lookup: EndpointLookup,
  partial: PartialResolution,
): void {
  const { namespace } = realServer.metadata;
  const field = realServer.spec.containerPorts === undefined ? 'targetPort' : 'containerPorts';
  const targets = listDefaultTargetPorts(realServer, lookup);
  const pods = lookup.podsSelectedBy(namespace, selector);
  for (const pod of pods) {
    const state = stateOfPod(pod);
    if (state === undefined) continue;
    const { name: podName, nodeName } = pod;
    const { ports, missingPortsText } = findPorts(realServer, targets, pod);
    if (missingPortsText !== undefined && ports.length > 0)
      partial.warnings.push({
        reason: 'PortNotFound',
        message: `Pod ${podName} ${missingPortsText}, so it serves only the other ports. Correct ${field} or the pod.`,
      });
    for (const address of addressesOf(pod, realServer, lookup.virtualService)) {
      if (missingPortsText !== undefined && ports.length === 0)
        partial.refused.push({ address, reason: 'PortNotFound', why: missingPortsText, podName, nodeName });
      else addOrReject(realServer, { address, ports, nodeName, pod, ...state }, lookup, partial);
    }
  }
  partial.whyEmpty = {
    reason: 'NoMatchingPods',
    hasNoPods: pods.length === 0,
    message:
      pods.length === 0
        ? `No pod of namespace ${namespace} has these labels.`
        : `Of ${pods.length} pods with these labels none has an address yet.`,
  };
}

function gatherService(
  realServer: RealServerResource,
  serviceName: string,
  lookup: EndpointLookup,
  partial: PartialResolution,
): void {
  const { namespace = realServer.metadata.namespace } = realServer.spec.serviceRef ?? {};
  if (lookup.grant === 'refused') {
    partial.whyEmpty = {
      reason: 'RefNotPermitted',
      message: `Only a route of the Gateway API with a ReferenceGrant can use Service ${serviceName} of namespace ${namespace}.`,
    };
    return;
  }
  const slices = lookup.endpointSlicesOf(namespace, serviceName);
  const virtualPorts = effectivePorts(lookup.virtualService, realServer.spec);
  const service = lookup.service(namespace, serviceName);
  // Undefined if the RealServer names no port of the Service. Ports are then matched by name.
  const servicePortChoice = findServicePort(realServer, virtualPorts, service);
  if (servicePortChoice?.kind === 'absent') {
    partial.whyEmpty = servicePortChoice.absence;
    return;
  }
  const listPresent = (slice: EndpointSliceRecord): readonly EndpointRecord[] =>
    slice.endpoints.filter((endpoint) => !isOfExitedPod(endpoint, slice, lookup));
  partial.whyEmpty =
    slices.length === 0
      ? {
          reason: 'ServiceNotFound',
          message: `Namespace ${namespace} has no EndpointSlice of a Service ${serviceName}.`,
        }
      : {
          reason: 'NoEndpoints',
          message: `Service ${serviceName} has no endpoints.`,
          hasNoPods: slices.every((slice) => listPresent(slice).length === 0),
        };
  if (slices.some(({ addressType }) => addressType === 'FQDN')) {
    partial.whyEmpty = {
      reason: 'HostNames',
      message: `The endpoints of Service ${serviceName} are host names; only addresses can be balanced.`,
    };
  }
  const targets = listDefaultTargetPorts(realServer, lookup);
  const fitting = selectSlicesByFamily(slices, realServer, lookup.virtualService);
  for (const slice of fitting.toSorted((a, b) => compareText(a.name, b.name))) {
    const ports =
      servicePortChoice === undefined
        ? matchSlicePorts(realServer, slice, virtualPorts)
        : matchTargetPort(slice, servicePortChoice.port, {
            ...servicePortChoice,
            servicePorts: service?.ports ?? [],
          });
    // Kubernetes leaves out a port if the pod lacks its named targetPort. `followsService` means that Kubernetes
    // manages the slice from the Service's selector.
    const lacksTargetPort = slice.followsService && slice.ports.length === 0;
    for (const endpoint of listPresent(slice)) {
      gatherEndpoint(realServer, endpoint, {
        ports,
        targets,
        lacksTargetPort,
        namespace,
        serviceName,
        service,
        lookup,
        partial,
      });
    }
  }
}

/**
 * Whether an endpoint belongs to a pod that has exited. Such a pod leaves the store or loses its address a moment
 * before Kubernetes removes its endpoint, which is no fault. In a slice that Kubernetes does not manage
 * (`followsService` is false), a ready endpoint may name a pod that never existed, and that is reported.
 */
function isOfExitedPod(
  { target, address, isReady }: EndpointRecord,
  { namespace, followsService }: EndpointSliceRecord,
  lookup: EndpointLookup,
): boolean {
  if (target?.kind !== 'Pod' || target.namespace !== namespace) return false;
  const pod = lookup.pod(namespace, target.name);
  if (!isReady && pod?.ips.includes(address) !== true) return true;
  return followsService && (pod === undefined || pod.uid !== (target.uid ?? pod.uid) || pod.ips.length === 0);
}

function gatherEndpoint(
  realServer: RealServerResource,
  endpoint: EndpointRecord,
  context: {
    readonly ports: readonly SlicePort[] | undefined;
    readonly targets: readonly TargetedPort[];
    readonly lacksTargetPort: boolean;
    /** The namespace of the Service. */
    readonly namespace: string;
    readonly serviceName: string;
    readonly service: ServicePortsRecord | undefined;
    readonly lookup: EndpointLookup;
    readonly partial: PartialResolution;
  },
): void {
  const { targets, lacksTargetPort, namespace, serviceName, service, lookup, partial } = context;
  const { address, target, nodeName } = endpoint;
  const podName = target?.kind === 'Pod' ? target.name : undefined;
  const reject = (reason: Reason, why: string): void => {
    partial.refused.push({ address, reason, why, podName, nodeName });
  };
  // Whoever writes an EndpointSlice can name any pod, so the pod is verified. The result is the pod, a rejection, or
  // undefined for a static address.
  const pod = confirmPod(endpoint, namespace, lookup);
  if (pod !== undefined && 'why' in pod) return reject(pod.reason, pod.why);
  const ports = completePorts(context.ports, targets, pod);
  if (ports === undefined) {
    const why = lacksTargetPort
      ? `has no container port that a targetPort of Service ${serviceName} names`
      : `has no port of Service ${serviceName} in common with the VirtualService`;
    return reject('PortNotFound', why);
  }
  if (pod !== undefined && stateOfPod(pod) === undefined) return undefined;
  const found = {
    address,
    ports,
    nodeName: pod === undefined ? nodeName : pod.nodeName,
    ...(service?.healthCheckNodePort !== undefined && { nodeHealthPort: service.healthCheckNodePort }),
    pod,
    ...stateOfEndpoint(endpoint, pod),
  };
  return addOrReject(realServer, found, lookup, partial);
}

function servingStatic(
  address: IpAddress,
  ports: readonly SlicePort[],
  nodeName: string | undefined,
): Candidate {
  return { address, ports, nodeName, pod: undefined, ...servingState };
}

function addOrReject(
  realServer: RealServerResource,
  found: Omit<Candidate, 'pod'> & { readonly pod: PodRecord | undefined },
  lookup: EndpointLookup,
  { candidates, refused, warnings }: PartialResolution,
): void {
  const { address, ports, nodeName, pod } = found;
  const rejection = rejectionOf(realServer, { address, pod, ports }, lookup);
  if (rejection !== undefined) refused.push({ ...rejection, address, nodeName, podName: pod?.name });
  else {
    const node = nodeName === undefined ? undefined : lookup.node(nodeName);
    warnings.push(
      pod && warnOfPodForwarding(realServer, lookup, pod),
      pod?.annotationWarning,
      node?.annotationWarning,
    );
    candidates.push({
      ...found,
      ...stateOnNode(found, node, lookup.virtualService?.spec.drain.onCordon === true),
      pod: pod === undefined ? undefined : { name: pod.name, uid: pod.uid },
    });
  }
}

function rejectionOf(
  realServer: RealServerResource,
  found: {
    readonly address: IpAddress;
    readonly pod: PodRecord | undefined;
    readonly ports: readonly SlicePort[];
  },
  lookup: EndpointLookup,
): ServerRejection | undefined {
  const { namespace } = realServer.metadata;
  const { address, pod, ports } = found;
  const virtualPorts = effectivePorts(lookup.virtualService, realServer.spec) ?? [];
  const candidate = {
    address,
    namespace,
    isPod: pod !== undefined,
    ports: listServerPortRanges(ports, virtualPorts),
  };
  return lookup.policy.rejectionOf(candidate, lookup);
}

/**
 * Returns the pod's addresses of the IP families that the VirtualService has. If there are none and the forwarding is
 * TUN, it returns the others, because a tunnel can cross families.
 */
function addressesOf(
  pod: PodRecord,
  realServer: RealServerResource,
  virtualService: VirtualServiceResource | undefined,
): readonly IpAddress[] {
  const needed = neededFamilies(virtualService);
  if (needed === undefined) return pod.ips.slice(0, 1);
  const fitting = pod.ips.filter((ip) => needed.has(ipFamily(ip)));
  return fitting.length === 0 && crossesFamilies(realServer, virtualService) ? pod.ips : fitting;
}

/** Selects EndpointSlices by family, as `addressesOf` does for a pod. Each family has its own EndpointSlices. */
function selectSlicesByFamily(
  slices: readonly EndpointSliceRecord[],
  realServer: RealServerResource,
  virtualService: VirtualServiceResource | undefined,
): readonly EndpointSliceRecord[] {
  const usable = slices.filter(({ addressType }) => addressType !== 'FQDN');
  const [first] = usable.map(({ addressType }) => addressType).toSorted();
  const needed = neededFamilies(virtualService) ?? new Set<string>(first === undefined ? [] : [first]);
  const fitting = usable.filter(({ addressType }) => (needed as ReadonlySet<string>).has(addressType));
  return fitting.length === 0 && crossesFamilies(realServer, virtualService) ? usable : fitting;
}

function crossesFamilies(
  realServer: RealServerResource,
  virtualService: VirtualServiceResource | undefined,
): boolean {
  return (realServer.spec.forwarding?.method ?? virtualService?.spec.forwarding.method) === 'TUN';
}

/** Of two results for one address, the one that keeps more of its connections is better. */
function isBetter(a: ResolvedEndpoint, b: ResolvedEndpoint): boolean {
  if (a.phase !== b.phase) return a.phase === 'Serving';
  if (a.isLastResort !== b.isLastResort) return a.isLastResort;
  if ((a.pod === undefined) !== (b.pod === undefined)) return a.pod !== undefined;
  return (a.deadlineMs ?? Number.POSITIVE_INFINITY) > (b.deadlineMs ?? Number.POSITIVE_INFINITY);
}
