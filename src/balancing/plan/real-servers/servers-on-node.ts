/** The rules for real servers where the address of a node is a VIP too (`announce.node`). */
import type { Endpoint, VirtualPort } from '#api';
import type { IpAddress, Problem } from '#base';
import { formatVirtualServiceKey } from '#ipvs/pure';
import { describeUnsupported, findNodeOf } from '../addresses/node-addresses.ts';
import type { VirtualServiceDraft } from '../types.ts';
import type { JoinContext, RealServerRules } from './server-maker.ts';

/** Without SNAT, only the pods of the director's node respond through it. @returns that node, for such a service */
export function findLocalNode(draft: VirtualServiceDraft, rules: RealServerRules): string | undefined {
  const own = draft.services.find(({ service }) => service.isOnNode);
  if (own === undefined || draft.resource.spec.forwarding.sourceNAT !== false) return undefined;
  return rules.nodeName ?? findNodeOf(own.vip, rules.nodes);
}

export function rejectEndpointOnNode(endpoint: Endpoint, context: JoinContext): Problem | undefined {
  const { virtualService, method, localNode } = context;
  const own = method === 'NAT' ? undefined : virtualService.services.find(({ service }) => service.isOnNode);
  if (own !== undefined) return describeUnsupported(method, own.vip);
  const { address, podUID, nodeName } = endpoint;
  if (localNode === undefined || podUID === undefined || nodeName === localNode) return undefined;
  const message = `${address} is on node ${nodeName}, and only pods on ${localNode} can see the addresses of clients.`;
  return { reason: 'PodOnOtherNode', message };
}

/** Says why a NAT server cannot have these ports, if a service on the address of a node has one of them. */
export function findLoop(
  { rip: vip, port }: { readonly rip: IpAddress; readonly port: number },
  { protocol, port: first, endPort = first }: VirtualPort,
  { pools, nodePorts }: RealServerRules,
): string | undefined {
  if (!pools.nodeAddresses.includes(vip)) return undefined;
  const taken = Array.from({ length: endPort - first + 1 }, (_, index) =>
    formatVirtualServiceKey({ kind: 'address', protocol, vip, port: (port || first) + index }),
  ).find((key) => nodePorts.has(key));
  return taken && `${taken} is a virtual service; a server there would be a loop.`;
}
