/** What a drain leaves, and how far it is, by the statuses of RealServers and directors. */
import { drainsAddress, formatObjectRef, matchesLabels, virtualServiceKeyOf, type VirtualPort } from '#api';
import { formatCount, objectKey } from '#base';
import type { EndpointSliceRecord, PodRecord } from '#cluster';
import { ipOf, type RealServerOverview } from '#overview';
import { ownerOf } from './describe-cluster.ts';
import { collectFailedChecks, describeEndpoints, type FailedChecks } from './describe-servers.ts';
import type { DirectorRecord, RealServerRecord, VirtualServiceRecord } from './records.ts';

/** An object that a command has just drained. */
export interface Drained {
  readonly kind: string;
  readonly namespace?: string | undefined;
  readonly name: string;
  /** Set if a RealServer drains only this address. */
  readonly ip?: string | undefined;
}

export interface DrainWorld {
  readonly virtualServices: ReadonlyMap<string, VirtualServiceRecord>;
  readonly realServers: readonly RealServerRecord[];
  readonly directors: readonly DirectorRecord[];
  readonly pods: ReadonlyMap<string, PodRecord>;
  readonly endpointSlices: readonly EndpointSliceRecord[];
}

type Server = Pick<RealServerOverview, 'address' | 'state' | 'podName' | 'nodeName'>;

/** Returns the RealServers that lose servers. A status lists only some endpoints, so pods are also found by the spec. */
export function findAffected(drained: Drained, world: DrainWorld): readonly RealServerRecord[] {
  if (drained.kind === 'RealServer')
    return world.realServers.filter(({ metadata }) => objectKey(metadata) === objectKey(drained));
  const { labels } = world.pods.get(objectKey(drained)) ?? {};
  const services = servicesOf(drained, world);
  return world.realServers.filter((realServer) => {
    const { podSelector, serviceRef } = realServer.spec;
    const namespace = podNamespaceOf(realServer);
    if (drained.kind === 'Pod' && namespace !== drained.namespace) return false;
    return (
      realServer.status.endpoints.some((one) => isMeant(drained, one)) ||
      (serviceRef !== undefined && services.has(objectKey({ namespace, name: serviceRef.name }))) ||
      (podSelector !== undefined && labels !== undefined && matchesLabels(podSelector, labels))
    );
  });
}

/** Returns the Services of a drained pod. */
export function servicesOf({ kind, name }: Drained, { endpointSlices }: DrainWorld): ReadonlySet<string> {
  const own = endpointSlices.filter(
    ({ endpoints }) => kind === 'Pod' && endpoints.some(({ target }) => target?.name === name),
  );
  return new Set(own.map(serviceOf));
}

function serviceOf({ namespace, serviceName = '' }: EndpointSliceRecord): string {
  return objectKey({ namespace, name: serviceName });
}

function podNamespaceOf({ metadata, spec }: RealServerRecord): string {
  return spec.serviceRef?.namespace ?? metadata.namespace;
}

/** @param server of an affected RealServer */
export function isMeant({ kind, name, ip }: Drained, server: Omit<Server, 'state'>): boolean {
  if (kind === 'RealServer') return (ip ?? server.address) === server.address;
  return (kind === 'Pod' ? server.podName : server.nodeName) === name;
}

export function isTruncated({ status }: RealServerRecord): boolean {
  return (status.counts?.endpoints ?? 0) > status.endpoints.length;
}

export function virtualServiceOf(
  realServer: RealServerRecord,
  world: DrainWorld,
): VirtualServiceRecord | undefined {
  return world.virtualServices.get(virtualServiceKeyOf(realServer) ?? '');
}

/** Statuses lag behind this command and the one before it, so specs and annotations count too. */
function listRemaining(
  realServer: RealServerRecord,
  drained: Drained,
  world: DrainWorld,
  port?: VirtualPort,
): readonly Server[] {
  const { spec, status } = realServer;
  const servers: readonly Server[] =
    status.counts === undefined
      ? (spec.addresses ?? []).map((address) => ({ address, state: 'Serving' }))
      : describeEndpoints(realServer, listFailures(world, port), []);
  const namespace = podNamespaceOf(realServer);
  return servers.filter(
    (server) =>
      server.state === 'Serving' &&
      !drainsAddress(spec, server.address) &&
      world.pods.get(objectKey({ namespace, name: server.podName ?? '' }))?.isDraining !== true &&
      !(drained.kind !== 'RealServer' && isMeant(drained, server)),
  );
}

/** A check of a service by firewall mark decides for all its ports. */
function listFailures({ directors }: DrainWorld, port: VirtualPort | undefined): FailedChecks {
  const concerns = ({ service }: { readonly service: string }): boolean => {
    const [, protocol, number] = /^(TCP|UDP|SCTP) .*:(\d+)$/.exec(service) ?? [];
    return (
      port === undefined ||
      protocol === undefined ||
      (protocol === port.protocol && Number(number) === port.port)
    );
  };
  return new Map(
    Array.from(collectFailedChecks(directors), ([object, failed]) => [object, failed.filter(concerns)]),
  );
}

/** Names the services, or their ports, for which the drain leaves no server. */
export function findUnserved(drained: Drained, world: DrainWorld): readonly string[] {
  const siblings = Map.groupBy(world.realServers, virtualServiceKeyOf);
  const hasPort = ({ spec }: RealServerRecord, { name }: VirtualPort): boolean =>
    (spec.virtualServiceRef?.port ?? name) === name;
  const serves = (one: RealServerRecord, port: VirtualPort): boolean =>
    hasPort(one, port) &&
    one.spec.weight > 0 &&
    one.spec.state !== 'Drained' &&
    (isTruncated(one) || listRemaining(one, drained, world, port).length > 0);
  return findAffected(drained, world).flatMap((realServer) => {
    const virtualService = virtualServiceOf(realServer, world);
    if (virtualService === undefined) return [];
    const { ports } = virtualService.spec;
    const service = formatObjectRef(ownerOf(virtualService));
    const all = siblings.get(virtualServiceKeyOf(realServer)) ?? [];
    const unserved = ports.filter((port) => !all.some((one) => serves(one, port)));
    if (unserved.length === ports.length && ports.length > 0) return service;
    return unserved.flatMap((one) => (hasPort(realServer, one) ? `Port ${one.port} of ${service}` : []));
  });
}

/**
 * Says why a drained pod still gets new clients.
 * @param switched its Services that are backends of an L7 switch
 */
export function findBypasses(
  drained: Drained,
  world: DrainWorld,
  switched: readonly string[],
): readonly string[] {
  const pod = world.pods.get(objectKey(drained));
  if (drained.kind !== 'Pod' || pod?.isReady !== true) return [];
  const ofNodes = findAffected(drained, world).flatMap((realServer) => {
    const virtualService = virtualServiceOf(realServer, world);
    if (virtualService?.spec.forwarding.deliverTo !== 'Node') return [];
    if (!listRemaining(realServer, drained, world).some(({ nodeName }) => nodeName === pod.nodeName))
      return [];
    return `The pod still gets clients of ${formatObjectRef(ownerOf(virtualService))}, because its node chooses among its pods. Drain node/${pod.nodeName} instead.`;
  });
  const hasServer = ({ namespace, endpoints }: EndpointSliceRecord): boolean =>
    endpoints.some(
      ({ isReady, target }) =>
        isReady && world.pods.get(objectKey({ namespace, name: target?.name ?? '' }))?.isDraining !== true,
    );
  const ofSwitches = switched
    .filter(
      (service) => !world.endpointSlices.some((slice) => serviceOf(slice) === service && hasServer(slice)),
    )
    .map(
      (service) =>
        `Service ${service} has no other ready pod, so the L7 switch still sends requests to this one.`,
    );
  return [...ofNodes, ...ofSwitches];
}

export function isUndrained(drained: Drained, world: DrainWorld): boolean {
  if (drained.kind === 'RealServer')
    return findAffected(drained, world).some(({ spec }) => !drainsAddress(spec, drained.ip ?? ''));
  const pod = world.pods.get(objectKey(drained));
  return pod !== undefined && pod.isDraining !== true;
}

/** Whether the controller has passed the drain on. Directors read that of a RealServer themselves. */
export function isResolved(drained: Drained, realServer: RealServerRecord): boolean {
  if (drained.kind === 'RealServer') return true;
  const { endpoints } = realServer.status;
  const own = endpoints.filter((one) => isMeant(drained, one));
  // Draining endpoints are listed first.
  const shown = own.length === 0 && isTruncated(realServer) ? endpoints.slice(-1) : own;
  return shown.every(({ phase, checkFailure }) => phase !== 'Serving' && checkFailure === undefined);
}

/** @returns undefined if no director reports a drain of these addresses */
export function describeConnections(ips: ReadonlySet<string>, { directors }: DrainWorld): string | undefined {
  const drains = directors
    .flatMap(({ status }) => status.drains)
    .filter(({ realServer: address }) => ips.has(ipOf({ address })));
  const latest = drains
    .map(({ deadline }) => deadline)
    .toSorted()
    .at(-1);
  const open = drains.reduce((sum, { active }) => sum + active, 0);
  const what = open > 0 ? formatCount(open, 'open connection') : 'closing connections and sticky clients';
  return latest && `Waiting for ${what}, until ${latest} at the latest.`;
}
