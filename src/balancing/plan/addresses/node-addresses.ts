/**
 * With `announce.node`, a VIP is the node's own address, and only the director of that node serves it. The address
 * stays bound by the host, which also keeps all ports that the pool does not list.
 */
import { objectRefOf, type FieldPath, type VirtualServiceResource } from '#api';
import type { IpAddress, Problem, Reason } from '#base';
import type { ClusterFacts, DirectorFacts, ObjectProblem } from '../types.ts';
import type { Pools } from './pools.ts';

type HostContext = { readonly pools: Pools; readonly hostFacts: DirectorFacts };
const behindNatMessage = 'An address behind NAT is not supported.';

/** Returns the name of the Node that has an address in its status. */
export function findNodeOf(ip: IpAddress, nodes: ClusterFacts['nodes'] = {}): string | undefined {
  return Object.entries(nodes).find(([, node]) => (node.allAddresses ?? node.addresses).includes(ip))?.[0];
}

/**
 * Returns the rejection of a feature that does not work on a node's address. DR, TUN and source ranges need `ipMode:
 * VIP` in the Service, and with that, kube-proxy in `ipvs` mode would bind the address on all nodes.
 */
export function describeUnsupportedOnNode(feature: string, ip: IpAddress): Problem {
  const message = `${feature} cannot be used on ${ip}, which is the address of a node. Remove it, or use another pool.`;
  return { reason: 'NotOnNodeAddress', message };
}

/** Returns why a VirtualService cannot be served on an address, if that is the address of a node. */
export function rejectOnNodeAddress(
  resource: VirtualServiceResource,
  ip: IpAddress,
  { pools, hostFacts }: HostContext,
): ObjectProblem | undefined {
  if (!pools.nodeAddresses.includes(ip)) return undefined;
  const { ports, forwarding, sorryServer, sourceRanges, portGrouping } = resource.spec;
  const object = objectRefOf(resource);
  const reject = (path: FieldPath, reason: Reason, message: string) => ({ object, path, reason, message });
  const admittingPools = pools.containing(ip).filter((pool) => pool.admits(resource.metadata.namespace));
  const pool = `AddressPool ${admittingPools.map(({ name }) => name).join(', ')}`;
  if (findNodeOf(ip, hostFacts.cluster?.nodes) === undefined) {
    const remedy = hostFacts.cluster ? behindNatMessage : 'Without a cluster, use announce.none.';
    const message = `${pool} has announce.node, but ${ip} is in the status of no Node. ${remedy}`;
    return reject(['spec', 'addresses'], 'AddressNotOfNode', message);
  }
  const allowedPorts = admittingPools.flatMap(({ nodePorts = [] }) => nodePorts);
  const index = ports.findIndex(({ port }) => !allowedPorts.includes(port));
  if (index >= 0) {
    const message = `${pool} does not allow port ${ports[index]?.port} on ${ip}. Its announce.node.ports has ${allowedPorts.join(', ')}.`;
    return reject(['spec', 'ports', index, 'port'], 'PortNotInPool', message);
  }
  const unsupportedFeature =
    [forwarding, sorryServer?.forwarding].find((settings) => settings && settings.method !== 'NAT')?.method ??
    (sourceRanges.length > 0 ? 'A source range' : portGrouping === 'Together' && 'portGrouping: Together');
  return unsupportedFeature
    ? { object, path: ['spec'], ...describeUnsupportedOnNode(unsupportedFeature, ip) }
    : undefined;
}

/**
 * Finds the VIPs that this director's Node reports in its status but no interface has, as behind NAT. The service is
 * rejected only if that holds for all its VIPs (`areAllMissing`).
 */
export function findVipsMissingOnHost(
  resource: VirtualServiceResource,
  vips: readonly IpAddress[],
  { pools, hostFacts: { nodeName, cluster, ownAddresses } }: HostContext,
): { readonly problem: ObjectProblem; readonly areAllMissing: boolean } | undefined {
  const isAddressOfThisNode = (ip: IpAddress) =>
    pools.nodeAddresses.includes(ip) && findNodeOf(ip, cluster?.nodes) === nodeName;
  const missing = vips.filter((ip) => isAddressOfThisNode(ip) && !ownAddresses.includes(ip));
  if (nodeName === undefined || missing.length === 0) return undefined;
  const message = `${missing.join(' and ')} is on no interface of ${nodeName}, so no client reaches it. ${behindNatMessage}`;
  const [object, path] = [objectRefOf(resource), ['spec', 'addresses']];
  return {
    problem: { object, path, reason: 'AddressNotOfNode', message },
    areAllMissing: missing.length === vips.length,
  };
}
