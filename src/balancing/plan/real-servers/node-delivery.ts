import { ipFamily, type IpAddress, type Reason } from '#base';
import type { Endpoint, VirtualServiceSpec } from '#api';
import type { ForwardingMethod, RealServerConfig } from '#ipvs/pure';
import type { NodePaths } from '#host-network/pure';
import type { ClusterFacts, DesiredRealServer, Rejection } from '../types.ts';

/**
 * With `deliverTo: Node`, the real servers are the nodes of the endpoints. The Service rules on a node forward the
 * packets, which are still addressed to the VIP, to one of its pods.
 */
export function isDeliveredToNodes({ forwarding }: Pick<VirtualServiceSpec, 'forwarding'>): boolean {
  return forwarding.deliverTo === 'Node';
}

interface NodeLookup {
  readonly nodes: ClusterFacts['nodes'];
  /** For each director, the addresses at which its pods are reached without passing its IPVS again. */
  readonly nodePaths: NodePaths | undefined;
  readonly isOnLink: (ip: IpAddress) => boolean;
  readonly ownAddresses: ReadonlySet<string>;
}

/** Where packets for an endpoint go. */
export interface EndpointTarget {
  /** The real server address in IPVS. */
  readonly rip: IpAddress;
  /** The host that health checks probe. */
  readonly host: IpAddress;
  /** Whether DR is used regardless of the VirtualService's method. @default false */
  readonly isDirect?: boolean | undefined;
}

/** Returns where a director reaches the node of an endpoint, or why it cannot. */
export function findNodeTarget(
  { address, nodeName = '' }: Endpoint,
  method: ForwardingMethod,
  { nodes = {}, nodePaths, isOnLink, ownAddresses }: NodeLookup,
): EndpointTarget | Pick<Rejection, 'reason' | 'message'> {
  const reject = (reason: Reason, message: string) => ({ reason, message: `${address} ${message}` });
  const node = Object.hasOwn(nodes, nodeName) ? nodes[nodeName] : undefined;
  if (node === undefined) {
    return reject(
      'NodeUnknown',
      'has no known node, and packets go to the nodes of pods; use deliverTo: Endpoint, ' +
        'or in a Service externalTrafficPolicy: Cluster.',
    );
  }
  const family = ipFamily(address);
  // Nodes decapsulate only IPv6 in IPv6 and IPv4 in IPv4 (`lvs-operator node-tunnel`).
  const hosts = node.addresses.filter((each) => ipFamily(each) === family);
  // Some nodes also have an address in another network, such as one for storage.
  const host = hosts.find(isOnLink) ?? hosts[0];
  if (host === undefined)
    return reject('NodeAddressMissing', `is on node ${nodeName}, which has no internal ${family} address.`);
  const isOwn = ownAddresses.has(host);
  // Only a director's node has a `path`: a macvlan interface through which its pods are reached. This looks it up among
  // the paths that this director can use.
  const path = nodePaths?.nodes.find(({ hardwareAddress }) => hardwareAddress === node.path?.hardwareAddress);
  const rip = path?.addresses.find((each) => ipFamily(each) === family);
  if (rip !== undefined && (isOwn || method === 'DR')) return { rip, host, isDirect: true };
  if (method === 'DR' && !isOnLink(host)) {
    const why = "outside the director's subnets, so DR cannot reach it; use forwarding TUN";
    return reject('NodeOutOfReach', `is on node ${nodeName}, whose address ${host} is ${why}.`);
  }
  // The node is a director, whose IPVS would schedule the packet again. The controller has no own addresses, and leaves
  // this check to the directors.
  if (isOwn || (method === 'DR' && node.path !== undefined && ownAddresses.size > 0)) {
    const why = 'this director has no path to pods of directors (it needs a macvlan device on its uplink)';
    return reject('NodeIsDirector', `is on director ${nodeName}, and ${why}; clients get other pods.`);
  }
  return { rip: host, host };
}

export function withDirectRouting(server: DesiredRealServer): DesiredRealServer {
  const direct = (config: RealServerConfig): RealServerConfig => ({
    ...config,
    forwarding: 'DR',
    tunnel: undefined,
  });
  return {
    ...server,
    config: direct(server.config),
    lastResort: server.lastResort && direct(server.lastResort),
  };
}

/** Merges the real servers of a node's endpoints into one real server for the node. */
export function mergeNodeEndpoints(endpoints: readonly DesiredRealServer[]): DesiredRealServer {
  const serving = endpoints.filter(({ intent }) => intent === 'Serving');
  // `intent` says whether a server stays in the kernel (`Serving`), or why it gets weight 0.
  const first = serving[0] ?? endpoints.find(({ intent }) => intent === 'Unready') ?? endpoints[0];
  if (first === undefined) throw new Error('a node has endpoints');
  if (serving.length > 0) {
    return {
      ...first,
      config: sumConfigs(serving.map(({ config }) => config)),
      drainDeadlineMs: undefined,
      lastResort: undefined,
      configuredWeight: serving.reduce((sum, { configuredWeight }) => sum + configuredWeight, 0),
      endpointCount: serving.length,
    };
  }
  // No endpoint serves. `lastResort` is the config with which an endpoint serves anyway while no other server does.
  const lastResorts = endpoints.flatMap(({ lastResort }) => lastResort ?? []);
  const deadlines = endpoints.map(({ drainDeadlineMs }) => drainDeadlineMs ?? Infinity);
  const deadlineMs = Math.max(...deadlines);
  return {
    ...first,
    // The node stays for as long as any of its pods does. If one has no deadline, the node is drained without one
    // (`Standby`).
    ...(first.intent === 'Terminating' && deadlineMs === Infinity && { intent: 'Standby' }),
    drainDeadlineMs: deadlineMs === Infinity ? undefined : deadlineMs,
    lastResort: lastResorts.length === 0 ? undefined : sumConfigs(lastResorts),
    endpointCount: endpoints.length,
    // The node's health port would report that it has no ready pod, so its last resorts would never serve.
    check: undefined,
  };
}

function sumConfigs(configs: readonly RealServerConfig[]): RealServerConfig {
  const sum = (field: 'weight' | 'upperThreshold' | 'lowerThreshold'): number =>
    configs.reduce((total, config) => total + config[field], 0);
  const [first] = configs as readonly [RealServerConfig, ...RealServerConfig[]];
  return {
    ...first,
    weight: sum('weight'),
    upperThreshold: sum('upperThreshold'),
    lowerThreshold: sum('lowerThreshold'),
  };
}
