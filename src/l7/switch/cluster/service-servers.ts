import { ipFamily, objectKey, type IpAddress } from '#base';
import type { EndpointRecord, EndpointSliceRecord, NodeRecord, PodRecord, ServicePort } from '#cluster';
import { confirmPod, rankOfState, stateOfEndpoint, stateOnNode, type ServerPolicy } from '#plan';
import type { Endpoint } from '../desired/switch-objects.ts';

export interface EndpointLookups {
  /** @param service `namespace/name` */
  slicesOf(service: string): readonly EndpointSliceRecord[];
  pod(namespace: string, name: string): PodRecord | undefined;
  podsWithAddress(ip: IpAddress): readonly PodRecord[];
  node(name: string): Pick<NodeRecord, 'isDraining' | 'isUnschedulable'> | undefined;
}

interface EndpointContext {
  readonly lookups: EndpointLookups;
  readonly policy: ServerPolicy;
  readonly drainsOnCordon: boolean;
}

/**
 * Returns the endpoints behind a port of a Service that may receive traffic and can respond. Each has a rank by its
 * state, where 0 is ready. Those with the best rank serve, and the others are leaving.
 */
export function findServers(
  { namespace, name }: { readonly namespace: string; readonly name: string },
  { name: portName = '' }: ServicePort,
  context: EndpointContext,
): readonly Endpoint[] {
  const ranked = context.lookups.slicesOf(objectKey({ namespace, name })).flatMap(({ ports, endpoints }) => {
    const port = ports.find((slicePort) => slicePort.name === portName && slicePort.protocol === 'TCP')?.port;
    if (port === undefined) return [];
    return endpoints.flatMap((endpoint) => rankEndpoint(endpoint, { namespace, port }, context) ?? []);
  });
  const bestRank = ranked.reduce((lowest, { rank }) => Math.min(lowest, rank), Infinity);
  // A dual-stack pod must count as one server, so only one family is used, and IPv4 is preferred.
  const [family] = ranked
    .filter(({ rank }) => rank === bestRank)
    .map(({ ip }) => ipFamily(ip))
    .toSorted();
  const servers = ranked
    .filter(({ ip }) => ipFamily(ip) === family)
    .map(({ rank, ...server }) => ({
      ...server,
      isLeaving: rank > bestRank,
      ...(bestRank > 0 && { isLastResort: true }),
    }));
  // Two slices may list the same pod for a moment.
  return [...new Map(servers.map((server) => [`${server.ip} ${server.port}`, server])).values()];
}

function rankEndpoint(
  endpoint: EndpointRecord,
  { namespace, port }: { readonly namespace: string; readonly port: number },
  { lookups, policy, drainsOnCordon }: EndpointContext,
): (Omit<Endpoint, 'isLeaving'> & { readonly rank: number }) | undefined {
  const { address } = endpoint;
  const pod = confirmPod(endpoint, namespace, lookups);
  // The EndpointSlice names a pod that the pod's own record does not confirm; `why` gives the cause.
  if (pod !== undefined && 'why' in pod) return undefined;
  const candidate = { address, namespace, isPod: pod !== undefined, ports: [{ port, endPort: port }] };
  if (policy.rejectionOf(candidate, lookups) !== undefined) return undefined;
  const nodeName = pod?.nodeName ?? endpoint.nodeName;
  const node = nodeName === undefined ? undefined : lookups.node(nodeName);
  const rank = rankOfState(stateOnNode(stateOfEndpoint(endpoint, pod), node, drainsOnCordon));
  return rank === undefined ? undefined : { ip: address, port, resources: pod?.resources, rank };
}
