import {
  isIntercepting,
  readVirtualServiceStatus,
  type RealServerResource,
  type VirtualServiceResource,
} from '#api';
import type { Problem, IpAddress } from '#base';
import type { PodRecord } from '#cluster';

export interface ForwardingLookup {
  readonly virtualService: VirtualServiceResource | undefined;
  /** Whether a Service has this address, so that kube-proxy serves it on the nodes. */
  readonly isAcceptedByNodes: (ip: IpAddress) => boolean;
}

/** The warning if packets are delivered to nodes, but the nodes do not accept the VIP. */
const nodesLackVip: Problem = {
  reason: 'PodsLackVIP',
  message:
    'With deliverTo: Node, a node accepts only the VIP of a Service, and no Service has this one. Write ' +
    'forwarding: { method: NAT }. To keep the client address, replace both objects by a Service of type ' +
    'LoadBalancer with externalTrafficPolicy: Local.',
};

/**
 * Warns if a pod cannot receive its service's packets. DR and TUN deliver packets that are still addressed to the VIP,
 * and an ordinary pod drops them.
 */
export function warnOfPodForwarding(
  { spec }: RealServerResource,
  { virtualService, isAcceptedByNodes }: ForwardingLookup,
  pod: PodRecord,
): Problem | undefined {
  const inherited = virtualService?.spec.forwarding;
  const method = spec.forwarding?.method ?? inherited?.method ?? 'NAT';
  // `isNetworkAdmin`: a container is privileged or has NET_ADMIN, so it can add the VIP.
  if (method === 'NAT' || pod.isHostNetwork || pod.isNetworkAdmin) return undefined;
  if (virtualService !== undefined && inherited?.deliverTo === 'Node') {
    if (spec.serviceRef !== undefined) return undefined;
    const vips = [
      ...(virtualService.spec.addresses ?? []),
      ...readVirtualServiceStatus(virtualService).addresses,
    ];
    return vips.some(({ ip }) => ip !== undefined && isAcceptedByNodes(ip)) ? undefined : nodesLackVip;
  }
  const message =
    virtualService !== undefined && isIntercepting(virtualService.spec)
      ? 'A cache must redirect the intercepted packets to itself, and pods without hostNetwork or NET_ADMIN cannot, so ' +
        'their clients get no response. Give the pods hostNetwork: true, and load the REDIRECT rules on their nodes.'
      : `With ${method}, a server must have the VIP itself, and pods without hostNetwork or NET_ADMIN cannot add it, so ` +
        'their clients get no response. Write forwarding: { method: NAT }. To keep the client address, use a Service ' +
        `with externalTrafficPolicy: Local, or follow examples/forwarding/${method.toLowerCase()}.yaml.`;
  return { reason: 'PodsLackVIP', message };
}
