/** Works out what a drain affects and how far it has got, from the statuses of RealServers and directors. */
import { drainsAddress, formatObjectRef, matchesLabels, virtualServiceKeyOf, type VirtualPort } from '#api';
import { formatCount, objectKey } from '#base';
import type { EndpointSliceRecord, PodRecord } from '#cluster';
import { ipOf, type RealServerOverview } from '#overview';
import { ownerOf } from './describe-cluster.ts';
import { collectFailedChecks, describeEndpoints, type FailedChecks } from './describe-servers.ts';
import type { DirectorRecord, RealServerRecord, VirtualServiceRecord } from './records.ts';

/** An object that a command has just drained. */
export interface DrainTarget {
  readonly kind: string;
  readonly namespace?: string | undefined;
  readonly name: string;
  /** Set if a RealServer drains only this address. */
  readonly ip?: string | undefined;
}

/** The objects of the cluster that bear on a drain, as they were last read. */
export interface DrainSnapshot {
  readonly virtualServices: ReadonlyMap<string, VirtualServiceRecord>;
  readonly realServers: readonly RealServerRecord[];
  readonly directors: readonly DirectorRecord[];
  readonly pods: ReadonlyMap<string, PodRecord>;
  readonly endpointSlices: readonly EndpointSliceRecord[];
}

type Server = Pick<RealServerOverview, 'address' | 'state' | 'podName' | 'nodeName'>;

/** Returns the RealServers that lose servers. A status lists only some endpoints, so pods are also found by the spec. */
export function findAffectedRealServers(
  drained: DrainTarget,
  snapshot: DrainSnapshot,
): readonly RealServerRecord[] {
  if (drained.kind === 'RealServer')
    return snapshot.realServers.filter(({ metadata }) => objectKey(metadata) === objectKey(drained));
  const { labels } = snapshot.pods.get(objectKey(drained)) ?? {};
  const services = servicesOfDrainedPod(drained, snapshot);
  return snapshot.realServers.filter((realServer) => {
    const { podSelector, serviceRef } = realServer.spec;
    const namespace = podNamespaceOf(realServer);
    if (drained.kind === 'Pod' && namespace !== drained.namespace) return false;
    return (
      realServer.status.endpoints.some((endpoint) => isDrainedServer(drained, endpoint)) ||
      (serviceRef !== undefined && services.has(objectKey({ namespace, name: serviceRef.name }))) ||
      (podSelector !== undefined && labels !== undefined && matchesLabels(podSelector, labels))
    );
  });
}

/** Returns the Services of a drained pod. */
export function servicesOfDrainedPod(
  { kind, name }: DrainTarget,
  { endpointSlices }: DrainSnapshot,
): ReadonlySet<string> {
  const podSlices = endpointSlices.filter(
    ({ endpoints }) => kind === 'Pod' && endpoints.some(({ target }) => target?.name === name),
  );
  return new Set(podSlices.map(serviceOf));
}

function serviceOf({ namespace, serviceName = '' }: EndpointSliceRecord): string {
  return objectKey({ namespace, name: serviceName });
}

function podNamespaceOf({ metadata, spec }: RealServerRecord): string {
  return spec.serviceRef?.namespace ?? metadata.namespace;
}

/**
 * Whether the drain applies to a server.
 * @param server an endpoint of a RealServer that `findAffectedRealServers` has returned
 */
export function isDrainedServer({ kind, name, ip }: DrainTarget, server: Omit<Server, 'state'>): boolean {
  if (kind === 'RealServer') return (ip ?? server.address) === server.address;
  return (kind === 'Pod' ? server.podName : server.nodeName) === name;
}

/** Whether the RealServer has more endpoints than its status lists. */
export function hasTruncatedEndpoints({ status }: RealServerRecord): boolean {
  return (status.counts?.endpoints ?? 0) > status.endpoints.length;
}

export function virtualServiceOf(
  realServer: RealServerRecord,
  snapshot: DrainSnapshot,
): VirtualServiceRecord | undefined {
  return snapshot.virtualServices.get(virtualServiceKeyOf(realServer) ?? '');
}

/**
 * Lists the servers of a RealServer that still serve after the drain. Statuses may not yet show this drain or an
 * earlier one, so specs and the pods' drain annotations count too.
 */
function listRemainingServers(
  realServer: RealServerRecord,
  drained: DrainTarget,
  snapshot: DrainSnapshot,
  port?: VirtualPort,
): readonly Server[] {
  const { spec, status } = realServer;
  const servers: readonly Server[] =
    status.counts === undefined
      ? (spec.addresses ?? []).map((address) => ({ address, state: 'Serving' }))
      : describeEndpoints(realServer, listFailures(snapshot, port), []);
  const namespace = podNamespaceOf(realServer);
  return servers.filter(
    (server) =>
      server.state === 'Serving' &&
      !drainsAddress(spec, server.address) &&
      snapshot.pods.get(objectKey({ namespace, name: server.podName ?? '' }))?.isDraining !== true &&
      !(drained.kind !== 'RealServer' && isDrainedServer(drained, server)),
  );
}

/**
 * Returns the failed health checks that concern a port. A check of an IPVS service by firewall mark names no port, and
 * counts for all ports.
 */
function listFailures({ directors }: DrainSnapshot, port: VirtualPort | undefined): FailedChecks {
  const concernsPort = ({ service }: { readonly service: string }): boolean => {
    const [, protocol, number] = /^(TCP|UDP|SCTP) .*:(\d+)$/.exec(service) ?? [];
    return (
      port === undefined ||
      protocol === undefined ||
      (protocol === port.protocol && Number(number) === port.port)
    );
  };
  return new Map(
    Array.from(collectFailedChecks(directors), ([object, failed]) => [object, failed.filter(concernsPort)]),
  );
}

/** Names the services, or their ports, for which the drain leaves no server. */
export function findUnserved(drained: DrainTarget, snapshot: DrainSnapshot): readonly string[] {
  const siblings = Map.groupBy(snapshot.realServers, virtualServiceKeyOf);
  const hasPort = ({ spec }: RealServerRecord, { name }: VirtualPort): boolean =>
    (spec.virtualServiceRef?.port ?? name) === name;
  const serves = (realServer: RealServerRecord, port: VirtualPort): boolean =>
    hasPort(realServer, port) &&
    realServer.spec.weight > 0 &&
    realServer.spec.state !== 'Drained' &&
    (hasTruncatedEndpoints(realServer) ||
      listRemainingServers(realServer, drained, snapshot, port).length > 0);
  return findAffectedRealServers(drained, snapshot).flatMap((realServer) => {
    const virtualService = virtualServiceOf(realServer, snapshot);
    if (virtualService === undefined) return [];
    const { ports } = virtualService.spec;
    const service = formatObjectRef(ownerOf(virtualService));
    const serviceServers = siblings.get(virtualServiceKeyOf(realServer)) ?? [];
    const unserved = ports.filter((port) => !serviceServers.some((sibling) => serves(sibling, port)));
    if (unserved.length === ports.length && ports.length > 0) return service;
    return unserved.flatMap((port) => (hasPort(realServer, port) ? `Port ${port.port} of ${service}` : []));
  });
}

/**
 * Says why a drained pod still gets new clients.
 * @param l7Services the pod's Services that are backends of an L7 switch (HAProxy)
 */
export function findDrainBypasses(
  drained: DrainTarget,
  snapshot: DrainSnapshot,
  l7Services: readonly string[],
): readonly string[] {
  const pod = snapshot.pods.get(objectKey(drained));
  if (drained.kind !== 'Pod' || pod?.isReady !== true) return [];
  const viaNodes = findAffectedRealServers(drained, snapshot).flatMap((realServer) => {
    const virtualService = virtualServiceOf(realServer, snapshot);
    if (virtualService?.spec.forwarding.deliverTo !== 'Node') return [];
    if (
      !listRemainingServers(realServer, drained, snapshot).some(({ nodeName }) => nodeName === pod.nodeName)
    )
      return [];
    return `The pod still gets clients of ${formatObjectRef(ownerOf(virtualService))}, because its node chooses among its pods. Drain node/${pod.nodeName} instead.`;
  });
  const hasServer = ({ namespace, endpoints }: EndpointSliceRecord): boolean =>
    endpoints.some(
      ({ isReady, target }) =>
        isReady && snapshot.pods.get(objectKey({ namespace, name: target?.name ?? '' }))?.isDraining !== true,
    );
  const viaSwitches = l7Services
    .filter(
      (service) => !snapshot.endpointSlices.some((slice) => serviceOf(slice) === service && hasServer(slice)),
    )
    .map(
      (service) =>
        `Service ${service} has no other ready pod, so the L7 switch still sends requests to this one.`,
    );
  return [...viaNodes, ...viaSwitches];
}

/** Whether the drain has been removed from the object again, for example by another user. */
export function isDrainLifted(drained: DrainTarget, snapshot: DrainSnapshot): boolean {
  if (drained.kind === 'RealServer')
    return findAffectedRealServers(drained, snapshot).some(
      ({ spec }) => !drainsAddress(spec, drained.ip ?? ''),
    );
  const pod = snapshot.pods.get(objectKey(drained));
  return pod !== undefined && pod.isDraining !== true;
}

/**
 * Whether the controller has passed the drain of a pod or node on to the RealServer's endpoints. The drain of a
 * RealServer needs no controller, because directors read it from the spec.
 */
export function isDrainPropagated(drained: DrainTarget, realServer: RealServerRecord): boolean {
  if (drained.kind === 'RealServer') return true;
  const { endpoints } = realServer.status;
  const drainedEndpoints = endpoints.filter((endpoint) => isDrainedServer(drained, endpoint));
  // A truncated status lists draining endpoints first. If it lacks the drained endpoint and its last endpoint serves,
  // the drained one may still serve too. So the last listed endpoint is tested in its place.
  const testedEndpoints =
    drainedEndpoints.length === 0 && hasTruncatedEndpoints(realServer)
      ? endpoints.slice(-1)
      : drainedEndpoints;
  return testedEndpoints.every(
    ({ phase, checkFailure }) => phase !== 'Serving' && checkFailure === undefined,
  );
}

/**
 * Returns a message about the connections to these servers that directors are still draining.
 * @returns undefined if no director reports a drain of these addresses
 */
export function describeDrainingConnections(
  ips: ReadonlySet<string>,
  { directors }: DrainSnapshot,
): string | undefined {
  const drains = directors
    .flatMap(({ status }) => status.drains)
    .filter(({ realServer: address }) => ips.has(ipOf({ address })));
  const latest = drains
    .map(({ deadline }) => deadline)
    .toSorted()
    .at(-1);
  const open = drains.reduce((sum, { active }) => sum + active, 0);
  const pendingText =
    open > 0 ? formatCount(open, 'open connection') : 'closing connections and sticky clients';
  return latest && `Waiting for ${pendingText}, until ${latest} at the latest.`;
}
