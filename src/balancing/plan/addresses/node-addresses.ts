/** With `announce.node`, one director serves on its own address. The host keeps that, and all unlisted ports. */
import { objectRefOf, type FieldPath, type VirtualServiceResource } from '#api';
import type { IpAddress, Problem, Reason } from '#base';
import type { ClusterFacts, DirectorFacts, ObjectProblem } from '../types.ts';
import type { Pools } from './pools.ts';

type HostWorld = { readonly pools: Pools; readonly facts: DirectorFacts };
const behindNat = 'An address behind NAT is not supported.';

/** Returns the name of the Node that has an address in its status. */
export function findNodeOf(ip: IpAddress, nodes: ClusterFacts['nodes'] = {}): string | undefined {
  return Object.entries(nodes).find(([, node]) => (node.allAddresses ?? node.addresses).includes(ip))?.[0];
}

/** DR, TUN and source ranges need `ipMode: VIP`, with which kube-proxy in `ipvs` mode gives an address to all nodes. */
export function describeUnsupported(what: string, ip: IpAddress): Problem {
  const message = `${what} cannot be used on ${ip}, which is the address of a node. Remove it, or use another pool.`;
  return { reason: 'NotOnNodeAddress', message };
}

/** Returns why a VirtualService cannot be served on an address, if that is the address of a node. */
export function rejectOnNode(
  resource: VirtualServiceResource,
  ip: IpAddress,
  { pools, facts }: HostWorld,
): ObjectProblem | undefined {
  if (!pools.nodeAddresses.includes(ip)) return undefined;
  const { ports, forwarding, sorryServer, sourceRanges, portGrouping } = resource.spec;
  const object = objectRefOf(resource);
  const reject = (path: FieldPath, reason: Reason, message: string) => ({ object, path, reason, message });
  const admitting = pools.containing(ip).filter((pool) => pool.admits(resource.metadata.namespace));
  const pool = `AddressPool ${admitting.map(({ name }) => name).join(', ')}`;
  if (findNodeOf(ip, facts.cluster?.nodes) === undefined) {
    const remedy = facts.cluster ? behindNat : 'Without a cluster, use announce.none.';
    const message = `${pool} has announce.node, but ${ip} is in the status of no Node. ${remedy}`;
    return reject(['spec', 'addresses'], 'AddressNotOfNode', message);
  }
  const allowed = admitting.flatMap(({ nodePorts = [] }) => nodePorts);
  const index = ports.findIndex(({ port }) => !allowed.includes(port));
  if (index >= 0) {
    const message = `${pool} does not allow port ${ports[index]?.port} on ${ip}. Its announce.node.ports has ${allowed.join(', ')}.`;
    return reject(['spec', 'ports', index, 'port'], 'PortNotInPool', message);
  }
  const unsupported =
    [forwarding, sorryServer?.forwarding].find((one) => one && one.method !== 'NAT')?.method ??
    (sourceRanges.length > 0 ? 'A source range' : portGrouping === 'Together' && 'portGrouping: Together');
  return unsupported ? { object, path: ['spec'], ...describeUnsupported(unsupported, ip) } : undefined;
}

/** Finds an address that this director's Node reports and its host lacks. Only the loss of all rejects a service. */
export function findMissingOnHost(
  resource: VirtualServiceResource,
  vips: readonly IpAddress[],
  { pools, facts: { nodeName, cluster, ownAddresses } }: HostWorld,
): { readonly problem: ObjectProblem; readonly isAll: boolean } | undefined {
  const isHere = (ip: IpAddress) =>
    pools.nodeAddresses.includes(ip) && findNodeOf(ip, cluster?.nodes) === nodeName;
  const missing = vips.filter((ip) => isHere(ip) && !ownAddresses.includes(ip));
  if (nodeName === undefined || missing.length === 0) return undefined;
  const message = `${missing.join(' and ')} is on no interface of ${nodeName}, so no client reaches it. ${behindNat}`;
  const [object, path] = [objectRefOf(resource), ['spec', 'addresses']];
  return {
    problem: { object, path, reason: 'AddressNotOfNode', message },
    isAll: missing.length === vips.length,
  };
}
