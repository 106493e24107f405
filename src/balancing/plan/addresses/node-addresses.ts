/** With `announce.node`, one director serves on its own address. The host keeps that, and all unlisted ports. */
import { objectRefOf, type FieldPath, type VirtualServiceResource } from '#api';
import type { IpAddress, Problem, Reason } from '#base';
import type { ClusterFacts, DirectorFacts, ObjectProblem } from '../types.ts';
import type { Pools } from './pools.ts';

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
  { pools, facts }: { readonly pools: Pools; readonly facts: DirectorFacts },
): ObjectProblem | undefined {
  if (!pools.nodeAddresses.includes(ip)) return undefined;
  const { ports, forwarding, sorryServer, sourceRanges, portGrouping } = resource.spec;
  const object = objectRefOf(resource);
  const reject = (path: FieldPath, reason: Reason, message: string) => ({ object, path, reason, message });
  const admitting = pools.containing(ip).filter((pool) => pool.admits(resource.metadata.namespace));
  const pool = `AddressPool ${admitting.map(({ name }) => name).join(', ')}`;
  const node = findNodeOf(ip, facts.cluster?.nodes);
  if (node === undefined || (node === facts.nodeName && !facts.ownAddresses.includes(ip))) {
    const lack = node === undefined ? 'in the status of no Node of a cluster' : `on no interface of ${node}`;
    const remedy = facts.cluster ? 'An address behind NAT is not supported.' : 'Use announce.none instead.';
    const message = `${pool} has announce.node, but ${ip} is ${lack}. ${remedy}`;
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
