/** Checks of the real servers of a service whose VIP is the address of a node (`announce.node`). */
import type { Endpoint, VirtualPort } from '#api';
import type { IpAddress, Problem } from '#base';
import { formatVirtualServiceKey } from '#ipvs/pure';
import { describeUnsupportedOnNode, findNodeOf } from '../addresses/node-addresses.ts';
import type { VirtualServicePlan } from '../types.ts';
import type { JoinContext, RealServerContext } from './server-maker.ts';

/**
 * Returns the node of a service that is on that node's address and has no SNAT, and undefined for any other service.
 * Only the pods of this node can serve it, because only they respond through its director.
 */
export function findLocalNode(plan: VirtualServicePlan, rules: RealServerContext): string | undefined {
  const serviceOnNode = plan.services.find(({ service }) => service.isOnNode);
  if (serviceOnNode === undefined || plan.resource.spec.forwarding.sourceNAT !== false) return undefined;
  return rules.nodeName ?? findNodeOf(serviceOnNode.vip, rules.nodes);
}

/** Rejects what cannot serve on a node's address: DR and TUN, and without SNAT the pods of other nodes. */
export function rejectEndpointOnNode(endpoint: Endpoint, context: JoinContext): Problem | undefined {
  const { virtualService, method, localNode } = context;
  const serviceOnNode =
    method === 'NAT' ? undefined : virtualService.services.find(({ service }) => service.isOnNode);
  if (serviceOnNode !== undefined) return describeUnsupportedOnNode(method, serviceOnNode.vip);
  const { address, podUID, nodeName } = endpoint;
  if (localNode === undefined || podUID === undefined || nodeName === localNode) return undefined;
  const message = `${address} is on node ${nodeName}, and only pods on ${localNode} can see the addresses of clients.`;
  return { reason: 'PodOnOtherNode', message };
}

/**
 * Detects a loop: a NAT server whose address and port are those of a virtual service on a node's address. Returns the
 * message, or undefined if there is no loop.
 */
export function findLoop(
  { rip: vip, port }: { readonly rip: IpAddress; readonly port: number },
  { protocol, port: first, endPort = first }: VirtualPort,
  { pools, nodeServiceKeys }: RealServerContext,
): string | undefined {
  if (!pools.nodeAddresses.includes(vip)) return undefined;
  // `nodeServiceKeys` has the keys of the IPVS services on the addresses of nodes. They are not the NodePorts of
  // Kubernetes.
  const loopingServiceKey = Array.from({ length: endPort - first + 1 }, (_, index) =>
    formatVirtualServiceKey({ kind: 'address', protocol, vip, port: (port || first) + index }),
  ).find((key) => nodeServiceKeys.has(key));
  return loopingServiceKey && `${loopingServiceKey} is a virtual service; a server there would be a loop.`;
}
